// The guard tables in a real kernel: elements over netlink, and what happens when nft or another process interferes.

import { expect, test } from "vitest";
import { type Mac, ip, ipv4FromUint } from "#core/address/address.ts";
import { FloodCounts } from "#broker/guards/flood-counts.ts";
import { GuardTables } from "#broker/guards/guard-tables.ts";
import { element } from "#broker/guards/port-elements.ts";
import { openTables } from "#broker/linux/nftables.ts";
import { openPortKernel } from "#broker/linux/ports/open-port-kernel.ts";
import { REQUEST_TABLE, SOURCE_TABLE, guardSets, twinSets } from "#broker/node/guard-sets.ts";
import { enterNamespaceWithoutIpv6, run } from "#test/kit/fresh-namespace.ts";

const MAC = "02:00:5e:00:01:fe";
const rules = {
  bridge: "cni0",
  subnets: ["10.9.0.0/24"],
  gateways: [ip("10.9.0.1")],
  ipv6Prefix: "fd00:9::/64",
  macCheck: true,
  strict: true,
  ruleIsolation: { bridgeMac: MAC as Mac },
  metadata: [ip("192.0.2.254"), ip("2001:db8::254")],
  nodePorts: ["22", "udp/50-60"],
  rate: { burst: 8, perSecond: 2 },
  groups: undefined,
};

function open(afterWrite = () => {}) {
  enterNamespaceWithoutIpv6();
  const kernel = openPortKernel("cni0");
  const seen = { writes: 0, drifts: 0, isBroken: false };
  const tables = new GuardTables({
    sets: kernel.sets,
    rules: () => rules,
    async write(text) {
      await openTables().write(seen.isBroken ? "nonsense" : text);
      afterWrite();
    },
    written: () => void (seen.writes += 1),
    drifted: () => void (seen.drifts += 1),
  });
  return { ...kernel, tables, seen };
}

test("nft and netlink agree on the keys of every set, and changes start no nft", async () => {
  using kernel = open();
  const { tables, sets, seen } = kernel;
  const elements = (number: number) => {
    const values = {
      iface_index: number,
      ifname: `tap${number}`,
      mark: 70_000 + number,
      ether_addr: `02:00:5e:00:01:0${number}`,
      ipv4_addr: `10.9.0.${number}`,
      ipv6_addr: `fe80::${number}`,
    };
    return Object.values(guardSets).map((set) =>
      element(set, ...set.type.map((type) => values[type])),
    );
  };
  for (const number of [7, 8]) {
    tables.put("owner", elements(number));
    await tables.repair();
    await tables.applied();
    for (const { set, key } of elements(number)) expect(sets.keys(set)).toEqual([key]);
  }
  expect(run("nft list set bridge cocoon-net addresses")).toContain(
    '"tap8" . 02:00:5e:00:01:08 . 10.9.0.8',
  );
  expect(sets.keys(twinSets.get(guardSets.addresses)!)).toEqual([
    "tap8 . 02:00:5e:00:01:08 . fd00:9::a09:8",
  ]);
  expect(seen).toMatchObject({ writes: 1, drifts: 0 });
});

test("a port's name stays text", async () => {
  using kernel = open();
  const names = ['a"};flush', "tap*", "back\\slash", "täp", "123", "fifteen-letters"];
  for (const name of names) kernel.tables.put(name, [element(guardSets.guarded, name)]);
  await kernel.tables.repair();
  expect(kernel.sets.keys(guardSets.guarded)?.toSorted()).toEqual(names.toSorted());
});

test("65,000 elements arrive whole", async () => {
  using kernel = open();
  for (let number = 0; number < 65_000; number++)
    kernel.tables.put(number, [element(guardSets.waiting, MAC, ipv4FromUint(number))]);
  await kernel.tables.repair();
  await kernel.tables.applied();
  // A dump repeats or skips elements while the kernel resizes the set.
  await expect
    .poll(() => new Set(kernel.sets.keys(guardSets.waiting)).size, { timeout: 60_000 })
    .toBe(65_000);
});

test("every change by another process is repaired, and other tables are ignored (NODE-13)", async () => {
  using kernel = open();
  const { tables, seen } = kernel;
  tables.put(MAC, [element(guardSets.taken, MAC)]);
  await tables.repair();
  const whole = run("nft list ruleset");
  const changes = [
    "flush ruleset",
    "flush set bridge cocoon-net taken",
    "flush chain inet cocoon-net-guests to_node",
    "insert rule bridge cocoon-net-dhcp requests accept",
  ];
  for (const change of changes) {
    run(`nft ${change}`);
    await tables.repair();
    expect(run("nft list ruleset")).toBe(whole);
  }
  run("nft add table bridge other");
  await tables.repair();
  expect(seen).toMatchObject({ writes: 5, drifts: 4 });
});

test.each([
  { deletions: 1, isInForce: true },
  { deletions: Infinity, isInForce: false },
])("a write is repeated once if its table goes ($deletions times)", async (row) => {
  let writes = 0;
  using kernel = open(() => {
    writes += 1;
    if (writes > row.deletions) return;
    run("nft delete table bridge cocoon-net");
    // A VM gets its lease before the broker has seen nft exit.
    kernel.tables.put(writes, [element(guardSets.taken, `02:00:5e:00:02:0${writes}`)]);
  });
  await kernel.tables.repair();
  await kernel.tables.applied();
  expect(kernel.sets.keys(guardSets.taken)).toEqual(
    row.isInForce ? ["02:00:5e:00:02:01"] : undefined,
  );
  expect(kernel.tables.inForce(SOURCE_TABLE)).toBe(row.isInForce);
  expect(writes).toBe(2);
});

test("when nft fails, an ACK waits only if an outdated check would cut its VM off", async () => {
  using kernel = open();
  const { tables, seen } = kernel;
  await tables.repair();
  seen.isBroken = true;
  run("nft flush chain bridge cocoon-net guest");
  await tables.repair();
  await expect(tables.applied()).rejects.toThrow("nft");
  run("nft flush ruleset");
  tables.put(MAC, [element(guardSets.taken, MAC)]);
  await tables.applied();
  seen.isBroken = false;
  await tables.repair();
  expect(kernel.sets.keys(guardSets.taken)).toEqual([MAC]);
});

test("a flood is reported once a minute, with the requests dropped since", async () => {
  using kernel = open();
  await kernel.tables.repair();
  const events: unknown[] = [];
  let time = 0;
  const floods = new FloodCounts({
    list: () => openTables().list(REQUEST_TABLE),
    now: () => time,
    emit: (event) => events.push(event),
  });
  for (const packets of [700, 900]) {
    const set = "bridge cocoon-net-dhcp flooding";
    await openTables().write(
      `flush set ${set}\nadd element ${set} { lo counter packets ${packets} bytes 0 }\n`,
    );
    floods.isDue = true;
    await floods.report();
  }
  expect(events).toHaveLength(1);
  time = 60_000;
  await floods.report();
  expect(events).toEqual(
    [700, 200].map((dropped) => ({ event: "dhcp.flooded", port: "lo", dropped })),
  );
});
