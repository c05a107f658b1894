// Builds IPv6 frames, well-formed or not, and finds out which of them pass the guards.

import { ip, macToBytes, type Mac } from "#core/address/address.ts";
import { ipBytes } from "#broker/linux/netlink/route-codec.ts";
import type { ServingNode } from "#test/kit/serving-node.ts";
import type { Tap } from "#test/kit/tap.ts";
import { ethernet } from "./ethernet.ts";
import { run } from "./vm-frames.ts";

/** A header's number, and its bytes with all that follows. */
export type Payload = readonly [next: number, bytes: Buffer];

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(" ", ""), "hex");
const bytes = (address: string): Buffer => ipBytes(ip(address));
const icmp = (...parts: Uint8Array[]): Payload => [58, Buffer.concat(parts)];
const options = (type: number, macs: readonly Mac[]): Uint8Array[] =>
  macs.flatMap((mac) => [Buffer.of(type, 1), macToBytes(mac)]);

export const echo = icmp(hex("8000 0000 0001 0001"));
export const routerAdvertisement = icmp(hex("8600 0000 4000 0708"), Buffer.alloc(8));
export const redirect = icmp(hex("8900 0000 0000 0000"), Buffer.alloc(32));
export const solicitation = (target: string, ...macs: Mac[]): Payload =>
  icmp(hex("8700 0000 0000 0000"), bytes(target), ...options(1, macs));
export const advertisement = (target: string, ...macs: Mac[]): Payload =>
  icmp(hex("8800 0000 2000 0000"), bytes(target), ...options(2, macs));
export const udpTo = (port: number): Payload => [
  17,
  Buffer.concat([Buffer.of(2, 35, port >> 8, port & 255), hex("0010 0000"), Buffer.alloc(8)]),
];

const header =
  (type: number, rest: string) =>
  ([next, inner]: Payload): Payload => [type, Buffer.concat([Buffer.of(next), hex(rest), inner])];
export const hopByHop = header(0, "00 0104 0000 0000");
export const destinationOptions = header(60, "00 0104 0000 0000");
export const firstFragment = header(44, "00 0001 0000 0007");
export const laterFragment = header(44, "00 0008 0000 0007");
export const authenticated = header(51, "02 0000 0000 0100 0000 0001 0000 0000");
/** Only the first eight bytes. */
export const cut = ([next, inner]: Payload): Payload => [next, inner.subarray(0, 8)];

export function ipv6(from: Mac, source: string, [next, inner]: Payload, hops = 255): Buffer {
  const fixed = Buffer.of(0x60, 0, 0, 0, inner.length >> 8, inner.length & 255, next, hops);
  const packet = Buffer.concat([fixed, bytes(source), bytes("ff02::1"), inner]);
  return ethernet("33:33:00:00:00:01", from, 0x86dd, packet);
}

export const tagged = (frame: Buffer, vlan = 0): Buffer =>
  Buffer.concat([frame.subarray(0, 12), Buffer.of(0x81, 0, 0, vlan), frame.subarray(12)]);

/** Each frame is padded to a length of its own. The kernel's own frames are shorter. */
const lengthOf = (index: number): number => 600 + index * 20;

/** The names of the frames that pass the guards. The kernel handles a tap's frame before the write returns. */
export async function passing(
  node: Pick<ServingNode, "namespace">,
  sender: Pick<Tap, "send"> | { send(frame: Buffer): Promise<void> },
  frames: Record<string, Buffer>,
): Promise<string[]> {
  const set = "set lengths { typeof meta length; flags dynamic; }";
  const chain =
    "chain seen { type filter hook prerouting priority 0; add @lengths { meta length }; }";
  await run(
    node,
    `nft table bridge probe; delete table bridge probe; table bridge probe { ${set}; ${chain}; }`,
  );
  for (const [index, frame] of Object.values(frames).entries())
    await sender.send(Buffer.concat([frame], lengthOf(index)));
  const listed = await run(node, "nft list set bridge probe lengths");
  const lengths = (/elements = \{([^}]*)/.exec(listed)?.[1] ?? "").split(",").map(Number);
  return Object.keys(frames).filter((_, index) =>
    lengths.some((length) => length > lengthOf(index - 1) && length <= lengthOf(index)),
  );
}
