// Datagrams that wait on a socket, many in one call and without a buffer of 64 KiB for each.

import { ipv4FromUint, type Ip } from "#core/address/address.ts";
import { receiveMessages } from "./dhcp-libc.ts";
import { MESSAGE_SIZE, SLOTS, messageSlots } from "./message-slots.ts";

/** Room for the longest datagram there is (RFC 768), so that none comes cut off. Memory only where one was that long. */
const SLOT_SIZE = 65_536;
/** struct sockaddr_in. */
const ADDRESS_SIZE = 16;
const IP_OFFSET = 4;
/** In struct mmsghdr. */
const LENGTH_OFFSET = 56;

/** Not safe for use after the socket was closed. */
export class PacketInbox {
  readonly #fd: number;
  readonly #memory = messageSlots(SLOT_SIZE, ADDRESS_SIZE);

  /** The socket stays the caller's; it must not block. */
  constructor(fd: number) {
    this.#fd = fd;
  }

  /** Hands what waits to the handler, at most 64 datagrams: a copy of each, and its source. Whether more may wait. */
  drain(handler: (datagram: Uint8Array, source: Ip) => void): boolean {
    const { datagrams, addresses, messages } = this.#memory;
    const count = receiveMessages(this.#fd, messages, SLOTS);
    for (let slot = 0; slot < count; slot++) {
      const length = messages.readUInt32LE(slot * MESSAGE_SIZE + LENGTH_OFFSET);
      const start = slot * SLOT_SIZE;
      // A copy: requests keep parts of it while they wait for the ledger.
      const datagram = Buffer.allocUnsafe(length);
      datagrams.copy(datagram, 0, start, start + length);
      const source = addresses.readUInt32BE(slot * ADDRESS_SIZE + IP_OFFSET);
      handler(datagram, source === 0 ? UNSPECIFIED : ipv4FromUint(source));
    }
    return count === SLOTS;
  }
}

const UNSPECIFIED = ipv4FromUint(0);
