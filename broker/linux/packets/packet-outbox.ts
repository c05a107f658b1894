// Datagrams for stations on one link whose addresses the kernel cannot resolve: sent to a MAC, many in one call.

import {
  bindSocket,
  closeSocket,
  linkAddress,
  openSocket,
  sendMessages,
  setOption,
} from "./dhcp-libc.ts";
import { MESSAGE_SIZE, SLOTS, VECTOR_SIZE, messageSlots } from "./message-slots.ts";
import { int32 } from "#broker/linux/libc.ts";

/** Room for an Ethernet payload. */
const SLOT_SIZE = 1_536;
const SEND_BUFFER_BYTES = 8 << 20;
export const ETHERTYPE_IPV4 = 0x0800;
/** struct sockaddr_ll. */
const LINK_ADDRESS_SIZE = 20;
const MAC_OFFSET = 12;

/** Not safe for use after {@link PacketOutbox.close}. */
export class PacketOutbox {
  readonly #fd: number;
  readonly #memory = messageSlots(SLOT_SIZE, LINK_ADDRESS_SIZE);
  readonly #slots: readonly Uint8Array[];
  #waiting = 0;
  sent = 0;
  unsent = 0;

  /** Throws when the kernel refuses a packet socket. */
  constructor(link: number) {
    this.#fd = openSocket("packet");
    try {
      setOption(this.#fd, "sendBufferForce", int32(SEND_BUFFER_BYTES));
      // Protocol 0: nothing is ever received here.
      bindSocket(this.#fd, linkAddress(link, 0), "the packet socket");
    } catch (thrown) {
      closeSocket(this.#fd);
      throw thrown;
    }
    this.#slots = Array.from({ length: SLOTS }, (_, slot) => this.#prepare(slot, link));
  }

  /** Queues what `write` puts into the buffer it is given (1,536 bytes; it answers with the length) for the MAC's six bytes. */
  add(mac: Uint8Array, write: (datagram: Uint8Array) => number): void {
    if (this.#waiting === SLOTS) this.flush();
    const slot = this.#waiting++;
    const length = write(this.#slots[slot] ?? this.#memory.datagrams);
    this.#memory.vectors.writeUInt32LE(length, slot * VECTOR_SIZE + 8);
    this.#memory.addresses.set(mac, slot * LINK_ADDRESS_SIZE + MAC_OFFSET);
  }

  /** Hands everything that waits to the kernel. What it does not take is counted and lost, and those behind it go on. */
  flush(): void {
    const count = this.#waiting;
    this.#waiting = 0;
    for (let done = 0; done < count;) {
      const taken = sendMessages(
        this.#fd,
        this.#memory.messages.subarray(done * MESSAGE_SIZE),
        count - done,
      );
      this.sent += taken;
      done += taken;
      if (done === count) return;
      // The call ended in front of a message that was refused.
      this.unsent += 1;
      done += 1;
    }
  }

  close(): void {
    closeSocket(this.#fd);
  }

  #prepare(slot: number, link: number): Uint8Array {
    const datagram = this.#memory.datagrams.subarray(slot * SLOT_SIZE, (slot + 1) * SLOT_SIZE);
    this.#memory.addresses.set(linkAddress(link, ETHERTYPE_IPV4), slot * LINK_ADDRESS_SIZE);
    return datagram;
  }
}
