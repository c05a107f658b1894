// What the kernel says has changed: notifications of links, addresses, routes, rules and neighbours, gathered into one call at a time.
// Our own changes are filtered out inside the kernel.

import { asError } from "#core/errors.ts";
import { signalInput } from "#broker/linux/input-signal.ts";
import { AF_BRIDGE, AF_INET, AF_INET6 } from "#broker/linux/libc.ts";
import { readKind, readLink } from "./link-codec.ts";
import { type Message, messageType, readAttributes } from "./netlink-codec.ts";
import { NetlinkCalls, protocol } from "./netlink-calls.ts";
import { isLinkScoped, neighbourState } from "./route-codec.ts";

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
/** RTNLGRP_LINK, NEIGH, IPV4_IFADDR, IPV4_ROUTE, IPV4_RULE, IPV6_IFADDR, IPV6_ROUTE, IPV6_RULE (rtnetlink.h). */
const GROUPS = [1, 3, 5, 7, 8, 9, 11, 19];

/** Watches the namespace in which it is called, until disposed. */
export function openWatch({ ownPort, onChange, trouble, ...options }: WatchOptions): Disposable {
  const { receiveBuffer = RECEIVE_BUFFER_BYTES } = options;
  const socket = new NetlinkCalls(protocol.route, GROUPS, receiveBuffer, ownPort);
  const bridges: BridgeStates = new Map();
  let gathering: NodeJS.Timeout | undefined;
  const gather = () => void (gathering ??= setTimeout(tell, GATHER_MS).unref());
  const input = signalInput(socket.fd, gather);
  const tell = () => {
    gathering = undefined;
    input.arm();
    try {
      const kinds = new Set<ChangeKind>();
      const { lost, more } = socket.drain(READ_LIMIT, (message) => {
        const kind = kindOf(message, bridges);
        if (kind !== undefined) kinds.add(kind);
      });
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
      socket[Symbol.dispose]();
    },
  };
}

function kindOf(message: Message, bridges: BridgeStates): ChangeKind | undefined {
  switch (message.type) {
    case messageType.newLink:
    case messageType.deleteLink:
      return linkKind(message, bridges);
    case messageType.newAddress:
    case messageType.deleteAddress:
      return isAboutLinkScope(message, 8) ? undefined : "address";
    case messageType.newRoute:
    case messageType.deleteRoute:
      return isAboutLinkScope(message, 12) ? undefined : "route";
    case messageType.newRule:
    case messageType.deleteRule:
      return "rule";
    case messageType.newNeighbour:
    case messageType.deleteNeighbour:
      return isOfInterest(message) && !isAboutLinkScope(message, 12) ? "neighbour" : undefined;
    default:
      return undefined;
  }
}

function linkKind(message: Message, bridges: BridgeStates): ChangeKind | undefined {
  // The settings and state of a bridge port.
  if (message.body[0] === AF_BRIDGE) return undefined;
  if (readKind(message) === "tun") return undefined;
  const link = readLink({ ...message, type: messageType.newLink });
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

/** The address is attribute 1, after `fixed` bytes. */
const isAboutLinkScope = ({ body }: Message, fixed: number): boolean =>
  isLinkScoped(readAttributes(body, fixed).get(1));

/** Permanent neighbours and deleted ones are; others come and go with traffic. */
function isOfInterest({ type, body }: Message): boolean {
  if (body.length < 12) return false;
  const family = body.readUInt8(0);
  if (family !== AF_INET && family !== AF_INET6) return false;
  const permanent = (body.readUInt16LE(8) & neighbourState.permanent) !== 0;
  return permanent || type === messageType.deleteNeighbour;
}
