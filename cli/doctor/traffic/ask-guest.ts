// Asks a running guest itself, by frames that go straight to its port: does it have its address, and a route to other hosts?

import { complement, sum } from "#broker/dhcp/checksum.ts";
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
import { type Flow, errorMark, marksOf } from "./journey.ts";
import { openNamespace } from "./namespace.ts";
import { BAD_HEADER, type Headers } from "./packet.ts";
import type { RunningGuest } from "./running-guest.ts";
import { poll } from "./socket.ts";

const ETHERNET_BYTES = 14;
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
  // An ICMP error quotes the identification at byte 32.
  `ip daddr ${source} ip protocol icmp @nh,256,16 ${PORTS.far}`,
];

/** `unsure`: only the gateway gets an answer, which the guest's firewall may explain too. */
type RouteAnswer = "routed" | "unrouted" | "unsure" | "silent";

/**
 * Sends the same packets from a far address and from the gateway. A guest that answers only the gateway has no route to that address.
 * A firewall may drop the ping and the SYN, but an IP stack reports an invalid option before its firewall runs (RFC 1122 3.2.2.5).
 */
export async function askForRoute(
  guest: RunningGuest,
  gateway: Gateway,
  source: Ip,
): Promise<RouteAnswer> {
  const flowsFrom = (ip: Ip, port: number): readonly Flow[] =>
    ["icmp", "tcp"].map((protocol) => ({
      from: { kind: "remote", ip },
      to: { kind: "guest", ip: guest.ip },
      protocol,
      port,
      serverPort: port,
    }));
  const flows = [...flowsFrom(source, PORTS.far), ...flowsFrom(gateway.ip, PORTS.near)];
  const frames = flows.flatMap((flow) => {
    const frame = frameOf(flow, gateway.mac, guest.mac);
    return flow.protocol === "tcp" ? [frame, withInvalidOption(frame)] : [frame];
  });
  using capture = openCapture([...flows.flatMap(marksOf), ...flows.map(errorMark)]);
  using opened = new DisposableStack();
  const fd = opened.adopt(openFrameSocket(), closeSocket);
  const answers: Headers[] = [];
  const answersTo = (port: number): readonly Headers[] =>
    answers.filter(({ report, destinationPort }) => (report?.id ?? destinationPort) === port);
  const isRouted = (): true | undefined => {
    for (const { link, isLeaving, headers } of capture.read())
      if (link === guest.port.ifindex && !isLeaving && headers.source === guest.ip)
        answers.push(headers);
    return answersTo(PORTS.far).length > 0 || undefined;
  };
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    for (const frame of frames) sendFrame(fd, guest.port.ifindex, frame);
    if (await poll(PATIENCE, isRouted)) return "routed";
  }
  const near = answersTo(PORTS.near);
  if (near.some(({ report }) => report?.meaning === BAD_HEADER)) return "unrouted";
  return near.length > 0 ? "unsure" : "silent";
}

/** The first four bytes after the IP header become a Record Route option that is too short. */
function withInvalidOption(original: Buffer): Buffer {
  const frame = Buffer.from(original);
  const header = frame.subarray(ETHERNET_BYTES, ETHERNET_BYTES + 24);
  header.set([0x46]);
  header.set([7, 1, 0, 0], 20);
  header.writeUInt16BE(0, 10);
  header.writeUInt16BE(complement(sum(header, 0, header.length, 0)), 10);
  return frame;
}

/** Opens a connection in a container's namespace. Undefined where the guest's IP stack is elsewhere, as in a VM or in gVisor. */
export async function connectFromInside(
  { ip, cni, port }: RunningGuest,
  target: Remote,
): Promise<Outcome | undefined> {
  if (cni === undefined || cni.isVm) return undefined;
  using namespace = openNamespace(cni.netns);
  const links = await namespace.inside(() => readLinks());
  const own = await namespace.inside(() => linesFrom("ip", "-4", "address", "show", "to", ip));
  if (own.length === 0 || links.some(({ linkinfo }) => linkinfo?.info_kind === "tun"))
    return undefined;
  return await exchange(
    { namespace, ip, mtu: port.mtu },
    target,
    { protocol: "tcp" },
    ATTEMPTS * PATIENCE,
  );
}
