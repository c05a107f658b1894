// Receives the frames that nftables rules log, with the bridge port on which each arrived (linux/netfilter/nfnetlink_log.h).

import { macFromBytes } from "#core/address/address.ts";
import type { FrameLog, LoggedFrame } from "#broker/node/port-kernel.ts";
import { HEADER_BYTES, attribute, attributeStarts } from "#broker/linux/netlink/netlink-codec.ts";
import type { NetlinkCalls } from "#broker/linux/netlink/netlink-calls.ts";

const NFULNL_MSG_CONFIG = 0x401;
/** NFULA_CFG_CMD with NFULNL_CFG_CMD_BIND. */
const BIND = attribute(1, Buffer.of(1));
/** NFULA_CFG_QTHRESH: the kernel sends each frame at once, in a datagram of its own. */
const NO_QUEUE = attribute(5, Buffer.of(0, 0, 0, 1));
/** NFULA_*. */
const nfula = { header: 1, device: 4, port: 6, mac: 8, packet: 9, prefix: 10, vlan: 20 } as const;
const VLAN_TCI = 2;
/** A group has one listener in a namespace. The broker takes the first free ones of this range. */
const FIRST_GROUP = 26_700;
const GROUPS = 16;

/** Undefined if the kernel has no nfnetlink_log or no group is free. */
export function bindFrameLog(socket: NetlinkCalls): FrameLog | undefined {
  for (let group = FIRST_GROUP; group < FIRST_GROUP + GROUPS; group++) {
    const body = Buffer.concat([Buffer.of(0, 0, group >> 8, group & 255), BIND, NO_QUEUE]);
    if (socket.call(NFULNL_MSG_CONFIG, 0, body) === 0) return { group, read: () => next(socket) };
  }
  return undefined;
}

/** systemd's file descriptor store. */
export interface DescriptorStore {
  readonly passed: ReadonlyMap<string, number>;
  readonly store: (name: string, fd: number) => void;
}

/** A log whose socket collects frames while the service restarts. The socket's name in the store contains its group. */
export function lastingFrameLog(
  socket: NetlinkCalls,
  systemd: DescriptorStore | undefined,
): FrameLog | undefined {
  for (const [name, fd] of systemd?.passed ?? []) {
    const group = /^request-log-(\d+)$/.exec(name)?.[1];
    if (group === undefined) continue;
    socket.adopt(fd);
    return { group: Number(group), read: () => next(socket) };
  }
  const log = bindFrameLog(socket);
  if (log !== undefined) systemd?.store(`request-log-${log.group}`, socket.fd);
  return log;
}

function next(socket: NetlinkCalls): LoggedFrame | undefined {
  for (let datagram = socket.read(); datagram !== "none"; datagram = socket.read()) {
    const frame = datagram === "lost" ? undefined : readFrame(datagram);
    if (frame !== undefined) return frame;
  }
  return undefined;
}

function readFrame(bytes: Buffer): LoggedFrame | undefined {
  const starts = attributeStarts(bytes, HEADER_BYTES + 4, bytes.length);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const endOf = (at: number): number => at - 4 + view.getUint16(at - 4, true);
  // A kernel without CONFIG_BRIDGE_NETFILTER reports the port as the device.
  const port = starts[nfula.port] ?? starts[nfula.device];
  const { [nfula.header]: header, [nfula.mac]: mac, [nfula.packet]: packet } = starts;
  const { [nfula.prefix]: prefix, [nfula.vlan]: vlan } = starts;
  if (port === undefined || mac === undefined || packet === undefined) return undefined;
  const tag = vlan === undefined ? undefined : attributeStarts(bytes, vlan, endOf(vlan))[VLAN_TCI];
  return {
    prefix: prefix === undefined ? "" : bytes.toString("latin1", prefix, endOf(prefix) - 1),
    port: view.getUint32(port),
    mac: macFromBytes(bytes, mac + 4),
    etherType: header === undefined ? 0 : view.getUint16(header),
    vlan: tag === undefined ? undefined : view.getUint16(tag) & 0xfff,
    packet: bytes.subarray(packet, endOf(packet)),
  };
}
