// The route table against the real kernel: the contract, what other owners keep, and a flood that once ended the process.

import { expect, it } from "vitest";
import { type Mac, ip, ipv4FromUint, ipv4ToUint, parseMac } from "#core/address/address.ts";
import { openNetlink } from "#broker/linux/netlink/netlink.ts";
import { REQUEST_QUEUE_LIMIT } from "#broker/linux/netlink/netlink-changes.ts";
import { interfaceIndex } from "#broker/linux/libc.ts";
import { messageType } from "#broker/linux/netlink/netlink-codec.ts";
import { everyEntry } from "#broker/linux/netlink/policy-codec.ts";
import { addRoute, readRoute } from "#broker/linux/netlink/route-codec.ts";
import { openRouteTable } from "#broker/linux/route-table.ts";
import { type Subject, routeTableContract } from "#test/contract/route-table.ts";
import { fakeRouteTable } from "#test/kit/fake-route-table.ts";
import { enterFreshNamespace, run } from "#test/kit/fresh-namespace.ts";

routeTableContract("fake", () => {
  const table = fakeRouteTable();
  const setBridge = (present: boolean) => Promise.resolve(table.setBridge(present));
  return Promise.resolve({ table, setBridge, [Symbol.asyncDispose]: () => Promise.resolve() });
});

routeTableContract("kernel", () => Promise.resolve(kernelSubject()));

function kernelSubject(): Subject {
  enterFreshNamespace();
  addBridge("cni0");
  const netlink = openNetlink();
  return {
    table: openRouteTable({ netlink, bridge: "cni0" }),
    setBridge: (present) =>
      Promise.resolve(present ? addBridge("cni0") : void run("ip link delete cni0")),
    [Symbol.asyncDispose]: () => netlink[Symbol.asyncDispose](),
  };
}

function addBridge(name: string): void {
  run(`ip link add ${name} type bridge`);
  run(`ip link set ${name} up`);
}

it("writes routes that `ip` shows as ours, and leaves another owner's alone", async () => {
  await using subject = kernelSubject();
  run("ip route add 10.9.0.9/32 dev cni0 scope link proto static");
  await subject.table.apply([{ op: "add", ip: ip("10.9.0.5") }]);
  await subject.table.apply([{ op: "delete", ip: ip("10.9.0.9") }]);
  expect(
    run("ip route show dev cni0")
      .trim()
      .split("\n")
      .map((line) => line.trim()),
  ).toEqual(["10.9.0.5 proto 204 scope link", "10.9.0.9 proto static scope link"]);
  expect(await subject.table.list()).toEqual([{ ip: ip("10.9.0.5") }]);
});

it("leaves neighbours that are used at once, and that the address's next holder replaces", async () => {
  await using subject = kernelSubject();
  const mac = "02:00:00:00:00:05" as Mac;
  await subject.table.apply([{ op: "add", ip: ip("10.9.0.5"), mac }]);
  run("ip neigh add 10.9.0.9 lladdr 02:00:00:00:00:99 dev cni0 nud permanent");
  await subject.table.leave();
  expect(run("ip neigh show 10.9.0.5")).toMatch(/lladdr 02:00:00:00:00:05.* REACHABLE/);
  expect(run("ip neigh show 10.9.0.9")).toContain("PERMANENT");
});

it.each([
  ["route", "ip route add 10.9.0.9/32 dev lo proto static", "ip route show 10.9.0.9"],
  ["route", "ip route add blackhole 10.9.0.9/32", "ip route show 10.9.0.9"],
  ["address", "ip address add 10.9.0.9/32 dev lo", "ip address show dev lo"],
  [
    "neighbour",
    "ip neigh add 10.9.0.9 lladdr 02:00:00:00:00:99 dev cni0 nud permanent",
    "ip neigh show 10.9.0.9",
  ],
])(
  "a %s of another owner is neither replaced nor removed: %s (NODE-14)",
  async (kind, line, shown) => {
    await using subject = kernelSubject();
    const { table } = subject;
    const [theirs, ours] = [ip("10.9.0.9"), ip("10.9.0.5")];
    run(line);
    const before = run(shown);
    expect(await table.list()).toEqual([]);
    expect(table.strangers()).toContainEqual({ ip: theirs, kind });
    const mac = parseMac("02:00:00:00:00:05") as Mac;
    const [refused, added] = await table.apply([
      { op: "add", ip: theirs, mac },
      { op: "add", ip: ours, mac },
    ]);
    expect(refused).toMatchObject({ code: "route-failed" });
    expect(added).toBeUndefined();
    expect(await table.apply([{ op: "delete", ip: theirs }])).toEqual([undefined]);
    expect(run(shown)).toBe(before);
    // What is ours is none of theirs.
    expect(await table.list()).toEqual([{ ip: ours, mac }]);
    expect(table.strangers().map((one) => one.ip)).not.toContain(ours);
  },
);

it("does not take another route for the host route that is asked for", async () => {
  await using subject = kernelSubject();
  run("ip address add 10.9.0.1/24 dev cni0");
  run("ip route add default via 10.9.0.254 dev cni0");
  run("ip route add 10.9.0.9/32 dev cni0 scope link proto static");
  for (const address of ["10.9.0.1", "10.9.0.5", "10.9.0.9", "192.0.2.1"]) {
    expect(await subject.table.stands(ip(address))).toBe(false);
  }
  await subject.table.apply([{ op: "add", ip: ip("10.9.0.5") }]);
  expect(await subject.table.stands(ip("10.9.0.5"))).toBe(true);
});

it("takes 20,000 requests in one turn of the loop, each answered", async () => {
  enterFreshNamespace();
  await using netlink = openNetlink();
  const base = ipv4ToUint(ip("10.32.0.0"));
  const answers = await Promise.all(
    Array.from({ length: 20_000 }, (_, index) =>
      netlink.request([addRoute(ipv4FromUint(base + index), 999)]),
    ),
  );
  expect(new Set(answers.flat().map((error) => (error as { code?: string }).code))).toEqual(
    new Set(["ENODEV"]),
  );
});

it("refuses more requests than its queue holds, and answers none of them twice", async () => {
  enterFreshNamespace();
  await using netlink = openNetlink();
  const request = addRoute(ip("10.9.0.5"), 999);
  const many = Array.from({ length: REQUEST_QUEUE_LIMIT + 1 }, () => request);
  await expect(netlink.request(many)).rejects.toMatchObject({ code: "overloaded" });
  expect(await netlink.request([request])).toHaveLength(1);
});

it("answers what still waits when it is closed", async () => {
  enterFreshNamespace();
  const netlink = openNetlink();
  const waiting = netlink.request(
    Array.from({ length: 1_000 }, () => addRoute(ip("10.9.0.5"), 999)),
  );
  await netlink[Symbol.asyncDispose]();
  expect((await waiting).filter((error) => error === undefined)).toEqual([]);
  await expect(netlink.request([addRoute(ip("10.9.0.5"), 1)])).rejects.toMatchObject({
    code: "not-ready",
  });
});

it("reads a long table whole after a reader has thrown, and refuses a dump that the closing interrupts", async () => {
  enterFreshNamespace();
  addBridge("cni0");
  await using netlink = openNetlink();
  const link = interfaceIndex("cni0") ?? 0;
  const ips = Array.from({ length: 5_000 }, (_, at) => ipv4FromUint(0x0a200000 + at));
  await netlink.request(ips.map((one) => addRoute(one, link)));
  const dump = (read: typeof readRoute) => netlink.dump(messageType.getRoute, everyEntry(4), read);
  const failing = dump(() => {
    throw new Error("bad reader");
  });
  const whole = dump(readRoute);
  await expect(failing).rejects.toThrow("bad reader");
  expect((await whole).filter((route) => route.link === link).map((route) => route.ip)).toEqual(
    ips,
  );
  const interrupted = dump(readRoute);
  await netlink[Symbol.asyncDispose]();
  await expect(interrupted).rejects.toMatchObject({ code: "not-ready" });
});
