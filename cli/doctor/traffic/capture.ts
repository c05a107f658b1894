// Sees marked packets on every link: before the filters of the link that they enter, and after the queue of the link that they leave.

import {
  AF_PACKET,
  CLOEXEC,
  NONBLOCK,
  SOCK_DGRAM,
  int32,
  socketCalls,
  tryAttachFilter,
  trySetOption,
} from "#broker/linux/libc.ts";
import { ETH_P_ALL, bindSocket, linkAddress } from "#broker/linux/packets/dhcp-libc.ts";
import { BrokerError } from "#core/errors.ts";
import { type Headers, headersInBytes } from "./packet.ts";

/** Selects the packets that have the value at this place, counted from the network header. */
export interface Mark {
  readonly type: "ip" | "ip6" | "arp";
  readonly offset: number;
  readonly bytes: 2 | 4;
  readonly value: number;
}

export interface Captured {
  readonly link: number;
  readonly isLeaving: boolean;
  readonly headers: Headers;
}

export interface Capture extends Disposable {
  /** The packets since the last call. */
  read(): readonly Captured[];
}

export const ETHER_TYPES = { ip: 0x0800, ip6: 0x86dd, arp: 0x0806 } as const;
const PACKET_OUTGOING = 4;
/** The longest IP header, and the TCP header up to its flags. */
const SNAP_BYTES = 76;
const READ_LIMIT = 4_096;
/** Classic BPF (Linux filter.rst). */
const [LOAD_WORD, LOAD_HALF, JUMP_IF_EQUAL, RETURN, FRAME_PROTOCOL] = [
  0x20, 0x28, 0x15, 6, -0x1000,
];

export function openCapture(marks: readonly Mark[]): Capture {
  const fd = socketCalls.socket(AF_PACKET, SOCK_DGRAM | CLOEXEC | NONBLOCK, 0);
  if (fd < 0 || tryAttachFilter(fd, filterOf(marks)) < 0)
    throw new BrokerError("permission-denied", "cannot open a packet socket to follow packets", {
      hint: "run doctor --traffic as root",
    });
  trySetOption(fd, "receiveBufferForce", int32(4 << 20));
  bindSocket(fd, linkAddress(0, ETH_P_ALL), "a packet socket");
  function read(): readonly Captured[] {
    const found: Captured[] = [];
    while (found.length < READ_LIMIT) {
      const [bytes, from] = [Buffer.alloc(SNAP_BYTES), linkAddress(0, 0)];
      if (socketCalls.recvfrom(fd, bytes, bytes.length, 0, from, int32(from.length)) < 0) break;
      // struct sockaddr_ll has the protocol at byte 2, the link at byte 4 and the direction at byte 10.
      const headers = headersInBytes(bytes, from.readUInt16BE(2) === ETHER_TYPES.arp);
      found.push({ link: from.readInt32LE(4), isLeaving: from[10] === PACKET_OUTGOING, headers });
    }
    return found;
  }
  return { read, [Symbol.dispose]: () => void socketCalls.close(fd) };
}

function filterOf(marks: readonly Mark[]): Buffer {
  const tests = marks.flatMap(({ type, offset, bytes, value }) => [
    instruction(LOAD_HALF, FRAME_PROTOCOL),
    instruction(JUMP_IF_EQUAL, ETHER_TYPES[type], 3),
    instruction(bytes === 4 ? LOAD_WORD : LOAD_HALF, offset),
    instruction(JUMP_IF_EQUAL, value, 1),
    instruction(RETURN, SNAP_BYTES),
  ]);
  return Buffer.concat([...tests, instruction(RETURN, 0)]);
}

/** A struct sock_filter. A failed comparison skips `skipped` instructions. */
function instruction(code: number, value: number, skipped = 0): Buffer {
  const bytes = Buffer.from([code, 0, 0, skipped, 0, 0, 0, 0]);
  bytes.writeUInt32LE(value >>> 0, 4);
  return bytes;
}
