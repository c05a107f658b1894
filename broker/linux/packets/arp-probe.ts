// Asks on one network card who has an address (RFC 826), without the kernel's own tables, in which that address is ours.

import { type Ip, type Mac, isStationMac } from "#core/address/address.ts";
import { scanArp } from "./arp-scan.ts";

export interface ArpQuestion {
  /** Index of the card, and its own MAC. */
  readonly link: number;
  readonly mac: Mac;
  readonly wanted: Ip;
  /** An address that belongs to the card, so that the network lets the question pass. */
  readonly sender: Ip;
}

/** The MAC of the first answer; undefined when nobody answers. Throws `system-failure` without CAP_NET_RAW. */
export async function whoHas({ link, mac, wanted, sender }: ArpQuestion): Promise<Mac | undefined> {
  let holder: Mac | undefined;
  await scanArp({
    link,
    attempts: 3,
    patience: 300,
    requests: () => [{ sender: { mac, ip: sender }, target: { ip: wanted } }],
    received({ isReply, ip, mac: from, targetMac }) {
      if (isReply && ip === wanted && targetMac === mac && isStationMac(from)) holder ??= from;
    },
    // A link that is down sends nothing. The caller asks again.
    isDone: (unsent) => holder !== undefined || unsent > 0,
  });
  return holder;
}
