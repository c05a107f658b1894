// --guest-isolation: guests on one node reach each other through the router alone; containers as before.

import { readFile, writeFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { bindGuest } from "./dhcp-clients.ts";
import { listen, openStation, udp } from "./ethernet.ts";
import { type ServingNode, ping, startNode } from "#test/kit/serving-node.ts";
import { addPod, addressOf } from "./runtime.ts";
import { inSet, isolatedPorts } from "./vm-frames.ts";

const SUBNET = "10.202.3.0/24";
const GATEWAY = "10.202.3.1";
const MAC = "02:00:5e:22:00:01";
const OTHER_MAC = "02:00:5e:22:00:02";
const DIRECT = 50;
const ROUTED = 60;

const start = (...flags: readonly string[]) => startNode({ subnet: SUBNET, daemon: flags });

const isIsolated = async (node: ServingNode, link: string): Promise<boolean> =>
  (await isolatedPorts(node)).includes(link);

const isolated = (node: ServingNode, link: string) =>
  waitFor(() => isIsolated(node, link), { what: `${link} to be isolated` });

/** Two guests with addresses; what the second hears of one datagram sent past the router and one sent through it. */
async function twoGuests(node: ServingNode, ready: () => Promise<unknown>) {
  const guest = await node.plugGuest("guest", MAC);
  const other = await node.plugGuest("other", OTHER_MAC);
  await using client = await bindGuest("udhcpc", guest, node.folder);
  await using second = await bindGuest("udhcpc", other, node.folder);
  const own = ip(await client.address());
  const others = ip(await second.address());
  await ready();
  const bridge = (await node.namespace.exec(["cat", "/sys/class/net/cni0/address"])).trim();
  await using station = await openStation(guest.namespace, "eth0");
  await using seen = await listen(other.namespace, "eth0", "udp port 9999");
  const said = (to: string, length: number) =>
    udp({
      to,
      from: MAC,
      source: own,
      destination: others,
      ports: [9999, 9999],
      payload: Buffer.alloc(length),
    });
  await station.send(said(OTHER_MAC, DIRECT));
  await station.send(said(bridge, ROUTED));
  await waitFor(() => seen.stdout().includes(`length ${ROUTED}\n`), {
    what: "the routed datagram",
  });
  const lengths = [...seen.stdout().matchAll(/UDP, length (\d+)/g)].map((match) =>
    Number(match[1]),
  );
  const answered = await guest.namespace.exec(ping(others));
  const neighbour = await guest.namespace.exec(["ip", "neigh", "show", others]);
  await client.renew();
  return { lengths, answered, viaBridge: neighbour.includes(bridge) };
}

test.each([0, 1])(
  "with bridge-nf-call-iptables %d, two guests are cut off below the router, and reach each other through it",
  async (value) => {
    await using node = await startNode({
      subnet: SUBNET,
      prepare: async ({ namespace }) =>
        void (await namespace.attempt(["sysctl", `net.bridge.bridge-nf-call-iptables=${value}`])),
    });
    const cut = await twoGuests(node, async () => {
      await isolated(node, "guest1");
      await isolated(node, "guest2");
    });
    expect(cut.lengths).toEqual([ROUTED]);
    expect(cut.viaBridge).toBe(true);
    // One hop: the node routed it.
    expect(cut.answered).toContain("ttl=63");
  },
);

test("with isolation off they reach each other directly", async () => {
  await using node = await start("--guest-isolation=false");
  const open = await twoGuests(node, () => Promise.resolve());
  expect(open.lengths).toEqual([DIRECT, ROUTED]);
  expect(open.answered).toContain("ttl=64");
  expect(await isIsolated(node, "guest1")).toBe(false);
});

test("containers reach each other, the guests and the node as before; taps are isolated from the start", async () => {
  await using node = await start();
  const guest = await node.plugGuest("guest", MAC);
  await using client = await bindGuest("udhcpc", guest, node.folder);
  const own = await client.address();
  await isolated(node, "guest1");
  await using net = await namespaces("one", "two");
  const one = addressOf(await addPod(node, { id: "one", namespace: net.one }));
  const two = addressOf(await addPod(node, { id: "two", namespace: net.two }));
  for (const target of [two, own, "10.202.3.1"]) await net.one.exec(ping(target));
  for (const target of [one, two, "10.202.3.1"]) await guest.namespace.exec(ping(target));
  await node.namespace.exec(["ip", "tuntap", "add", "tap7", "mode", "tap"]);
  await node.namespace.exec(["ip", "link", "set", "tap7", "master", "cni0", "up"]);
  await isolated(node, "tap7");
  expect(await isolatedPorts(node)).toEqual(["guest1", "tap7"]);
});

async function vmAndPod(node: ServingNode, undo: AsyncDisposableStack) {
  const vm = await node.plugGuest("guest", MAC);
  const client = undo.use(await bindGuest("udhcpc", vm, node.folder));
  const { pod } = undo.use(await namespaces("pod"));
  const podIp = addressOf(await addPod(node, { id: "pod", namespace: pod }));
  return { vm: vm.namespace, vmIp: await client.address(), client, pod, podIp };
}

/** Opens a TCP connection to a closed port. A refusal shows that packets pass both ways. */
async function connect(from: ServingNode["namespace"], to: string, port: number, seconds = 60) {
  const { stderr } = await from.attempt([
    "timeout",
    String(seconds),
    "bash",
    "--norc",
    "-c",
    `LC_ALL=C; : </dev/tcp/${to}/${port}`,
  ]);
  return stderr.includes("refused") ? "answered" : "silent";
}

test("strict: VMs do not reach each other, not even through the gateway; pods and the node still do", async () => {
  await using node = await start("--guest-isolation=strict");
  await using undo = new AsyncDisposableStack();
  const { vm, vmIp, pod, podIp } = await vmAndPod(node, undo);
  const other = await node.plugGuest("other", OTHER_MAC);
  const otherIp = await undo.use(await bindGuest("udhcpc", other, node.folder)).address();
  for (const from of [pod, node.namespace]) await from.exec(ping(vmIp));
  await other.namespace.exec(ping(podIp));
  expect(await connect(vm, otherIp, 80, 0.3)).toBe("silent");
  await vm.exec(["ip", "route", "add", otherIp, "via", GATEWAY]);
  await other.namespace.exec(["ip", "route", "add", vmIp, "via", GATEWAY]);
  expect(await connect(vm, otherIp, 80, 0.3)).toBe("silent");
});

test("--drop-node-access, as the manual prints it: VMs reach DHCP, ping and the listed ports only", async () => {
  const page = await readFile(new URL("../../docs/guest-security.md", import.meta.url), "utf8");
  await using folder = await temporaryFolder();
  const config = `${folder.path}/config.yaml`;
  await writeFile(config, /^```yaml\n(drop-node-access.*?)^```/ms.exec(page)?.[1] ?? "");
  await using node = await start("--config", config);
  await using undo = new AsyncDisposableStack();
  const { vm, vmIp, client, pod, podIp } = await vmAndPod(node, undo);
  await vm.exec(ping(GATEWAY));
  await client.renew();
  expect(await connect(vm, GATEWAY, 8050)).toBe("answered");
  expect(await connect(vm, GATEWAY, 5900, 0.3)).toBe("silent");
  expect(await connect(node.namespace, vmIp, 22)).toBe("answered");

  // A VM that never asks by DHCP gains nothing by a free address or a pod's.
  const { namespace: quiet } = await node.plugGuest("quiet", OTHER_MAC);
  await inSet(node, "pods", podIp);
  for (const address of ["10.202.3.200", podIp]) {
    await quiet.exec(["sh", "-c", `ip addr flush dev eth0; ip addr add ${address}/24 dev eth0`]);
    expect(await connect(quiet, GATEWAY, 5900, 0.3)).toBe("silent");
  }
  expect(await connect(pod, GATEWAY, 5900)).toBe("answered");
});
