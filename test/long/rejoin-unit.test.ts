// The unit with what docs/reclaim.md adds to it: a node on GKE whose subnet went to others is set up anew by its service, within what that may do.

import { readFileSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { makeGkeSite, PARENT } from "#test/demo/gke-site.ts";
import { ROUTER } from "#test/demo/site.ts";
import { centralServers } from "#test/kit/central-server.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import type { Running } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { confinementOf } from "#test/packaging/confinement.ts";
import { listenForNotifications } from "#test/packaging/notifications.ts";
import { NOTIFY_SOCKET, serviceHost } from "#test/packaging/service-host.ts";
import { parseUnit, withDropIn } from "#test/packaging/unit-file.ts";

const CREDENTIALS = "/run/credentials/cocoon-net.service";
const fileOf = (path: string) => readFileSync(resolve(import.meta.dirname, "../..", path), "utf8");
const [, additions = ""] = /```ini\n(.*?)```/s.exec(fileOf("docs/reclaim.md")) ?? [];
const unit = withDropIn(parseUnit(fileOf("packaging/cocoon-net.service")), parseUnit(additions));
const service = unit.get("Service") ?? new Map<string, string[]>();
/** As docs/reclaim.md says: `daemon` in the place of `daemon --standby`. */
const command = (service.get("ExecStart")?.at(-1) ?? "").replace(" --standby", "").split(" ");

interface SeenNode {
  readonly node: string;
  readonly status: string;
  readonly epoch: number;
}

test("it gives back what it had in the cloud, takes a new subnet, and serves", async () => {
  await using folder = await temporaryFolder();
  await using net = await namespaces("site", "node", "other");
  await using site = await makeGkeSite(net.site, folder.path, 2);
  await using store = await centralServers["etcd"]!({ namespace: net.site, ip: ROUTER });
  const { env } = await site.join(1, net.node, store.url);
  const other = await site.join(2, net.other, store.url);
  await other.cocoonNet("cluster", "init", "--parent", PARENT, "--threshold", "session=2");
  const statusOf = async () =>
    (JSON.parse(await other.cocoonNet("nodes", "-o", "json")) as SeenNode[]).find(
      ({ node }) => node === "node-1",
    );

  const own = join(folder.path, "service");
  await mkdir(own);
  await using host = await serviceHost(net.node, own);
  using heard = listenForNotifications(join(own, "systemd/notify"));
  const endpoint = "CLOUDSDK_API_ENDPOINT_OVERRIDES_COMPUTE";
  await host.exec(["mkdir", "-p", "/etc/cocoon-net", CREDENTIALS]);
  const settings = { store: store.url, "node-name": "node-1", platform: "gke", rejoin: true };
  await writeFile(host.path("/etc/cocoon-net/config.yaml"), JSON.stringify(settings));
  await writeFile(host.path(`${CREDENTIALS}/cloud`), `${endpoint}=${env[endpoint]}\n`);
  const made = await host.attempt(["cocoon-net", "init"], "", {
    [endpoint]: env[endpoint] ?? "",
  });
  expect(made.code, made.stderr).toBe(0);

  const start = () => {
    heard.messages.length = 0;
    const given = { NOTIFY_SOCKET, CREDENTIALS_DIRECTORY: CREDENTIALS };
    return host.confine(confinementOf(service), command, given);
  };
  const isReady = (broker: Running) => () => {
    if (broker.exit() !== undefined) throw new Error(`the service ended: ${broker.stderr()}`);
    return heard.lines.includes("READY=1");
  };
  {
    await using broker = start();
    await waitFor(isReady(broker), { what: "READY=1" });
    await waitFor(async () => (await statusOf())?.status === "Ready", { what: "its membership" });
  }
  await site.powerOff(1);
  await waitFor(async () => (await statusOf())?.status === "Suspect", { what: "its silence" });
  await other.cocoonNet("node", "forget", "node-1", "--confirm-powered-off");
  await site.powerOn(1);

  const ended = await start().exited;
  expect(ended.stderr).toContain("was forgotten or replaced");
  const final = service.get("RestartPreventExitStatus")?.[0]?.split(" ");
  expect(final, "systemd starts it again").not.toContain(String(ended.code));
  await using anew = start();
  await waitFor(isReady(anew), { what: "READY=1 with a new subnet" });
  await waitFor(async () => (await statusOf())?.status === "Ready", {
    what: "its new beginning",
  });
  expect((await statusOf())?.epoch).toBe(2);
  expect((await site.fake.audit()) as object).toMatchObject({ overlapping: [] });
});
