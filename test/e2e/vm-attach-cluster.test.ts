// An attached VM keeps its address on another node: by a live migration, a restart with its MAC, or a reservation of the cluster.

import { afterAll, beforeAll, expect, test } from "vitest";
import { attachAnswer } from "#api/vm-ports.ts";
import { mac } from "#test/core/lease-fixtures.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { announce } from "#test/kit/running-vm.ts";
import { openLooseTap } from "#test/kit/tap.ts";
import { passing } from "./ipv6-frames.ts";
import { datagram } from "./vm-frames.ts";

const undo = new AsyncDisposableStack();
let one: LocalNode, two: LocalNode;
beforeAll(async () => {
  const { nodes } = undo.use(await localCluster("etcd", [["--follow"], ["--follow"]]));
  [one, two] = [nodes[0]!, nodes[1]!];
});
afterAll(() => undo.disposeAsync());

/** A hypervisor opens a tap, which its manager then attaches. */
async function start(node: LocalNode, name: string, ...flags: string[]) {
  const tap = openLooseTap(node);
  const words = ["vm", "attach", name, "--port", tap.name, "-o", "json", ...flags];
  const answer = attachAnswer.parse(JSON.parse(await node.cocoonNet(...words)));
  const sends = async (ip = answer.ip ?? "") =>
    (await passing(node, tap, { frame: datagram(answer.mac, ip) })).length > 0;
  return { ...answer, tap, sends };
}
const records = (node: LocalNode) => node.cocoonNet("vm", "list");
const leaseOf = async (node: LocalNode, ip = "") =>
  (await node.broker.ask("GET", `/v1/leases/${ip}`)).body;

test("--incoming leases nothing, and the address follows the migrated VM", async () => {
  const source = await start(one, "live", "--mac", mac(1));
  const target = await start(two, "live", "--mac", mac(1), "--incoming");
  using _tap = target.tap;
  expect(target.ip).toBeUndefined();
  expect(await two.cocoonNet("leases")).not.toContain(mac(1));
  announce(target.tap, mac(1));
  expect(await target.sends(source.ip)).toBe(false);
  source.tap[Symbol.dispose]();
  await expect.poll(() => target.sends(source.ip)).toBe(true);
  await expect.poll(() => records(one)).not.toContain("live");
  expect(await one.cocoonNet("vm", "detach", "live")).toBe("released nothing\n");
  const again = await two.cocoonNet("vm", "attach", "live", "--port", target.tap.name);
  expect(again).toContain(`${source.ip}/`);
  expect(await two.cocoonNet("vm", "detach", "live")).toBe(`released ${source.ip}\n`);
  expect(await records(two)).not.toContain("live");
});

test("the address follows even if the old node has detached the VM first", async () => {
  await one.namespace.exec(["ip", "tuntap", "add", "kept", "mode", "tap"]);
  const tap = openLooseTap(one, "kept");
  const { body } = await one.broker.ask("PUT", "/v1/vms/quick/ports/kept", { mac: mac(4) });
  const { ip } = attachAnswer.parse(body);
  const target = await start(two, "quick", "--mac", mac(4), "--incoming");
  using _tap = target.tap;
  tap[Symbol.dispose]();
  expect((await one.broker.ask("DELETE", "/v1/vms/quick/ports")).body).toMatchObject({
    released: [ip],
  });
  announce(target.tap, mac(4));
  await expect.poll(() => target.sends(ip)).toBe(true);
});

test("a VM that restarts on another node with its MAC keeps its address", async () => {
  const idle = await start(two, "unused", "--mac", mac(3), "--incoming");
  using _idle = idle.tap;
  const [before, other] = [
    await start(one, "cold", "--mac", mac(2)),
    await start(one, "unused", "--mac", mac(3)),
  ];
  other.tap[Symbol.dispose]();
  before.tap[Symbol.dispose]();
  // The new node hears of the departure a moment later.
  await expect
    .poll(async () => {
      const after = await start(two, "cold", "--mac", mac(2));
      using _tap = after.tap;
      const works = after.ip === before.ip && (await after.sends());
      await two.cocoonNet("vm", "detach", "cold");
      return works;
    })
    .toBe(true);
  // A port whose VM never came takes no address.
  expect(await leaseOf(one, other.ip)).toMatchObject({ lease: { state: "leased", mac: mac(3) } });
});

test("a reservation of the cluster comes to the node that attaches its name", async () => {
  const ip = (await one.cocoonNet("reserve", "--vm", "db", "--cluster")).trim();
  const first = await start(one, "db");
  expect(first.ip).toBe(ip);
  first.tap[Symbol.dispose]();
  await expect.poll(() => two.cocoonNet("reserve", "--list")).toMatch(/VM db.* elsewhere/);
  const second = await start(two, "db");
  using _tap = second.tap;
  expect(second.ip).toBe(ip);
  expect(await second.sends()).toBe(true);
  expect(await one.leaseOf(ip)).toBeUndefined();
  await expect.poll(() => records(one)).not.toContain(first.mac);
});
