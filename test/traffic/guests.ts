// Starts the VMs and pods of the traffic test. Each has its own network stack and gets its address from the broker.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import koffi from "koffi";
import { type Pod, addPod, callNetwork } from "#test/e2e/runtime.ts";
import { askSocket } from "#test/kit/broker-process.ts";
import { enterNamespace } from "#test/kit/fresh-namespace.ts";
import { type NetworkNamespace, namespaces } from "#test/kit/namespaces.ts";
import type { Node } from "#test/kit/node.ts";
import { GUEST_CONFLIST } from "#test/kit/serving-node.ts";
import { type Prefix, ipv6OfVm } from "./ipv6.ts";
import { type Station, openStation } from "./probes.ts";
import {
  BRIDGE,
  type End,
  FLOATING_IP,
  GATEWAY,
  PLAIN_TAP,
  PORT,
  PROTOCOLS,
  forwardedPortOf,
  rangeOf,
  unleasedOf,
} from "./table.ts";
import { runUdhcpc } from "./udhcpc.ts";

const SECOND_MAC = "52:54:00:88:00:17";
const TUNSETIFF = 0x400454ca;
/** IFF_TAP and IFF_NO_PI. */
const PLAIN_FRAMES = 0x1002;
const ioctl = koffi.load("libc.so.6").func("int ioctl(int, unsigned long, void *)");

/** Without this, a veth carries TCP in large segments that no MTU limits. */
export const realPackets = (link: string): string => `ip link set ${link} gso_max_segs 1`;

export const shell = (namespace: NetworkNamespace, script: string): Promise<string> =>
  namespace.exec(["sh", "-ec", script]);

/** Disposing is a power cut: the broker is not told. */
export type Guest = AsyncDisposable & {
  readonly station: Station;
  readonly mac: string;
  /** Deletes the guest with CNI DEL, if it has a CNI network. */
  remove(): Promise<void>;
};

let started = 0;
/** The names of the VMs that share the floating address, by the node's folder. */
const floatingVms = new Map<string, Map<End, string>>();
let reserving = Promise.resolve();

/** A VM that starts again passes its `mac`. */
export async function startGuest(
  node: Node,
  end: End,
  {
    mac,
    hostPorts,
    ipv6 = false,
    prefix,
  }: { mac: string | undefined; hostPorts: boolean; ipv6?: boolean; prefix?: Prefix | undefined },
): Promise<Guest> {
  await using undo = new AsyncDisposableStack();
  const { guest } = undo.use(await namespaces("guest"));
  const id = `${end.kind}${(started += 1)}`;
  const portMappings = (hostPorts ? PROTOCOLS : []).map((protocol) => ({
    protocol,
    hostPort: forwardedPortOf(end),
    containerPort: PORT,
  }));
  const pod: Pod =
    end.kind === "pod"
      ? { id, namespace: guest, runtimeConfig: { ips: [`${end.address}/24`], portMappings } }
      : { id, namespace: guest, conflist: GUEST_CONFLIST };
  if (end.kind === "tap") await plugTap(undo, node, guest, id, end);
  const result = end.kind === "tap" ? undefined : await addPod(node, pod);
  if (mac !== undefined) await shell(guest, `ip link set eth0 address ${mac}`);
  if (end.kind !== "pod") await configureVm(undo, node, guest, end, id);
  if (end.kind !== "pod" && ipv6) await shell(guest, ipv6OfVm(end, prefix));
  // The short ARP timers only shorten the wait after a changed setting.
  const link = await shell(
    guest,
    `${realPackets("eth0")}
    sysctl -qw net.ipv4.conf.all.arp_announce=2 net.ipv4.neigh.eth0.base_reachable_time_ms=4000 net.ipv4.neigh.eth0.delay_first_probe_time=1
    ip address add ${unleasedOf(end)}/32 dev lo
    cat /sys/class/net/eth0/mtu /sys/class/net/eth0/address`,
  );
  const [mtu, ownMac = ""] = link.split("\n");
  const addresses = (await guest.addresses("eth0")).filter((one) => !one.includes(":"));
  const floating = end.further?.kind === "floating" ? [`${end.further.address}/32`] : [];
  if (addresses.join() !== [`${end.address}/24`, ...floating].join())
    throw new Error(`the ${end.name} asked for ${end.address} and has ${addresses.join()}`);
  const station = undo.use(await openStation(end, guest, Number(mtu), ipv6));
  const kept = undo.move();
  return {
    station,
    mac: ownMac,
    async remove() {
      const deleted = result && (await callNetwork(node, "DEL", pod, result));
      if (deleted && deleted.code !== 0) throw new Error(`DEL of ${id} failed: ${deleted.stdout}`);
      await kept.disposeAsync();
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

async function configureVm(
  undo: AsyncDisposableStack,
  node: Node,
  guest: NetworkNamespace,
  end: End,
  id: string,
): Promise<void> {
  const { address, further } = end;
  const ask = async (method: string, path: string, body: object): Promise<void> => {
    const answer = await askSocket(node.paths.socket, method, path, body);
    if (answer.status !== 200) throw new Error(`${path}: ${JSON.stringify(answer.body)}`);
  };
  const mac = (await shell(guest, "cat /sys/class/net/eth0/address")).trim();
  const macs = further?.kind === "interface" ? [mac, SECOND_MAC] : [mac];
  // A new VM has a new name. With the old one, it would count as the old VM and keep its connections.
  const name = `${end.kind}-${mac.replaceAll(":", "")}`;
  const sources = further?.kind === "prefix" ? [rangeOf(further)] : [];
  if (end.record !== undefined) await ask("PUT", `/v1/vms/${name}`, { macs, sources });
  if (end.record === "floating") {
    const partners = floatingVms.get(node.folder) ?? new Map<End, string>();
    floatingVms.set(node.folder, partners.set(end, name));
    // Two VMs start at once, and the later list must win.
    const reserve = () =>
      ask("POST", "/v1/reservations", { ip: FLOATING_IP, floating: [...partners.values()] });
    await (reserving = reserving.then(reserve, reserve));
  }
  if (end.isStatic) {
    await ask("POST", "/v1/reservations", { mac, ip: address });
    const mtu = Math.min(
      1500,
      Number(await shell(node.namespace, `cat /sys/class/net/${BRIDGE}/mtu`)),
    );
    await shell(
      guest,
      `ip link set eth0 mtu ${mtu}
      ip address add ${address}/24 broadcast + dev eth0
      ip route add default via ${GATEWAY}`,
    );
  } else await lease(node, guest, end, id);
  if (further?.kind === "floating") {
    // The second command is keepalived's announcement.
    await shell(
      guest,
      `ip address add ${further.address}/32 dev eth0
      busybox arping -qU -c 1 -w 0 -I eth0 -s ${further.address} ${further.address} &`,
    );
  }
  if (further?.kind === "prefix" || further?.kind === "routed")
    await shell(guest, `ip address add ${further.address}/32 dev lo`);
  if (further?.kind !== "interface") return;
  // Linux answers for this address on both interfaces, and sends from it on the first.
  await plugTap(undo, node, guest, `${id}b`, end, "eth1");
  await shell(guest, `ip link set eth1 address ${SECOND_MAC} mtu $(cat /sys/class/net/eth0/mtu)`);
  await runUdhcpc(node.namespace, guest, `-i eth1 -r ${further.address} -s /bin/true`);
  await shell(
    guest,
    `ip address add ${further.address}/24 dev eth1
    sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.eth0.rp_filter=0 net.ipv4.conf.eth1.rp_filter=0`,
  );
}

/** A tap on the bridge and a tap in the guest. Two `dd` copy the frames between them, as a hypervisor does. */
async function plugTap(
  undo: AsyncDisposableStack,
  node: Node,
  guest: NetworkNamespace,
  id: string,
  end: End,
  link = "eth0",
): Promise<void> {
  const outer = undo.adopt(openTap(node.namespace, id), closeSync);
  const inner = undo.adopt(openTap(guest, link), closeSync);
  const mtu = end === PLAIN_TAP ? "" : `mtu $(cat /sys/class/net/${BRIDGE}/mtu)`;
  await shell(node.namespace, `ip link set ${id} ${mtu} master ${BRIDGE} up`);
  await shell(guest, `ip link set ${link} up`);
  for (const [from, to] of [
    [outer, inner],
    [inner, outer],
  ]) {
    const copy = spawn("dd", ["bs=65536"], { stdio: [from, to, "ignore"] });
    const ended = once(copy, "exit");
    undo.defer(async () => void (copy.kill("SIGKILL"), await ended));
  }
}

function openTap(namespace: NetworkNamespace, name: string): number {
  using _inside = enterNamespace(namespace.path);
  const fd = openSync("/dev/net/tun", "r+");
  const request = Buffer.alloc(40);
  request.write(name);
  request.writeUInt16LE(PLAIN_FRAMES, 16);
  if (ioctl(fd, TUNSETIFF, request) === 0) return fd;
  throw new Error(`cannot create the tap ${name}: errno ${koffi.errno()}`);
}

/** A VM on a tap obeys DHCP's MTU. A VM of cocoon-dhcp keeps its veth's, as Cocoon's images do. */
async function lease(node: Node, guest: NetworkNamespace, end: End, id: string): Promise<void> {
  const script = join(node.folder, `udhcpc-${id}`);
  const text = `#!/bin/sh -e
[ "$1" = bound ] || exit 0
${end.kind === "tap" ? 'ip link set eth0 mtu "${mtu:-1500}"' : ""}
ip address add "$ip/$mask" broadcast + dev eth0
ip route add default via "$router"
set -- $staticroutes
while [ $# -gt 1 ]; do ip route replace "$1" via "$2"; shift 2; done
`;
  // A child that is forked while the file is open would make it busy, so that udhcpc could not run it.
  writeFileSync(script, text, { mode: 0o755 });
  await runUdhcpc(
    node.namespace,
    guest,
    `-i eth0 -O mtu -O staticroutes -r ${end.address} -s ${script}`,
  );
}
