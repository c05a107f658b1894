// What a migration leaves on the old node: a paused QEMU's tap, a floating address, and outside traffic that still enters there.

import { expect, test } from "vitest";
import { mac } from "#test/core/lease-fixtures.ts";
import { ROUTER } from "#test/demo/site.ts";
import { dhcpClient } from "#test/demo/tenant.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { followRemedy } from "#test/kit/remedies.ts";
import { runVm } from "#test/kit/running-vm.ts";
import { oneOf } from "#test/kit/sweep.ts";

const MAC = "52:54:00:c0:01:01";
const DOCTOR = "doctor --no-cloud";
/** Each stands before the broker's own rules. */
const FIREWALLS = [
  `nft 'add table inet host; add chain inet host pass { type filter hook forward priority 0; }; add rule inet host pass ct state invalid drop'`,
  "iptables -t mangle -A PREROUTING -m conntrack --ctstate INVALID -j DROP",
];
const SERVER = `net.createServer((peer) => peer.on("error", () => {}).pipe(peer)).listen(7000, () => console.log("listening"))`;
const node = (script: string) => [process.execPath, "-e", script];
const status = async (of: LocalNode) =>
  (await of.tryCocoonNet("status")).stdout.replaceAll(/\s+/g, " ");

test.each(oneOf(FIREWALLS))("the old node's part after a migration, with %s", async (firewall) => {
  await using undo = new AsyncDisposableStack();
  const { nodes, site } = undo.use(await localCluster("etcd", [["--follow"], ["--follow"]]));
  const [one, two] = [nodes[0]!, nodes[1]!];
  await one.route();
  await two.route();
  for (const name of [1, 2]) await one.cocoonNet("vm", "set", `lb-${name}`, "--mac", mac(name));
  const lb = undo.use(await runVm(one, mac(1)));
  const floating = lb.ip.replace(/\d+$/, "200");
  await one.cocoonNet("reserve", floating, "--floating", "--vm", "lb-1,lb-2");
  expect(await lb.reaches(ROUTER)).toBe(true);

  const paused = lb.resumeOn(two);
  await expect
    .poll(() => lb.reaches(ROUTER, 50).then(() => status(two)))
    .toContain("a paused source QEMU keeps its tap");
  expect(await status(two)).not.toContain("are dropped");
  paused[Symbol.dispose]();
  expect(await lb.reaches(ROUTER)).toBe(true);

  const split = `VM lb-1 cannot take over the floating address ${floating}`;
  await expect.poll(() => status(one)).toContain(split);
  await one.broker.stop();
  await one.broker.start();
  expect(await status(one)).toContain(split);
  expect(await status(one)).not.toContain("lb-2");
  await one.cocoonNet("reserve", floating, "--floating", "--vm", "lb-2");
  expect(await status(one)).not.toContain(split);
  await one.cocoonNet("reserve", floating, "--floating", "--vm", "lb-1,lb-2");
  expect(await status(one)).toContain(split);
  lb.resumeOn(one)[Symbol.dispose]();
  expect(await lb.reaches(ROUTER)).toBe(true);
  await expect.poll(() => status(one)).not.toContain(split);

  // The firewall is no fault while nothing has moved away.
  await one.namespace.exec(["sh", "-ec", firewall]);
  const doctor = async () => (await one.tryCocoonNet(...DOCTOR.split(" "))).stdout;
  await expect.poll(doctor).not.toContain("one-way");
  const vm = undo.use(await dhcpClient({ ...one, mac: MAC }));
  const ip = await vm.address();
  const server = undo.use(vm.namespace.spawn(node(SERVER)));
  await expect.poll(() => server.stdout()).toContain("listening");
  await one.namespace.exec(["ip", "link", "set", "guest01", "netns", two.namespace.name]);
  await two.namespace.exec(["ip", "link", "set", "guest01", "master", two.bridge, "up"]);
  await two.cocoonNet("move", ip, "--to", "node-2");
  await vm.ping(ROUTER);

  const talk = `net.connect(7000, "${ip}", () => console.log("open")).on("data", (data) => console.log(String(data))).write("echo")`;
  const client = undo.use(site.spawn(node(talk)));
  await expect.poll(() => client.stdout()).toContain("open");
  expect(await doctor()).toMatch(/one-way\s+flows\s+\(state\s+INVALID\)/);
  expect(client.stdout()).not.toContain("echo");
  await followRemedy(one, "other firewalls/accept", { from: DOCTOR });
  const again = undo.use(site.spawn(node(talk)));
  await expect.poll(() => again.stdout()).toContain("echo");

  // The way out does not lead through the home node.
  await one.broker.kill();
  await one.plug("down");
  await vm.ping(ROUTER);
});
