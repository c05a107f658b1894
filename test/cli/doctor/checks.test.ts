// doctor's checks: a sound machine, and each thing that can be wrong with its remedy.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { runChecks } from "#cli/doctor/checks.ts";
import { listenersOn } from "#cli/doctor/dhcp-listeners.ts";
import { type MachineFacts, capabilitiesIn } from "#cli/doctor/machine-facts.ts";
import { config, pool, sound } from "./sound-machine.ts";

const wrong = (change: Partial<MachineFacts>) =>
  runChecks({ ...sound, ...change }, config).filter(({ state }) => state !== "ok");

test("a sound machine has no finding", () => {
  expect(wrong({})).toEqual([]);
});

test("doctor says why a node with a central store is no member of its cluster", () => {
  const cluster = { store: "etcd://10.0.0.2:2379", member: true, epoch: 3, lag: 0, unsynced: 0 };
  expect(wrong({ cluster })).toEqual([]);
  const { epoch: _, ...none } = {
    ...cluster,
    member: false,
    reason: "another machine has its name",
  };
  expect(wrong({ cluster: none })).toMatchObject([
    { check: "cluster", state: "warning", detail: expect.stringContaining(none.reason) },
  ]);
  const { store } = cluster;
  const withStore = (facts: MachineFacts) =>
    runChecks(facts, { ...config, store }).filter(({ state }) => state !== "ok");
  expect(withStore({ ...sound, cluster })).toEqual([]);
  expect(withStore(sound)).toMatchObject([{ remedy: expect.stringContaining("restart") }]);
});

test("without nft doctor names what is not held back", () => {
  const without = { ...sound, nft: false };
  const troubles = (guestMacCheck: boolean) =>
    runChecks(without, { ...config, guestMacCheck }).filter(({ state }) => state !== "ok");
  expect(troubles(false)).toMatchObject([
    { check: "guest ports", state: "warning", detail: expect.stringContaining("DHCP") },
  ]);
  expect(troubles(true)).toMatchObject([
    {
      check: "guest ports",
      state: "warning",
      detail: expect.stringContaining("another VM's MAC"),
    },
    { check: "guest mac check", state: "problem" },
  ]);
});

test.each<[string, Partial<MachineFacts>, string, string]>([
  ["privileges", { capabilities: 1n << 10n }, "problem", "NET_ADMIN, NET_RAW"],
  ["kernel", { bridgeSupport: false }, "warning", "bridge module"],
  ["forwarding", { ipForward: "0" }, "warning", "is 0"],
  ["firewall", { iptables: false }, "problem", "not installed"],
  [
    "other dhcp servers",
    { rogueServers: [{ mac: "02:00:00:00:00:09", server: "10.88.100.9", port: "veth9" }] },
    "warning",
    "10.88.100.9 (02:00:00:00:00:09, port veth9)",
  ],
  [
    "node set-up",
    { failedSetup: [{ item: "dropped ranges", state: "failed", detail: "is not dropped" }] },
    "problem",
    "dropped ranges: is not dropped",
  ],
  ["bridge cni0", { bridgeAddresses: ["10.244.0.1/24"] }, "problem", "10.244.0.1"],
  [
    "bridge cni0",
    { bridgeAddresses: ["10.88.100.1/24", "10.244.0.1/24"] },
    "problem",
    "10.244.0.1",
  ],
  ["bridge cni0", { bridgeAddresses: [], bridgePorts: ["veth9"] }, "problem", "veth9"],
  ["dhcp port", { brokerState: "absent" }, "problem", "node (process 4242) listens"],
  [
    "cni plugins",
    {
      plugins: [
        { plugin: "bridge", versions: [], fault: { message: "it is not there", hint: "get it" } },
      ],
    },
    "problem",
    "it is not there",
  ],
  [
    "default network",
    { networks: [{ fileName: "10-flannel.conflist", network: "flannel" }] },
    "warning",
    "flannel",
  ],
  ["default network", { networks: [] }, "warning", "/etc/cni/net.d"],
  [
    "default network",
    { networks: [{ fileName: "30-cocoon-dhcp.conflist", network: "cocoon-dhcp" }] },
    "warning",
    "needs your consent",
  ],
  ["container runtime", { runtimes: [] }, "warning", "neither"],
  ["state folder", { state: { writable: false, freeBytes: 1e9 } }, "problem", "cannot be written"],
  ["state folder", { state: { writable: true, freeBytes: 1e6 } }, "problem", "0 MiB free"],
  ["broker", { brokerState: "stale" }, "problem", "died"],
  [
    "broker",
    { brokerState: "not-serving", notReady: "the ledger has not been writable since noon" },
    "problem",
    "does not serve: the ledger has not been writable since noon",
  ],
  ["clock", { now: 0 }, "problem", "1970"],
  ["clock", { now: Date.UTC(2026, 9, 1) }, "warning", "future"],
  ["pool", { pool: undefined }, "problem", "does not exist"],
  ["pool", { pool: undefined, poolFault: "pool.json is broken" }, "problem", "pool.json is broken"],
  [
    "pool",
    { pool: { ...pool, subnet: "10.99.0.0/24" } },
    "problem",
    "10.88.100.1 is not in 10.99.0.0/24",
  ],
  ["pool", { pool: { ...pool, ips: [ip("10.99.0.4")] } }, "warning", "10.99.0.4 in ips: not in"],
  ["pool", { addresses: [{ nic: "eth1", ip: "10.88.100.77" }] }, "problem", "in use on eth1"],
  [
    "pool",
    { pool: { ...pool, subnet: "10.88.0.0/16", ips: undefined } },
    "warning",
    "more than 4096",
  ],
])("%s: %o", (check, change, state, detail) => {
  const finding = wrong(change).find((one) => one.check === check);
  expect(finding).toMatchObject({ state, detail: expect.stringContaining(detail) });
  expect(finding?.remedy).not.toBe("");
});

test("facts are read from the kernel's tables", () => {
  expect(capabilitiesIn("Name:\tnode\nCapEff:\t0000000000003400\n")).toBe(0x3400n);
  expect(
    listenersOn(
      67,
      "  sl  local_address rem_address\n  12: 00000000:0043 00000000:0000 07\n  13: 0100007F:0044 00000000:0000 07\n",
    ),
  ).toBe(1);
});

test("a bridge with the gateways of all blocks is ours, one with a stranger's address beside them is not", () => {
  const blocks = [{ subnet: "10.7.0.0/28", gateway: ip("10.7.0.1") }];
  const judged = (...bridgeAddresses: readonly string[]) =>
    wrong({ pool: { ...pool, blocks }, bridgeAddresses });
  expect(judged("10.88.100.1/24", "10.7.0.1/28")).toEqual([]);
  expect(judged("10.88.100.1/24", "10.7.0.1/28", "10.244.0.1/24")).toMatchObject([
    { check: "bridge cni0", state: "problem" },
  ]);
});

test("Multus in front of our network is no fault", () => {
  const multus = { fileName: "00-multus.conf", network: "multus", delegatesTo: "next" } as const;
  const ours = { fileName: "29-cocoon-net.conflist", network: "cocoon-net" };
  const other = { fileName: "10-calico.conflist", network: "calico" };
  expect(wrong({ networks: [multus, ours] })).toEqual([]);
  expect(wrong({ networks: [multus, other, ours] })).toMatchObject([{ check: "default network" }]);
});
