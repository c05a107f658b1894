// The memory that recvmmsg(2) and sendmmsg(2) work on: a datagram, an address and their headers for each message.

import { addressOf } from "#broker/linux/libc.ts";

/** Messages that share one call. */
export const SLOTS = 64;
/** struct iovec and struct mmsghdr on 64-bit Linux. */
export const [VECTOR_SIZE, MESSAGE_SIZE] = [16, 64];

/** The headers point into the other buffers, so all four must live equally long. */
export type MessageSlots = Readonly<
  Record<"datagrams" | "addresses" | "vectors" | "messages", Buffer>
>;

export function messageSlots(slotSize: number, addressSize: number): MessageSlots {
  const datagrams = Buffer.allocUnsafeSlow(SLOTS * slotSize);
  const addresses = Buffer.alloc(SLOTS * addressSize);
  const vectors = Buffer.alloc(SLOTS * VECTOR_SIZE);
  const messages = Buffer.alloc(SLOTS * MESSAGE_SIZE);
  for (let slot = 0; slot < SLOTS; slot++) {
    const [vector, message] = [slot * VECTOR_SIZE, slot * MESSAGE_SIZE];
    vectors.writeBigUInt64LE(addressOf(datagrams) + BigInt(slot * slotSize), vector);
    vectors.writeBigUInt64LE(BigInt(slotSize), vector + 8);
    messages.writeBigUInt64LE(addressOf(addresses) + BigInt(slot * addressSize), message);
    // On receipt the kernel writes the same length back.
    messages.writeUInt32LE(addressSize, message + 8);
    messages.writeBigUInt64LE(addressOf(vectors) + BigInt(vector), message + 16);
    messages.writeBigUInt64LE(1n, message + 24);
  }
  return { datagrams, addresses, vectors, messages };
}
