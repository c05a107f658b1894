// Behind a second bridge or an unchecked tap, only ARP shows a holder. No way to an address may overtake it.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { client } from "#test/kit/client-packet.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import {
  GATEWAY,
  type ServingNode,
  startNode,
  poolFile,
  waitForState,
} from "#test/kit/serving-node.ts";
import { openTap } from "#test/kit/tap.ts";
import { arpRequest } from "./ethernet.ts";
import { addPod, addressOf } from "./runtime.ts";
import { inSet, received, run } from "./vm-frames.ts";

const at = (host: number) => `10.94.0.${host}`;
const duplicate = async (node: ServingNode) =>
  (await node.status()).problems?.find(({ code }) => code === "duplicate-address")?.why;

test("an address that a machine behind a second bridge has just taken is given to no one", async () => {
  await using net = await namespaces("holder", "first", "second");
  await using node = await startNode();
  await run(node, "ip link add nested up type bridge");
  await run(
    node,
    `ip link add other up master nested type veth peer name eth0 netns ${net.holder.path}`,
  );
  await run({ namespace: net.holder }, "ip link set eth0 up");
  await run(node, "ip link add outer up master cni0 type veth peer name inner");
  await run(node, "ip link set inner up master nested");
  const take = (host: number) =>
    run({ namespace: net.holder }, `ip addr add ${at(host)}/24 dev eth0`);
  const refusal = async (...words: string[]) => (await node.tryCocoonNet(...words)).stderr;
  // A new port forwards only once the kernel has noticed its carrier.
  await take(250);
  await expect
    .poll(async () => {
      await net.holder.attempt(["ping", "-c1", "-W1", GATEWAY]);
      return node.cocoonNet("why", at(250));
    })
    .toContain("outer");

  await take(2);
  expect(addressOf(await addPod(node, { id: "first", namespace: net.first }))).toBe(at(3));
  await take(4);
  expect(await node.vms.boot(client(1))).toBe(at(5));
  await take(6);
  const request = await node.vms.ask({ type: "request", mac: client(2), requested: at(6) });
  expect(request.type).toBe("nak");
  await take(7);
  expect(await refusal("reserve", at(7), "--mac", client(3))).toContain("in use on port outer");
  await take(8);
  expect(await refusal("reserve", at(8), "--floating", "--vm", "a")).toContain("port outer");
  await take(9);
  const ethers = join(node.folder, "ethers");
  await writeFile(ethers, `${client(3)} ${at(9)}\n`);
  const { stdout, stderr } = await node.tryCocoonNet("vm", "import", ethers, "--dry-run");
  expect(stdout + stderr).toContain("in use on port outer");

  // The machine is paused, and the broker restarts.
  await run({ namespace: net.holder }, "sysctl -qw net.ipv4.conf.all.arp_ignore=8");
  await node.broker.stop();
  await node.broker.start();
  expect(addressOf(await addPod(node, { id: "second", namespace: net.second }))).toBe(at(10));
  expect(await refusal("reserve", at(2), "--mac", client(3))).toContain("in use on port outer");
  await node.cocoonNet("leases", "--forget", at(2));
  await node.cocoonNet("reserve", at(2), "--mac", client(3));
  await run(node, "ip link delete outer");
  await node.cocoonNet("reserve", at(4), "--mac", client(4));
});

test("without the MAC check, a VM that was heard once counts, and one that resumes on a leased address is reported", async () => {
  await using node = await startNode({ daemon: ["--guest-mac-check=false"] });
  using tap = openTap(node, "paused");
  const send = (host: number) =>
    tap.send(arpRequest({ from: client(9), ip: ip(at(host)), target: ip(GATEWAY) }));
  await expect.poll(() => (send(2), node.cocoonNet("why", at(2)))).toContain("paused");
  expect(await node.vms.boot(client(1))).toBe(at(3));
  expect(await duplicate(node)).toBeUndefined();
  await expect.poll(() => (send(3), duplicate(node))).toContain("and paused");
});

test("a running VM that only answers ARP gets its lease when its address is imported", async () => {
  await using node = await startNode({ pool: { ...poolFile(), ips: [at(100)] } });
  using tap = openTap(node, "silent");
  const reply = arpRequest({ from: client(1), ip: ip(at(5)), target: ip(GATEWAY) });
  reply.writeUInt16BE(2, 20);
  const isQuestion = (frame: Buffer) => frame.subarray(38, 42).join(".") === at(5);
  using undo = new DisposableStack();
  undo.adopt(
    setInterval(() => received(tap).some(isQuestion) && tap.send(reply), 10),
    clearInterval,
  );
  await inSet(node, "guarded", "silent");
  const ethers = join(node.folder, "ethers");
  await writeFile(ethers, `${client(1)} ${at(5)}\n`);
  await node.cocoonNet("vm", "import", ethers);
  await waitForState(node, at(5), "leased");
});
