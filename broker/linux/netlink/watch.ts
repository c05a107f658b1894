// What the kernel says has changed: notifications of links, addresses, routes, rules and neighbours, gathered into one call at a time.
// Our own changes are filtered out inside the kernel.

import { asError } from "#core/errors.ts";
import { signalInput } from "#broker/linux/input-signal.ts";
import { addressOf, lastErrno, socketCalls } from "#broker/linux/libc.ts";
import { readLink } from "./link-codec.ts";
import { type Message, messageType, readAttributes, readMessages } from "./netlink-codec.ts";
import { failure, openNotifications, protocol, readNotification } from "./notification-socket.ts";
import { neighbourState } from "./route-codec.ts";

/** `veth`: the port of a container or VM. Taps are not reported: the guards follow them, and nothing else depends on them. */
export type ChangeKind = "link" | "veth" | "address" | "route" | "neighbour" | "rule";

export interface KernelChange {
  readonly kinds: ReadonlySet<ChangeKind>;
  /** Notifications were lost: everything may have changed. */
  readonly lost: boolean;
}

export interface WatchOptions {
  /** {@link Netlink.port} of the socket whose changes are our own and not told. */
  readonly ownPort: number;
  /** Called at most once per {@link GATHER_MS}. */
  readonly onChange: (change: KernelChange) => void;
  /** What went wrong with the watch itself, or inside `onChange`. */
  readonly trouble: (error: Error) => void;
  /** Bytes of notifications that the kernel keeps for us. */
  readonly receiveBuffer?: number;
}

/** The last notification of each bridge, by index. The kernel repeats it whenever a port joins or leaves. */
type BridgeStates = Map<number, string>;

/** Changes within this time are told together. */
export const GATHER_MS = 100;
/** Notifications read in one turn; the rest waits in the kernel. */
const READ_LIMIT = 4_096;
const RECEIVE_BUFFER_BYTES = 4 * 1024 * 1024;
/** The kernel sends no notification longer than this (NLMSG_GOODSIZE is at most 8 kB; links with many functions exceed it). */
const DATAGRAM_BYTES = 64 * 1024;

const AF_INET = 2;
const AF_BRIDGE = 7;
const AF_INET6 = 10;
const SOL_SOCKET = 1;
const SO_ATTACH_FILTER = 26;
/** RTNLGRP_LINK, NEIGH, IPV4_IFADDR, IPV4_ROUTE, IPV4_RULE, IPV6_IFADDR, IPV6_ROUTE (rtnetlink.h). */
const GROUPS = [1, 3, 5, 7, 8, 9, 11];

/** Watches the namespace in which it is called, until disposed. */
export function openWatch({ ownPort, onChange, trouble, ...options }: WatchOptions): Disposable {
  const { receiveBuffer = RECEIVE_BUFFER_BYTES } = options;
  const socket = openNotifications(
    { protocol: protocol.route, groups: GROUPS, receiveBuffer },
    (unbound) => ignoreOwnChanges(unbound, ownPort),
  );
  const buffer = Buffer.alloc(DATAGRAM_BYTES);
  const bridges: BridgeStates = new Map();
  let gathering: NodeJS.Timeout | undefined;
  const gather = () => void (gathering ??= setTimeout(tell, GATHER_MS).unref());
  const input = signalInput(socket, gather);
  const tell = () => {
    gathering = undefined;
    input.arm();
    try {
      const { kinds, lost, more } = drain(socket, buffer, bridges);
      if (lost) bridges.clear();
      if (more) gather();
      if (lost || kinds.size > 0) onChange({ kinds, lost });
    } catch (thrown) {
      trouble(asError(thrown));
    }
  };
  gather();
  return {
    [Symbol.dispose]() {
      input[Symbol.dispose]();
      clearTimeout(gathering);
      socketCalls.close(socket);
    },
  };
}

function drain(
  socket: number,
  buffer: Buffer,
  bridges: BridgeStates,
): KernelChange & { readonly more: boolean } {
  const kinds = new Set<ChangeKind>();
  let lost = false;
  for (let count = 0; count < READ_LIMIT; count++) {
    const length = readNotification(socket, buffer);
    if (length === "none") return { kinds, lost, more: false };
    if (length === "lost") lost = true;
    else
      for (const message of readMessages(buffer.subarray(0, length))) {
        const kind = kindOf(message, bridges);
        if (kind !== undefined) kinds.add(kind);
      }
  }
  return { kinds, lost, more: true };
}

function kindOf(message: Message, bridges: BridgeStates): ChangeKind | undefined {
  switch (message.type) {
    case messageType.newLink:
    case messageType.deleteLink:
      return linkKind(message, bridges);
    case messageType.newAddress:
    case messageType.deleteAddress:
      return isLinkScoped(message, 8) ? undefined : "address";
    case messageType.newRoute:
    case messageType.deleteRoute:
      return isLinkScoped(message, 12) ? undefined : "route";
    case messageType.newRule:
    case messageType.deleteRule:
      return "rule";
    case messageType.newNeighbour:
    case messageType.deleteNeighbour:
      return isOfInterest(message) && !isLinkScoped(message, 12) ? "neighbour" : undefined;
    default:
      return undefined;
  }
}

function linkKind(message: Message, bridges: BridgeStates): ChangeKind | undefined {
  // The settings and state of a bridge port.
  if (message.body[0] === AF_BRIDGE) return undefined;
  const link = readLink({ ...message, type: messageType.newLink });
  if (link?.kind === "tun") return undefined;
  if (link?.kind === "bridge") {
    const before = bridges.get(link.index);
    const flags = message.body.readUInt32LE(8);
    if (message.type === messageType.deleteLink) bridges.delete(link.index);
    else bridges.set(link.index, JSON.stringify([link, flags]));
    if (before !== undefined && before === bridges.get(link.index)) return undefined;
  }
  // The bridge plugin's veths have no master when they are created and deleted.
  const isPort =
    link?.kind === "veth" && (link.master !== undefined || link.name.startsWith("veth"));
  return isPort ? "veth" : "link";
}

/** Every port gets link-local and multicast IPv6 entries. Their address is attribute 1, after `fixed` bytes. */
function isLinkScoped({ body }: Message, fixed: number): boolean {
  return (
    body[0] === AF_INET6 && (readAttributes(body, fixed).get(1)?.readUInt16BE(0) ?? 0) >= 0xfe80
  );
}

/** Permanent neighbours and deleted ones are; others come and go with traffic. */
function isOfInterest({ type, body }: Message): boolean {
  if (body.length < 12) return false;
  const family = body.readUInt8(0);
  if (family !== AF_INET && family !== AF_INET6) return false;
  const permanent = (body.readUInt16LE(8) & neighbourState.permanent) !== 0;
  return permanent || type === messageType.deleteNeighbour;
}

/**
 * Classic BPF. The kernel drops two kinds of notification before it queues them: those of our own changes, which carry our
 * port (nlmsg_pid, at byte 12), and those of stations behind a bridge's ports (ndm_family AF_BRIDGE, at byte 16). Each new
 * guest is such a station: a boot of many would overrun the buffer and have every route read again.
 */
export function ignoreOwnChanges(socket: number, ownPort: number): void {
  const portAsLoaded = Buffer.alloc(4);
  portAsLoaded.writeUInt32LE(ownPort);
  const program = Buffer.concat([
    instruction(0x20, 0, 0, 12),
    instruction(0x15, 5, 0, portAsLoaded.readUInt32BE(0)),
    instruction(0x28, 0, 0, 4),
    instruction(0x15, 1, 0, asLoaded(messageType.newNeighbour)),
    instruction(0x15, 0, 3, asLoaded(messageType.deleteNeighbour)),
    instruction(0x30, 0, 0, 16),
    instruction(0x15, 0, 1, AF_BRIDGE),
    instruction(0x06, 0, 0, 0),
    instruction(0x06, 0, 0, 0xffff_ffff),
  ]);
  const header = Buffer.alloc(16);
  header.writeUInt16LE(program.length / 8, 0);
  header.writeBigUInt64LE(addressOf(program), 8);
  if (socketCalls.setsockopt(socket, SOL_SOCKET, SO_ATTACH_FILTER, header, header.length) !== 0) {
    throw failure("filter kernel notifications", lastErrno());
  }
}

/** A number of 16 bits as BPF loads it: in network order, whatever the host's. */
function asLoaded(value: number): number {
  const bytes = Buffer.alloc(2);
  bytes.writeUInt16LE(value);
  return bytes.readUInt16BE();
}

function instruction(code: number, whenTrue: number, whenFalse: number, value: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeUInt16LE(code, 0);
  bytes.writeUInt8(whenTrue, 2);
  bytes.writeUInt8(whenFalse, 3);
  bytes.writeUInt32LE(value, 4);
  return bytes;
}
