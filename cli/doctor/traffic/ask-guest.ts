// Asks a running guest itself, by frames that go straight to its port: does it have its address, and a route to other hosts?

import { interfaceIndex } from "#broker/linux/libc.ts";
import { linesFrom, readLinks } from "#broker/linux/link-facts.ts";
import { scanArp } from "#broker/linux/packets/arp-scan.ts";
import { closeSocket, openFrameSocket } from "#broker/linux/packets/dhcp-libc.ts";
import type { Ip, Mac } from "#core/address/address.ts";
import type { Report } from "#core/problems/row.ts";
import { problemOf } from "#core/problems/table.ts";
import type { Millis } from "#core/time.ts";
import { openCapture } from "./capture.ts";
import { type Outcome, type Remote, exchange } from "./exchange.ts";
import { frameOf, sendFrame } from "./inject.ts";
import { type Flow, marksOf } from "./journey.ts";
import { openNamespace } from "./namespace.ts";
import type { RunningGuest } from "./running-guest.ts";
import { poll } from "./socket.ts";

const ATTEMPTS = 3;
const PATIENCE: Millis = 500;
/** The guest's replies to the stand-in source carry these ports. */
const PORTS = { far: 29_501, near: 29_502 } as const;

export interface Gateway {
  readonly ip: Ip;
  readonly mac: Mac;
}

/** Every IPv4 host answers ARP, whatever its firewall drops. */
export async function answersArp(guest: RunningGuest, gateway: Gateway): Promise<boolean> {
  let isAnswered = false;
  await scanArp({
    link: guest.port.ifindex,
    onPorts: true,
    attempts: ATTEMPTS,
    patience: PATIENCE,
    requests: () => [{ sender: gateway, target: { ip: guest.ip } }],
    received: ({ ip, port }) =>
      void (isAnswered ||= ip === guest.ip && port === guest.port.ifindex),
    isDone: () => isAnswered,
  });
  return isAnswered;
}

/** Why a guest does not answer ARP. A tap counts a frame as sent only when the hypervisor has read it. */
export async function silentGuest(port: string, ip: Ip): Promise<Report> {
  const read = async () => (await readLinks(port).catch(() => []))[0];
  const before = await read();
  if (before?.linkinfo?.info_kind !== "tun") return problemOf("path/guest-dead", { port, ip });
  using opened = new DisposableStack();
  const fd = opened.adopt(openFrameSocket(), closeSocket);
  // Every system ignores the Ethernet loopback protocol.
  const frame = Buffer.alloc(60).fill(0xff, 0, 6).fill(0x02, 6, 12).fill(0x90, 12, 13);
  sendFrame(fd, interfaceIndex(port) ?? 0, frame);
  const isRead = await poll(PATIENCE, async () =>
    (await read())?.stats64?.tx.packets === before.stats64?.tx.packets ? undefined : true,
  );
  return isRead
    ? problemOf("path/guest-dead", { port, ip })
    : problemOf("path/guest-stalled", { port });
}

/** The nft conditions that keep the replies of {@link askForRoute} on the node. */
export const routeReplies = (source: Ip): readonly string[] => [
  `ip daddr ${source} icmp id ${PORTS.far}`,
  `ip daddr ${source} tcp dport ${PORTS.far}`,
];

/**
 * Sends a ping and a TCP SYN from a far address, and the same from the gateway. A guest that answers only the gateway has no route
 * to that address. Returns the protocols that were answered.
 */
export async function askForRoute(
  guest: RunningGuest,
  gateway: Gateway,
  source: Ip,
): Promise<Readonly<Record<keyof typeof PORTS, readonly string[]>>> {
  const flows = (
    [
      [source, PORTS.far],
      [gateway.ip, PORTS.near],
    ] as const
  ).flatMap(([ip, port]) =>
    ["icmp", "tcp"].map((protocol): Flow => ({
      from: { kind: "remote", ip },
      to: { kind: "guest", ip: guest.ip },
      protocol,
      port,
      serverPort: port,
    })),
  );
  using capture = openCapture(flows.flatMap(marksOf));
  using opened = new DisposableStack();
  const fd = opened.adopt(openFrameSocket(), closeSocket);
  const [far, near] = [new Set<string>(), new Set<string>()];
  const isRouted = (): true | undefined => {
    for (const { link, isLeaving, headers } of capture.read())
      if (link === guest.port.ifindex && !isLeaving && headers.source === guest.ip)
        ({ [PORTS.far]: far, [PORTS.near]: near })[headers.destinationPort]?.add(headers.protocol);
    return far.size > 0 || undefined;
  };
  for (let attempt = 0; attempt < ATTEMPTS && isRouted() === undefined; attempt++) {
    for (const flow of flows)
      sendFrame(fd, guest.port.ifindex, frameOf(flow, gateway.mac, guest.mac));
    await poll(PATIENCE, isRouted);
  }
  return { far: [...far], near: [...near] };
}

/** Opens a connection in a container's namespace. Undefined where the guest's IP stack is elsewhere, as in a VM or in gVisor. */
export async function connectFromInside({ ip, cni, port }: RunningGuest, target: Remote): Promise<Outcome | undefined> {
  if (cni === undefined || cni.isVm) return undefined;
  using namespace = openNamespace(cni.netns);
  const links = await namespace.inside(() => readLinks());
  const own = await namespace.inside(() => linesFrom("ip", "-4", "address", "show", "to", ip));
  if (own.length === 0 || links.some(({ linkinfo }) => linkinfo?.info_kind === "tun")) return undefined;
  return await exchange({ namespace, ip, mtu: port.mtu }, target, { protocol: "tcp" }, ATTEMPTS * PATIENCE);
}
