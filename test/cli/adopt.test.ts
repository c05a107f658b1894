// adopt on platform local: the plan as a table, and the command writing it twice.

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { takeInstanceLock } from "#state/instance-lock.ts";
import { BrokerError } from "#core/errors.ts";
import { defaultNic, linkNames } from "#provision/local-facts.ts";
import { type PoolFile, readPoolFile, writePoolFile } from "#state/pool-file.ts";
import { type AdoptionFacts, type AdoptionRequest, planAdoption } from "#provision/adoption.ts";
import { runCommand } from "./run-command.ts";

const request: AdoptionRequest = {
  platform: "local",
  nodeName: "node-1",
  subnet: "10.77.100.0/24",
  bridge: "cni0",
  dns: ["8.8.8.8"],
  dropCidr: [],
  dropInternalAccess: false,
  manageIptables: false,
  sources: {},
  makeDefault: false,
};
const facts: AdoptionFacts = {
  defaultNic: "eth0",
  links: ["eth0", "eth1"],
  addresses: [{ nic: "eth0", ip: "192.0.2.5" }],
  existing: undefined,
};
const NOW = "2026-11-21T04:00:00.000Z";
const plan = (change: Partial<AdoptionRequest> = {}, seen: Partial<AdoptionFacts> = {}) =>
  planAdoption({ ...request, ...change }, { ...facts, ...seen }, NOW);

/** As init leaves it; a run that was cut off is refused alike. */
const ofInit: PoolFile = {
  ...plan().pool,
  platform: "gke",
  extra: {
    provisioning: { version: 1, state: "provisioning", generation: "g", node: { instance: "1" } },
  },
};

function refusal(change: Partial<AdoptionRequest>, seen: Partial<AdoptionFacts> = {}): string {
  try {
    plan(change, seen);
  } catch (thrown) {
    if (thrown instanceof BrokerError && thrown.hint !== "") return thrown.message;
    throw thrown;
  }
  return "accepted";
}

describe("the plan", () => {
  test("is the whole subnet without gateway, network and broadcast", () => {
    const { pool, size } = plan();
    expect(size).toBe(253);
    expect(pool).toMatchObject({
      platform: "local",
      gateway: "10.77.100.1",
      primaryNIC: "eth0",
      updatedAt: NOW,
      manageIptables: false,
    });
    expect([pool.ips?.length, pool.ips?.[0], pool.ips?.at(-1)]).toEqual([
      253,
      "10.77.100.2",
      "10.77.100.254",
    ]);
  });

  test.each([
    ["part of a subnet", { poolSize: 5 }, 5, 5],
    ["a gateway in the middle", { poolSize: 3, gateway: "10.77.100.2" }, 3, 3],
    ["a large subnet is not listed", { subnet: "10.0.0.0/8" }, 16_777_213, undefined],
    ["a small one", { subnet: "10.77.100.0/30" }, 1, 1],
  ])("%s", (_what, change, size, listed) => {
    const result = plan(change);
    expect([result.size, result.pool.ips?.length]).toEqual([size, listed]);
    expect(result.pool.ips ?? []).not.toContain(result.pool.gateway);
  });

  test("names cards that were plugged in after the first time, and keeps those that are recorded", () => {
    const cloud = { platform: "volcengine" as const };
    const first = plan({ ...cloud, poolSize: 140 }, { links: ["eth0"] });
    expect(first).toMatchObject({
      pool: { secondaryNICs: [] },
      warnings: [expect.stringContaining("attach the ENIs"), expect.stringContaining("--ips-file")],
    });
    const second = plan(cloud, { existing: first.pool });
    expect(second).toMatchObject({ pool: { secondaryNICs: ["eth1"] }, warnings: [] });
    const third = plan(cloud, { existing: second.pool, links: ["eth0"] });
    expect(third.pool.secondaryNICs).toEqual(["eth1"]);
  });

  test("keeps what is recorded and not named now", () => {
    const chosen = { poolSize: 7, dns: ["9.9.9.9"], dropCidr: ["10.9.0.0/16"], nodeName: "chosen" };
    const first = plan({ ...chosen, dropInternalAccess: true, manageIptables: true }).pool;
    const nobody = { nodeName: "default", dns: "default", dropCidr: "default" };
    const sources = { ...nobody, dropInternalAccess: "default", manageIptables: "default" };
    const now = { defaultNic: "eth1", existing: first };
    const again = plan({ sources, subnet: undefined }, now).pool;
    expect(again).toEqual(first);
    const named = plan({ sources: { ...sources, dns: "flag" } }, now).pool;
    expect(named).toEqual({ ...first, dnsServers: ["8.8.8.8"] });
  });

  test("without a default route it warns", () => {
    expect(plan({}, { defaultNic: undefined })).toMatchObject({
      pool: { primaryNIC: "" },
      warnings: [expect.stringContaining("no default route")],
    });
  });

  test.each([
    ["no subnet", { subnet: undefined }, {}, "no subnet is given"],
    ["IPv6", { subnet: "fd00::/64" }, {}, "IPv6"],
    ["too small", { subnet: "10.0.0.0/31" }, {}, "no address left"],
    ["loopback", { subnet: "127.1.0.0/16" }, {}, "127.0.0.0/8"],
    ["link-local", { subnet: "169.254.0.0/16" }, {}, "169.254.0.0/16, which cannot be routed"],
    ["multicast", { subnet: "230.0.0.0/8" }, {}, "224.0.0.0/3"],
    ["gateway outside", { gateway: "10.77.101.1" }, {}, "does not lie in 10.77.100.0/24"],
    ["gateway is broadcast", { gateway: "10.77.100.255" }, {}, "network or broadcast"],
    ["pool too large", { poolSize: 254 }, {}, "more than the 253 addresses"],
    ["subnet of a NIC", { subnet: "192.0.2.0/24" }, {}, "in use on eth0"],
    ["NIC that is not there", { primaryNic: "eth9" }, {}, "eth9 does not exist"],
    ["NIC that is the bridge", { primaryNic: "cni0" }, { links: ["cni0"] }, "cannot be the bridge"],
    [
      "another pool exists",
      { subnet: "10.99.0.0/24" },
      { existing: plan().pool },
      "already has the pool 10.77.100.0/24",
    ],
    [
      "init made the pool in the cloud",
      { platform: "gke" as const },
      { existing: ofInit },
      "made by cocoon-net init",
    ],
    [
      "a cloud's pool exists",
      {},
      { existing: { ...plan().pool, platform: "gke" as const } },
      "platform gke",
    ],
  ])("refuses: %s", (_what, change, seen, message) => {
    expect(refusal(change, seen)).toContain(message);
  });

  test("the bridge's own address is no obstacle", () => {
    expect(refusal({}, { addresses: [{ nic: "cni0", ip: "10.77.100.1" }] })).toBe("accepted");
  });
});

test("the default route's interface is the one of least metric", () => {
  const header =
    "Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n";
  const row = (nic: string, metric: number, flags = "0003", mask = "00000000") =>
    `${nic}\t00000000\t010200C0\t${flags}\t0\t0\t${metric}\t${mask}\t0\t0\t0\n`;
  expect(defaultNic(header)).toBeUndefined();
  expect(
    defaultNic(
      header +
        row("wlan0", 600) +
        row("eth0", 100) +
        row("down0", 1, "0002") +
        row("half0", 0, "0001", "00000080"),
    ),
  ).toBe("eth0");
  expect(linkNames("Inter-|\n face |\n    lo: 0 0\n  eth0: 1 2\n")).toEqual(["eth0"]);
});

describe("the command", () => {
  const subnet = ["adopt", "--platform", "local", "--subnet", "10.231.47.0/24"];
  function node() {
    const root = mkdtempSync(join(tmpdir(), "cocoon-net-adopt-"));
    const [state, conf] = [join(root, "state"), join(root, "cni")];
    return {
      state,
      conf,
      args: ["--state-dir", state, "--cni-conf-dir", conf],
      [Symbol.dispose]: () => rmSync(root, { recursive: true, force: true }),
    };
  }

  test("a dry run changes nothing", async () => {
    using place = node();
    const { code, out } = await runCommand([...subnet, ...place.args, "--dry-run"]);
    expect(code).toBe(0);
    expect(out).toContain(
      `dry run: nothing is changed\n1. write ${place.state}/pool.json: 253 addresses of 10.231.47.0/24`,
    );
    expect([existsSync(place.state), existsSync(place.conf)]).toEqual([false, false]);
  });

  test("writes the pool, and nothing the second time; the VMs' conflist too", async () => {
    using place = node();
    const first = await runCommand([...subnet, ...place.args]);
    const planned = ["29-cocoon-net.conflist", "30-cocoon-dhcp.conflist"];
    const paths = planned.map((name) => join(place.conf, name)).join(" ");
    expect(first).toMatchObject({ code: 0, out: expect.stringContaining(`serves: ${paths}`) });
    expect(planned.map((name) => existsSync(join(place.conf, name)))).toEqual([false, true]);
    const path = join(place.state, "pool.json");
    expect(JSON.parse(readFileSync(path, "utf8"))).toMatchObject({
      platform: "local",
      subnet: "10.231.47.0/24",
      gateway: "10.231.47.1",
      manageIptables: false,
      makeDefault: true,
    });
    const before = statSync(path);
    const again = await runCommand([...subnet, ...place.args]);
    expect(again.out.match(/keep /g)?.length).toBe(1);
    expect(statSync(path).ino).toBe(before.ino);
  });

  describe("on a node with a pool", () => {
    const chosen = { subnet: "10.231.47.0/24", poolSize: 20, dns: ["9.9.9.9"], nodeName: "one" };
    async function adopted() {
      const place = node();
      const path = join(place.state, "pool.json");
      mkdirSync(place.state);
      const before = plan({ ...chosen, dropCidr: ["10.9.0.0/16"] }).pool;
      await writePoolFile(path, before);
      const adopt = (...args: string[]) => runCommand(["adopt", ...place.args, ...args]);
      return { ...place, before, adopt, read: () => readPoolFile(path) };
    }

    test("it changes only what is named, and shows the change", async () => {
      using place = await adopted();
      const { out, err } = await place.adopt("--dns", "1.1.1.1");
      const named = "   dnsServers: 9.9.9.9 → 1.1.1.1";
      // The machine's own default route may be another card than the one of the plan.
      expect(out.match(/^ {3}(?!primaryNIC).*→.*$/gm)).toEqual([named]);
      expect(err).toMatch(/^wrote .*conflist\ndone: .*pool\.json is written\nnext: /);
      const { ips, dropCIDRs, nodeName } = place.before;
      expect(await place.read()).toMatchObject({ ips, dropCIDRs, nodeName });
    });

    test("it asks before anybody loses by it", async () => {
      using place = await adopted();
      const smaller = ["--pool-size", "15", "--node-name", "two"];
      const refused = await place.adopt(...smaller);
      expect(refused).toMatchObject({ code: 5, err: expect.stringContaining("give --yes") });
      expect(refused.err).toContain("nothing was changed: nodeName changes from one to two");
      expect(await place.read()).toEqual(place.before);
      expect(await place.adopt(...smaller, "--yes")).toMatchObject({ code: 0 });
      expect((await place.read())?.ips).toHaveLength(15);
    });
  });

  test("--verify writes nothing", async () => {
    using place = node();
    const { code, out } = await runCommand([...subnet, ...place.args, "--verify"]);
    expect([code, out]).toEqual([0, expect.stringMatching(/^dry run: nothing is changed\n/)]);
    expect(existsSync(place.state)).toBe(false);
  });

  test("while an init or teardown runs it writes nothing", async () => {
    using place = node();
    mkdirSync(place.state);
    using _held = takeInstanceLock(join(place.state, "provisioning.lock"));
    const refused = await runCommand([...subnet, ...place.args]);
    expect(refused.code).not.toBe(0);
    expect(refused.err).toContain("another init, adopt or teardown");
    expect(existsSync(join(place.state, "pool.json"))).toBe(false);
    expect((await runCommand([...subnet, ...place.args, "--dry-run"])).code).toBe(0);
  });

  test.each(["87-podman", "30-cocoon-dhcp"])(
    "the default network %s stays it until somebody agrees to another",
    async (name) => {
      using place = node();
      mkdirSync(place.conf);
      writeFileSync(join(place.conf, `${name}.conflist`), `{"name":"${name}"}`);
      const recorded = () => JSON.parse(readFileSync(join(place.state, "pool.json"), "utf8"));
      const silent = await runCommand([...subnet, ...place.args]);
      expect(silent).toMatchObject({ code: 0, out: expect.stringContaining("--make-default") });
      expect(silent.out).toContain("29-cocoon-net.conflist is not written");
      expect(recorded()).not.toHaveProperty("makeDefault");
      const agreed = await runCommand([...subnet, ...place.args, "--make-default"]);
      expect(agreed.out).toContain(
        `becomes the runtime's default network, instead of ${name} (${name}.conflist)`,
      );
      expect(recorded()).toMatchObject({ makeDefault: true });
      expect((await runCommand([...subnet, ...place.args])).out).not.toContain("is not written");
    },
  );
});
