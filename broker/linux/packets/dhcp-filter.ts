// The kernel's filters in front of our sockets, as classic BPF programs (Linux filter.rst).

import { AF_BRIDGE } from "#broker/linux/libc.ts";
import { HEADER_BYTES, messageType, uint32 } from "#broker/linux/netlink/netlink-codec.ts";

/** Before the offset of an instruction: counts from the frame's first byte (SKF_LL_OFF). */
const FROM_FRAME = -0x200000;
/** Loads the protocol of the frame (SKF_AD_PROTOCOL). */
const FRAME_PROTOCOL = -0x1000;
const ETHERTYPE_IPV4 = 0x0800;
const UDP_HEADER = 8;
/** Without options (RFC 791 3.1). */
const IP_HEADER = 20;
const PLAIN_IP = 0x45;
const FRAGMENT = 6;
const PROTOCOL = 9;
const UDP = 17;
const SOURCE = 12;
const DESTINATION = 16;
const EVERYBODY = 0xffffffff;
/** More fragments, or an offset. */
const IN_PIECES = 0x3fff;
const SERVER_PORT = 67;
const CLIENT_PORT = 68;
const ETHERNET_HEADER = 14;
const ETHERNET_SOURCE = 6;
const ETHERTYPE = 12;
const ETHERTYPE_ARP = 0x0806;
const ARP_OPERATION = 20;
const ARP_REPLY = 2;
const [IPV6_NEXT_HEADER, IPV6_HEADER] = [6, 40];
const [ICMPV6, NEIGHBOUR_ADVERTISEMENT] = [58, 136];
const GIADDR = 24;
const CHADDR = 28;
/**
 * Bytes of the longest DHCP message that passes, above what any client sends in one frame. A longer one costs its sender
 * nothing, because the kernel puts fragments together, and the one thread that serves everybody much.
 */
export const LONGEST_REQUEST = 4_096;
/** Bytes that an accepted datagram may have; all of it. */
const WHOLE = 0xffff;

const LOAD_WORD = 0x20;
const LOAD_HALF = 0x28;
const LOAD_BYTE = 0x30;
const LOAD_WORD_AFTER_X = 0x40;
const IP_HEADER_LENGTH_TO_X = 0xb1;
const LOAD_LENGTH = 0x80;
const JUMP_IF_GREATER = 0x25;
const JUMP_IF_EQUAL = 0x15;
const JUMP_IF_SET = 0x45;
const JUMP_IF_EQUAL_X = 0x1d;
const COPY_TO_X = 0x07;
const RETURN = 0x06;
const INSTRUCTION_SIZE = 8;

type Label = "next" | "accept" | "drop" | "own-mac" | "neighbour";
interface Instruction {
  readonly label?: Label;
  readonly code: number;
  readonly k?: number;
  readonly yes?: Label;
  readonly no?: Label;
}

/**
 * For the DHCP socket. Lets a datagram pass when the frame's source is the client's hardware address and no relay is named. With
 * `allowRelay`, what names a relay passes whatever its frame says. None passes with a message above
 * {@link LONGEST_REQUEST}. A load behind the datagram's end drops it.
 * The result is an array of `struct sock_filter`.
 */
export const filterProgram = (allowRelay: boolean): Uint8Array => assemble(requests(0, allowRelay));

/**
 * The same where the data begins with the IP header, on a packet socket; only for requests of guests without an address. Others may
 * be for another server, behind this node.
 */
export function newcomersFilter(): Uint8Array {
  return assemble([
    ...only(LOAD_HALF, FRAME_PROTOCOL, ETHERTYPE_IPV4),
    ...only(LOAD_BYTE, 0, PLAIN_IP),
    { code: LOAD_HALF, k: FRAGMENT },
    { code: JUMP_IF_SET, k: IN_PIECES, yes: "drop", no: "next" },
    ...only(LOAD_BYTE, PROTOCOL, UDP),
    ...only(LOAD_WORD, SOURCE, 0),
    ...only(LOAD_WORD, DESTINATION, EVERYBODY),
    ...only(LOAD_HALF, IP_HEADER + 2, SERVER_PORT),
    ...requests(IP_HEADER, false),
  ]);
}

/** For a packet socket whose data begins with the Ethernet header. */
export const arpRepliesFilter = (): Uint8Array =>
  assemble([
    ...only(LOAD_HALF, ETHERTYPE, ETHERTYPE_ARP),
    ...only(LOAD_HALF, ARP_OPERATION, ARP_REPLY),
    ...VERDICTS,
  ]);

export const arpFilter = (): Uint8Array =>
  assemble([...only(LOAD_HALF, ETHERTYPE, ETHERTYPE_ARP), ...VERDICTS]);

/** For the same kind of socket, bound to IPv6. */
export const neighbourAdvertisementsFilter = (): Uint8Array =>
  assemble([
    ...only(LOAD_BYTE, ETHERNET_HEADER + IPV6_NEXT_HEADER, ICMPV6),
    ...only(LOAD_BYTE, ETHERNET_HEADER + IPV6_HEADER, NEIGHBOUR_ADVERTISEMENT),
    ...VERDICTS,
  ]);

/** For the same kind of socket: whole UDP datagrams of IPv4 from port 67 to port 68. */
export const serverRepliesFilter = (): Uint8Array =>
  assemble([
    ...only(LOAD_HALF, ETHERTYPE, ETHERTYPE_IPV4),
    ...only(LOAD_BYTE, ETHERNET_HEADER + PROTOCOL, UDP),
    { code: LOAD_HALF, k: ETHERNET_HEADER + FRAGMENT },
    { code: JUMP_IF_SET, k: IN_PIECES, yes: "drop" },
    { code: IP_HEADER_LENGTH_TO_X, k: ETHERNET_HEADER },
    ...only(LOAD_WORD_AFTER_X, ETHERNET_HEADER, SERVER_PORT * 0x10000 + CLIENT_PORT),
    ...VERDICTS,
  ]);

/**
 * For a netlink socket. It drops the notifications of our own changes, which carry our port, and those of stations behind a
 * bridge's ports. Each new VM is such a station: a boot of many would overrun the buffer and have every route read again.
 */
export const foreignChangesFilter = (ownPort: number): Uint8Array =>
  assemble([
    // BPF loads numbers in network order. struct nlmsghdr has the type at byte 4 and the port at byte 12.
    { code: LOAD_WORD, k: 12 },
    { code: JUMP_IF_EQUAL, k: uint32(ownPort).readUInt32BE(0), yes: "drop" },
    { code: LOAD_HALF, k: 4 },
    { code: JUMP_IF_EQUAL, k: messageType.newNeighbour << 8, yes: "neighbour" },
    { code: JUMP_IF_EQUAL, k: messageType.deleteNeighbour << 8, no: "accept" },
    { code: LOAD_BYTE, k: HEADER_BYTES, label: "neighbour" },
    { code: JUMP_IF_EQUAL, k: AF_BRIDGE, yes: "drop" },
    ...VERDICTS,
  ]);

/** Drops the packet unless the loaded field has this value. */
const only = (code: number, k: number, value: number): readonly Instruction[] => [
  { code, k },
  { code: JUMP_IF_EQUAL, k: value, no: "drop" },
];
const VERDICTS: readonly Instruction[] = [
  { code: RETURN, k: WHOLE, label: "accept" },
  { code: RETURN, k: 0, label: "drop" },
];

/** `start`: where the UDP header begins. */
function requests(start: number, allowRelay: boolean): readonly Instruction[] {
  const message = start + UDP_HEADER;
  const word = (k: number): Instruction => ({ code: LOAD_WORD, k });
  const half = (k: number): Instruction => ({ code: LOAD_HALF, k });
  const toX: Instruction = { code: COPY_TO_X };
  const sameAsX: Instruction = { code: JUMP_IF_EQUAL_X, yes: "next", no: "drop" };
  return [
    { code: LOAD_LENGTH },
    { code: JUMP_IF_GREATER, k: message + LONGEST_REQUEST, yes: "drop", no: "next" },
    word(message + GIADDR),
    { code: JUMP_IF_EQUAL, k: 0, yes: "own-mac", no: allowRelay ? "accept" : "drop" },
    { ...word(FROM_FRAME + ETHERNET_SOURCE), label: "own-mac" },
    toX,
    word(message + CHADDR),
    sameAsX,
    half(FROM_FRAME + ETHERNET_SOURCE + 4),
    toX,
    half(message + CHADDR + 4),
    sameAsX,
    ...VERDICTS,
  ];
}

function assemble(instructions: readonly Instruction[]): Uint8Array {
  const program = new Uint8Array(instructions.length * INSTRUCTION_SIZE);
  const view = new DataView(program.buffer);
  for (const [index, { code, k = 0, yes = "next", no = "next" }] of instructions.entries()) {
    const distance = (label: Label): number =>
      label === "next" ? 0 : instructions.findIndex((other) => other.label === label) - index - 1;
    const at = index * INSTRUCTION_SIZE;
    view.setUint16(at, code, true);
    view.setUint8(at + 2, distance(yes));
    view.setUint8(at + 3, distance(no));
    view.setUint32(at + 4, k >>> 0, true);
  }
  return program;
}
