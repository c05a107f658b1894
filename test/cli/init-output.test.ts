// What init shows before it changes anything: the plan, in each of the four ways.

import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { FakeGce } from "#test/clouds/gce/fake-gce.ts";
import { gkeScenario } from "#test/clouds/gce/scenario.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { runCommand } from "./run-command.ts";

/** A cloud for this machine, and the variables by which init finds it. */
async function startCloud() {
  const scenario = gkeScenario();
  // A MAC that a link of every machine has: nic0 must be one of this machine's.
  const instances = scenario.instances.map((instance) => ({
    ...instance,
    networkInterfaces: instance.networkInterfaces.map((nic) => ({
      ...nic,
      mac: "00:00:00:00:00:00",
    })),
  }));
  const fake = new FakeGce({ ...scenario, instances });
  const { url } = await fake.startAll();
  const places = {
    CLOUDSDK_API_ENDPOINT_OVERRIDES_COMPUTE: url,
    GCE_METADATA_HOST: url.replace("http://", ""),
  };
  return { fake, places };
}

test("the plan is shown to people and to programs", async () => {
  const { fake, places } = await startCloud();
  await using _cloud = fake;
  const dryRun = async (format: string) => {
    const where = ["--platform", "gke", "--subnet", "172.20.100.0/24", "--state-dir", "/nowhere"];
    const { out, err } = await runCommand(["init", "--dry-run", "-o", format, ...where], places);
    expect(err.replaceAll(/^.*, \d+ s$/gm, "").trim()).toBe("");
    return out;
  };
  const table = await dryRun("table");
  expect(table).toMatch(/^dry run: nothing is changed\n1\. .*\n2\. /);
  expect(await dryRun("wide")).toBe(table);
  const { steps } = JSON.parse(await dryRun("json"));
  expect(steps).toHaveLength(table.match(/^\d+\. /gm)?.length ?? 0);
  expect(fake.log.mutating).toEqual([]);
});

test("again it keeps what is not named, and asks before the pool loses addresses", async () => {
  const { fake, places } = await startCloud();
  await using _cloud = fake;
  await using folder = await temporaryFolder();
  const ips = Array.from({ length: 200 }, (_, index) => `172.20.100.${index + 2}`);
  const recorded = {
    platform: "gke",
    nodeName: "node-of-before",
    subnet: "172.20.100.0/24",
    gateway: "172.20.100.1",
    ips,
    dnsServers: ["9.9.9.9"],
    dropInternalAccess: true,
  };
  const path = join(folder.path, "pool.json");
  await writeFile(path, JSON.stringify(recorded));
  const folders = ["--state-dir", folder.path, "--cni-conf-dir", folder.path];
  const smaller = ["--pool-size", "150"];
  const changed = await runCommand(["init", ...folders, ...smaller, "--dns", "1.1.1.1"], places);
  expect(changed.out.match(/^ {3}.*→.*$/gm)).toEqual([
    "   dnsServers: 9.9.9.9 → 1.1.1.1",
    "   ips: 200 addresses → 150 addresses (0 added, 50 removed)",
  ]);
  expect(changed).toMatchObject({ code: 5, err: expect.stringContaining("give --yes") });
  expect(changed.err).toContain("the pool loses 50 addresses");
  expect(JSON.parse(await readFile(path, "utf8"))).toEqual(recorded);
  expect(fake.log.mutating).toEqual([]);
});

test("the plan names what an IPv6 prefix opens, with init's own remedy", async () => {
  const { fake, places } = await startCloud();
  await using _cloud = fake;
  const plan = async (...flags: string[]) => {
    const where = ["--platform", "gke", "--subnet", "172.20.100.0/24", "--state-dir", "/nowhere"];
    const prefix = ["--ipv6-prefix", "2001:db8:1::1:0/112"];
    return (await runCommand(["init", "--dry-run", ...where, ...prefix, ...flags], places)).out;
  };
  expect(await plan()).toMatch(
    /^warning: Outside hosts can connect .*\n +next: cocoon-net init --ipv6-drop-inbound$/m,
  );
  const closed = await plan("--ipv6-drop-inbound", "--drop-cidr", "0.0.0.0/0");
  expect(closed).not.toContain("Outside hosts");
  expect(closed).toContain("next: cocoon-net init --drop-cidr 0.0.0.0/0,::/0");
});
