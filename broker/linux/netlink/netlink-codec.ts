// rtnetlink messages as bytes: headers and attributes of include/uapi/linux/netlink.h, both ways, no effects.

/** Bytes of struct nlmsghdr: length, type, flags, sequence, port. All fields are in the host's byte order. */
export const HEADER_BYTES = 16;

/** Flags of nlmsghdr (include/uapi/linux/netlink.h). */
export const flag = {
  request: 0x001,
  acknowledge: 0x004,
  dumpInterrupted: 0x010,
  replace: 0x100,
  exclusive: 0x200,
  create: 0x400,
  dump: 0x300,
} as const;

/** Control messages (below 16) and rtnetlink messages (include/uapi/linux/rtnetlink.h). */
export const messageType = {
  nothing: 1,
  error: 2,
  done: 3,
  newLink: 16,
  deleteLink: 17,
  getLink: 18,
  setLink: 19,
  newAddress: 20,
  deleteAddress: 21,
  getAddress: 22,
  newRoute: 24,
  deleteRoute: 25,
  getRoute: 26,
  newNeighbour: 28,
  deleteNeighbour: 29,
  getNeighbour: 30,
  newNamespaceId: 88,
  getNamespaceId: 90,
  newRule: 32,
  deleteRule: 33,
  getRule: 34,
} as const;

export interface Message {
  readonly type: number;
  readonly flags: number;
  readonly sequence: number;
  readonly port: number;
  readonly body: Buffer;
}

/** A change of the kernel's tables. */
export interface NetlinkRequest {
  readonly type: number;
  /** Besides request and acknowledge, for example create and replace. */
  readonly flags: number;
  readonly body: Buffer;
  /** For messages: `add the route to 10.0.0.5`. */
  readonly what: string;
}

/** Splits one datagram; what follows a length that does not fit is dropped, as the kernel itself does. */
export function readMessages(datagram: Buffer): Message[] {
  const messages: Message[] = [];
  const view = new DataView(datagram.buffer, datagram.byteOffset, datagram.length);
  for (let offset = 0; offset + HEADER_BYTES <= datagram.length;) {
    const length = view.getUint32(offset, true);
    if (length < HEADER_BYTES || offset + length > datagram.length) break;
    messages.push({
      type: view.getUint16(offset + 4, true),
      flags: view.getUint16(offset + 6, true),
      sequence: view.getUint32(offset + 8, true),
      port: view.getUint32(offset + 12, true),
      body: datagram.subarray(offset + HEADER_BYTES, offset + length),
    });
    offset += align(length);
  }
  return messages;
}

export function writeMessage(
  type: number,
  flags: number,
  sequence: number,
  port: number,
  body: Buffer,
): Buffer {
  const message = Buffer.alloc(align(HEADER_BYTES + body.length));
  message.writeUInt32LE(HEADER_BYTES + body.length, 0);
  message.writeUInt16LE(type, 4);
  message.writeUInt16LE(flags, 6);
  message.writeUInt32LE(sequence, 8);
  message.writeUInt32LE(port, 12);
  body.copy(message, HEADER_BYTES);
  return message;
}

/** Calls back with the type and bounds of each attribute's value. It allocates nothing, and types may repeat. */
export function eachAttribute(
  bytes: Buffer,
  start: number,
  end: number,
  found: (type: number, start: number, end: number) => void,
): void {
  for (let at = start; at + 4 <= end;) {
    const length = (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8);
    if (length < 4 || at + length > end) return;
    // Without the nested and byte-order bits.
    found((bytes[at + 2] ?? 0) | (((bytes[at + 3] ?? 0) & 0x3f) << 8), at + 4, at + length);
    at += (length + 3) & ~3;
  }
}

/** Where each attribute's value starts, by type. For messages with many attributes of which few are read. */
export function attributeStarts(bytes: Buffer, start: number, end: number): number[] {
  const starts: number[] = [];
  for (let at = start; at + 4 <= end;) {
    const length = (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8);
    if (length < 4 || at + length > end) break;
    starts[(bytes[at + 2] ?? 0) | (((bytes[at + 3] ?? 0) & 0x3f) << 8)] = at + 4;
    at += (length + 3) & ~3;
  }
  return starts;
}

/** Where the value ends that starts at `at`. */
export const attributeEnd = (bytes: Buffer, at: number): number =>
  at - 4 + ((bytes[at - 4] ?? 0) | ((bytes[at - 3] ?? 0) << 8));

/** A view of a value costs more than reading a whole message, so it is made only for the values that are asked for. */
class Attributes {
  readonly #body: Buffer;
  readonly #starts: readonly number[];

  constructor(body: Buffer, start: number) {
    this.#body = body;
    this.#starts = attributeStarts(body, start, body.length);
  }

  get(type: number): Buffer | undefined {
    const at = this.#starts[type];
    return at === undefined ? undefined : this.#body.subarray(at, attributeEnd(this.#body, at));
  }

  has(type: number): boolean {
    return this.#starts[type] !== undefined;
  }

  keys(): number[] {
    return Object.keys(this.#starts).map(Number);
  }
}

/** Attributes behind a fixed part of `fixed` bytes, by type; of a repeated type the last one counts. */
export const readAttributes = (body: Buffer, fixed: number): Attributes =>
  new Attributes(body, align(fixed));

export function attribute(type: number, value: Uint8Array): Buffer {
  const encoded = Buffer.alloc(align(4 + value.length));
  encoded.writeUInt16LE(4 + value.length, 0);
  encoded.writeUInt16LE(type, 2);
  encoded.set(value, 4);
  return encoded;
}

export const nested = (type: number, ...attributes: readonly Buffer[]): Buffer =>
  attribute(type | NESTED, Buffer.concat(attributes));

export function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(value >>> 0);
  return bytes;
}

/** Text with the closing zero that the kernel expects. */
export const text = (value: string): Buffer => Buffer.from(`${value}\0`);

/** Text up to its closing zero. */
export function readText(value: Buffer | undefined): string {
  if (value === undefined) return "";
  const end = value.indexOf(0);
  return value.toString("utf8", 0, end < 0 ? value.length : end);
}

export const NESTED = 0x8000;
const align = (length: number): number => (length + 3) & ~3;
