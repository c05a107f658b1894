// Sends ARP requests on one link (RFC 826), and reports each packet that arrives with its address, MAC and port.

import { setTimeout as delay } from "node:timers/promises";
import {
  type Ip,
  type Mac,
  ipv4FromUint,
  macFromBytes,
  macToBytes,
} from "#core/address/address.ts";
import type { Millis } from "#core/time.ts";
import { int32, socketCalls, trySetOption } from "#broker/linux/libc.ts";
import { ipBytes } from "#broker/linux/netlink/route-codec.ts";
import type { ArpAnswer, ArpStation } from "#broker/node/port-kernel.ts";
import { arpFilter, arpRepliesFilter } from "./dhcp-filter.ts";
import {
  ETH_P_ALL,
  attachFilter,
  bindSocket,
  bindToArrivals,
  linkAddress,
  openFrameSocket,
} from "./dhcp-libc.ts";

const ETHERNET_ARP = 0x0806;
const [REQUEST, REPLY] = [1, 2];
const PACKET_OUTGOING = 4;
/** Offsets in the frame. */
const at = { source: 6, type: 12, operation: 20, mac: 22, ip: 28, target: 32, wanted: 38, end: 42 };
/** Frames that are read between two pauses, and the room for them. */
const [READ_LIMIT, BUFFER_BYTES] = [4_096, 4 << 20];
/** Frames that are sent between two rests. A tap queues only 1,000. */
const PACE = { link: { burst: 128, rest: 5 }, ports: { burst: 16, rest: 1 } } as const;

export interface ArpFrame {
  readonly isReply?: boolean;
  /** The Ethernet addresses. Without them, the frame goes from the sender to all. */
  readonly source?: Mac;
  readonly destination?: Mac | undefined;
  readonly sender: ArpStation;
  readonly target: { readonly mac?: Mac; readonly ip: Ip };
}

/** `ip` and `mac` are the sender's. `port` is the link on which it arrived. */
export interface ArpPacket extends ArpAnswer {
  readonly isReply: boolean;
  readonly source: Mac;
  readonly targetMac: Mac;
}

export interface ArpScan {
  readonly link: number;
  /** Listens for replies on every link instead, so that each carries its port of the bridge. */
  readonly onPorts?: boolean;
  readonly attempts: number;
  /** How long each attempt waits after its last request. */
  readonly patience: Millis;
  readonly requests: (isLast: boolean) => Iterable<ArpFrame>;
  readonly received: (packet: ArpPacket) => void;
  /** Ends the scan early. */
  readonly isDone?: (unsent: number) => boolean;
  readonly signal?: AbortSignal;
}

/** False where the link does not take the frame. */
export function sendArp(fd: number, link: number, arp: ArpFrame): boolean {
  const { sender, target, source = sender.mac, destination } = arp;
  const frame = Buffer.alloc(at.end).fill(0xff, 0, at.source);
  if (destination !== undefined) frame.set(macToBytes(destination));
  frame.set(macToBytes(source), at.source);
  frame.writeUInt16BE(ETHERNET_ARP, at.type);
  // Hardware type Ethernet, protocol IPv4, their lengths.
  frame.set([0, 1, 8, 0, 6, 4], at.type + 2);
  frame.writeUInt16BE(arp.isReply === true ? REPLY : REQUEST, at.operation);
  frame.set(macToBytes(sender.mac), at.mac);
  frame.set(ipBytes(sender.ip), at.ip);
  if (target.mac !== undefined) frame.set(macToBytes(target.mac), at.target);
  frame.set(ipBytes(target.ip), at.wanted);
  const address = linkAddress(link, ETHERNET_ARP);
  return socketCalls.sendto(fd, frame, frame.length, 0, address, address.length) >= 0;
}

/** Resolves with the number of requests that the link did not take. Throws `system-failure` without CAP_NET_RAW. */
export async function scanArp(scan: ArpScan): Promise<number> {
  const { link, onPorts = false, attempts, patience } = scan;
  const { burst, rest } = PACE[onPorts ? "ports" : "link"];
  // A scan of the ports never ends early, so it reads once after each attempt.
  const look = onPorts ? patience : rest;
  using opened = new DisposableStack();
  const fd = opened.adopt(openFrameSocket(), socketCalls.close);
  // Where the kernel refuses, the default still holds a few hundred answers.
  trySetOption(fd, "receiveBufferForce", int32(BUFFER_BYTES));
  if (onPorts) attachFilter(fd, arpRepliesFilter());
  // Only a socket for all protocols sees a frame on its port, before the bridge takes it.
  const address = onPorts ? linkAddress(0, ETH_P_ALL) : linkAddress(link, ETHERNET_ARP);
  bindSocket(fd, address, "the socket for ARP");
  let unsent = 0;
  for (let attempt = 1; attempt <= attempts; attempt++) {
    let count = 0;
    for (const request of scan.requests(attempt === attempts)) {
      if (!sendArp(fd, link, request)) unsent++;
      if (++count % burst === 0) await receive(fd, rest, scan);
    }
    for (let waited = 0; waited < patience; waited += look) {
      await receive(fd, look, scan);
      if (scan.isDone?.(unsent) === true) return unsent;
    }
  }
  return unsent;
}

async function receive(fd: number, after: Millis, { received, signal }: ArpScan): Promise<void> {
  await delay(after);
  signal?.throwIfAborted();
  readPackets(fd, received);
}

interface ArpQueue extends Disposable {
  send(link: number, arp: ArpFrame): void;
  read(received: ArpScan["received"]): void;
}

/** Queues the ARP packets that arrive on any link, until they are read. */
export function openArpQueue(): ArpQueue {
  using opened = new DisposableStack();
  const fd = opened.adopt(openFrameSocket(), socketCalls.close);
  trySetOption(fd, "receiveBufferForce", int32(BUFFER_BYTES));
  attachFilter(fd, arpFilter());
  bindToArrivals(fd, 0, "the socket for ARP");
  const held = opened.move();
  return {
    send: (link, arp) => void sendArp(fd, link, arp),
    read: (received) => readPackets(fd, received),
    [Symbol.dispose]: () => held.dispose(),
  };
}

function readPackets(fd: number, received: ArpScan["received"]): void {
  const [frame, from] = [Buffer.alloc(at.end), linkAddress(0, 0)];
  const macAt = (offset: number): Mac => macFromBytes(frame.subarray(offset));
  for (let count = 0; count < READ_LIMIT; count++) {
    const length = socketCalls.recvfrom(fd, frame, at.end, 0, from, int32(from.length));
    if (length < 0) return;
    // struct sockaddr_ll has the interface at byte 4 and the direction at byte 10.
    if (length < at.end || from[10] === PACKET_OUTGOING) continue;
    received({
      isReply: frame.readUInt16BE(at.operation) === REPLY,
      port: from.readInt32LE(4),
      source: macAt(at.source),
      mac: macAt(at.mac),
      ip: ipv4FromUint(frame.readUInt32BE(at.ip)),
      targetMac: macAt(at.target),
    });
  }
}
