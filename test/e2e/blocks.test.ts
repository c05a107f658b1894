// A node that serves more than its subnet: what guests and containers of a further block get, and an address that came from another node.
import { readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { joinByVeth, namespaces, type NetworkNamespace } from "#test/kit/namespaces.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import {
  ping,
  poolFile,
  startNode,
  waitForState,
  type ServingNode,
  type Guest,
} from "#test/kit/serving-node.ts";
import { bindGuest, CLIENT_NAMES, type ClientName } from "./dhcp-clients.ts";
import { addPod } from "./runtime.ts";

/** Its subnet has one address for a guest: whoever comes second is of another block. */
const SMALL = "10.94.0.0/30";
const FIRST = "10.94.0.2";
const BLOCK = { subnet: "10.94.7.0/28", gateway: "10.94.7.1" };
/** Each guest has a port of its own here, so that both checks can be on, as on any node. */
const env = { COCOON_NET_GUEST_ISOLATION: "true", COCOON_NET_GUEST_MAC_CHECK: "true" };
const macOf = (number: number): string => `02:00:5e:10:02:0${number}`;

/** Changes pool.json as every command of ours does: by another file in its place. */
async function change(node: ServingNode, more: object): Promise<void> {
  const path = join(node.paths.state, "pool.json");
  const before: object = JSON.parse(await readFile(path, "utf8"));
  await writeFile(`${path}.new`, JSON.stringify({ ...before, ...more }));
  await rename(`${path}.new`, path);
}
const blocksOf = async (node: ServingNode) => (await node.status()).pool.blocks;

test("guests of a second block have its mask and its gateway, and reach those of the first (NODE-44)", async () => {
  await using node = await startNode({ subnet: SMALL, env });
  const first = await node.plugGuest("first", macOf(0));
  await using holder = await bindGuest("udhcpc", first, node.folder);
  expect(await holder.address()).toBe(FIRST);
  await change(node, { blocks: [BLOCK] });
  await waitFor(async () => (await blocksOf(node))?.length, { what: "the block to be served" });

  const guests: { name: ClientName; guest: Guest }[] = [];
  for (const [index, name] of CLIENT_NAMES.entries())
    guests.push({ name, guest: await node.plugGuest(name, macOf(index + 1)) });
  const isServed = async ({ name, guest }: (typeof guests)[number]): Promise<void> => {
    await using client = await bindGuest(name, guest, node.folder);
    const ip = await client.address();
    expect(ip).toMatch(/^10\.94\.7\./);
    const exec = (argv: readonly string[]) => guest.namespace.exec(argv);
    expect(await exec(["ip", "-4", "-br", "addr", "show", "eth0"])).toContain(`${ip}/28`);
    expect(await exec(["ip", "route"])).toContain(`default via ${BLOCK.gateway}`);
    await exec(ping(FIRST));
    await client.renew();
    // RFC 5227, as Windows does it: nobody may answer for its own address, and the gateway must.
    await exec(["busybox", "arping", "-D", "-q", "-c", "1", "-w", "1", "-I", "eth0", ip]);
    await exec(["busybox", "arping", "-q", "-c", "1", "-w", "5", "-I", "eth0", BLOCK.gateway]);
    await client.release();
    await waitForState(node, ip, "cooling");
  };
  await Promise.all(guests.map(isServed));
  await using net = await namespaces("pod");
  const pod = await addPod(node, { id: "pod", namespace: net.pod });
  expect(pod.ips).toMatchObject([
    { address: expect.stringMatching(/^10\.94\.7\.\d+\/28$/), gateway: BLOCK.gateway },
  ]);
  await net.pod.exec(ping(FIRST));
  expect(await node.cocoonNet("fsck")).toMatch(/nothing differs/);
});

test("a block that goes while somebody holds an address of it serves him until he leaves, and nobody else (NODE-44)", async () => {
  await using node = await startNode({ pool: { ...poolFile(SMALL), blocks: [BLOCK] }, env });
  const first = await node.plugGuest("first", macOf(0));
  const second = await node.plugGuest("second", macOf(1));
  await using one = await bindGuest("udhcpc", first, node.folder);
  await one.address();
  await using other = await bindGuest("udhcpc", second, node.folder);
  const ip = await other.address();
  await change(node, { blocks: [] });
  const warning = expect.stringContaining(`removed from pool.json while leased: ${ip}`);
  await waitFor(async () => (await node.status()).warnings.some((text) => text.includes(ip)), {
    what: "a warning",
  });
  expect((await node.status()).warnings).toContainEqual(warning);
  await other.renew();
  await second.namespace.exec(ping(FIRST));
  expect((await node.status()).pool).toMatchObject({ size: 2, free: 0 });

  await other.release();
  await waitFor(async () => (await blocksOf(node)) === undefined, { what: "the block to be gone" });
  expect((await node.status()).warnings).not.toContainEqual(warning);
  const addresses = await node.namespace.exec(["ip", "-4", "-br", "addr", "show", "cni0"]);
  expect(addresses).not.toContain(BLOCK.gateway);
  expect((await node.status()).pool).toMatchObject({ size: 1, free: 0 });
});

test("an address that came from another node keeps its configuration, and both nodes' guests reach it as before", async () => {
  const movable = { version: 1, state: "adopted", generation: "", node: {}, movable: true };
  const ips = [2, 3, 4].map((last) => `10.94.0.${last}`);
  await using one = await startNode({
    pool: { ...poolFile("10.94.0.0/24"), ips, provisioning: movable },
    env,
  });
  await using other = await startNode({ subnet: "10.95.0.0/24", env });
  await using net = await namespaces("vpc");
  await joinNodes(net.vpc, { "10.94.0.0/24": one, "10.95.0.0/24": other });
  const stays = await one.plugGuest("stays", macOf(0));
  await using staying = await bindGuest("udhcpc", stays, one.folder);
  const left = await staying.address();
  const local = await other.plugGuest("local", macOf(1));
  await using native = await bindGuest("udhcpc", local, other.folder);
  const near = await native.address();
  const moved = ips.find((ip) => ip !== left) ?? "";

  await change(one, { ips: ips.filter((ip) => ip !== moved) });
  await change(other, {
    blocks: [{ subnet: "10.94.0.0/24", gateway: "10.94.0.1", ips: [moved] }],
  });
  await net.vpc.exec(["ip", "route", "add", moved, "via", "192.0.11.2"]);
  await waitFor(async () => (await blocksOf(other))?.length, { what: "the address to be served" });

  // As it was on the first node: it asks for the address that it had, and takes all of 10.94.0.0/24 for its neighbours.
  const guest = await other.plugGuest("moved", macOf(2));
  const exec = (argv: readonly string[]) => guest.namespace.exec(argv);
  await using client = await bindGuest("udhcpc", guest, other.folder, false, moved);
  expect(await client.address()).toBe(moved);
  expect(await exec(["ip", "-4", "-br", "addr", "show", "eth0"])).toContain(`${moved}/24`);
  for (const ip of ["10.94.0.1", near, left]) await exec(ping(ip));
  await local.namespace.exec(ping(moved));
  await stays.namespace.exec(ping(moved));
  await client.renew();
});

/** The way between two nodes: a router that delivers each subnet to its node. */
async function joinNodes(vpc: NetworkNamespace, nodes: Readonly<Record<string, ServingNode>>) {
  for (const [index, [subnet, node]] of Object.entries(nodes).entries()) {
    const net = `192.0.${index + 10}`;
    await joinByVeth(
      { namespace: node.namespace, link: "vpc0" },
      { namespace: vpc, link: `node${index}` },
    );
    await node.namespace.exec(["ip", "addr", "add", `${net}.2/24`, "dev", "vpc0"]);
    await vpc.exec(["ip", "addr", "add", `${net}.1/24`, "dev", `node${index}`]);
    await node.namespace.exec(["ip", "route", "replace", "default", "via", `${net}.1`]);
    await vpc.exec(["ip", "route", "add", subnet, "via", `${net}.2`]);
  }
  await vpc.exec(["sysctl", "-qw", "net.ipv4.ip_forward=1"]);
}
