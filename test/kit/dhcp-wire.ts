// DHCP datagrams of any MAC, put on a link and heard from it as whole frames.

import koffi from "koffi";
import { type Mac, ip, ipv4ToUint, macToBytes } from "#core/address/address.ts";
import { HEADERS_SIZE, writeDatagram } from "#broker/linux/packets/ip-datagram.ts";

const AF_PACKET = 17;
const SOCK_RAW = 3;
const SOCK_CLOEXEC = 0x80000;
/** ETH_P_IP in network order. */
const IPV4 = 0x0008;
const MSG_DONTWAIT = 0x40;
const FRAME_HEADER = 14;
const FRAME_LIMIT = 2_048;
/** Offset of the hardware address in a BOOTP message (RFC 951 3). */
export const CHADDR = 28;

const libc = koffi.load("libc.so.6");
const socket = libc.func("int socket(int, int, int)") as (...of: number[]) => number;
const closeSocket = libc.func("int close(int)") as (fd: number) => number;
const bind = libc.func("int bind(int, void *, uint32_t)") as (
  ...of: [number, Buffer, number]
) => number;
const send = libc.func("int64_t send(int, void *, size_t, int)") as (
  ...of: [number, Buffer, number, number]
) => number;
const receive = libc.func("int64_t recv(int, void *, size_t, int)") as (
  ...of: [number, Buffer, number, number]
) => number;
const linkIndex = libc.func("unsigned int if_nametoindex(const char *)") as (
  name: string,
) => number;

export interface DhcpWire extends Disposable {
  /** As a frame of the guest: broadcast, or to whoever the bridge is (its ports learn nothing from a broadcast target). */
  send(mac: Mac, payload: Uint8Array, source?: string, destination?: string): void;
  /** The next datagram from port 67 to port 68; undefined when none is there. */
  hear(): Buffer | undefined;
}

/** Needs root. `link` is one of this thread's network namespace. */
export function openDhcpWire(link: string): DhcpWire {
  const fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, IPV4);
  const address = Buffer.alloc(20);
  address.writeUInt16LE(AF_PACKET, 0);
  address.writeUInt16LE(IPV4, 2);
  address.writeInt32LE(linkIndex(link), 4);
  if (fd < 0 || bind(fd, address, address.length) !== 0)
    throw new Error(`cannot listen on ${link} (errno ${koffi.errno()}): run as root`);
  const frame = Buffer.alloc(FRAME_LIMIT);
  return {
    send(...datagram) {
      const out = requestFrame(...datagram);
      if (send(fd, out, out.length, 0) !== out.length)
        throw new Error(`a frame did not leave by ${link} (errno ${koffi.errno()})`);
    },
    hear() {
      for (;;) {
        const length = receive(fd, frame, frame.length, MSG_DONTWAIT);
        if (length <= 0) return undefined;
        const reply = replyIn(frame.subarray(0, length));
        if (reply !== undefined) return Buffer.from(reply);
      }
    },
    [Symbol.dispose]: () => void closeSocket(fd),
  };
}

/** A broadcast frame that carries a client's DHCP message. */
export function requestFrame(
  mac: Mac,
  payload: Uint8Array,
  source = "0.0.0.0",
  destination = "255.255.255.255",
): Buffer {
  const out = Buffer.alloc(FRAME_HEADER + HEADERS_SIZE + payload.length);
  out.fill(0xff, 0, 6);
  out.set(macToBytes(mac), 6);
  out.writeUInt16BE(0x0800, 12);
  const flow = {
    source: ipv4ToUint(ip(source)),
    destination: ipv4ToUint(ip(destination)),
    sourcePort: 68,
    destinationPort: 67,
  };
  writeDatagram(out.subarray(FRAME_HEADER), flow, payload);
  return out;
}

/** The server's DHCP message in a frame, or undefined for any other frame. */
export function replyIn(frame: Buffer): Buffer | undefined {
  if (frame.length < FRAME_HEADER + HEADERS_SIZE || frame.readUInt16BE(12) !== 0x0800)
    return undefined;
  const udp = FRAME_HEADER + (frame.readUInt8(FRAME_HEADER) & 0x0f) * 4;
  const isReply =
    frame.readUInt8(FRAME_HEADER + 9) === 17 &&
    frame.readUInt16BE(udp) === 67 &&
    frame.readUInt16BE(udp + 2) === 68;
  return isReply ? frame.subarray(udp + 8) : undefined;
}
