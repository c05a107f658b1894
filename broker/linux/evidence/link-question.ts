// What the other machines on the node's link have. Their kernels answer by ARP, even while their brokers or the store are down.

import { type Ip, type Mac, ip } from "#core/address/address.ts";
import type { LinkWitness } from "#core/ports.ts";
import type { Millis } from "#core/time.ts";
import { openLinks } from "#broker/linux/links.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";
import { type ArpScan, scanLink } from "#broker/linux/packets/arp-scan.ts";

/** A probe without a sender changes no neighbour table (RFC 5227). Linux answers it for its own addresses, on every interface. */
const NO_SENDER = ip("0.0.0.0");
/** More frames than this are not sent for one question. */
const MAX_FRAMES = 2 ** 17;
/** Each machine that is asked needs a socket. */
const MAX_HOSTS = 256;

type Links = Awaited<ReturnType<ReturnType<typeof openLinks>["observe"]>>;
type Answers = Promise<[Mac, ReadonlySet<Ip>][]>;

export interface LinkChoice {
  /** The interface is the one that has this address, or else the one named `nic`. */
  readonly from?: Ip | undefined;
  readonly nic: string | undefined;
  /** An address of the node's subnet that no machine has. A router with proxy ARP answers for it, and is ignored. */
  readonly unused: Ip;
  /** How long each of three attempts waits. */
  readonly patience: Millis;
}

export function linkWitness(netlink: Netlink, choice: LinkChoice): LinkWitness {
  const { from, nic, unused, patience } = choice;

  /** Nobody answers on a link without ARP. With `to`, the question has a sender, which a proxy entry needs. */
  async function ask(links: Links, wanted: readonly Ip[], to?: Mac): Answers {
    const link =
      links.find(({ addresses }) => addresses.some((address) => address.ip === from)) ??
      links.find(({ name }) => name === nic);
    const own = link?.addresses.find((address) => !address.ip.includes(":"))?.ip;
    const sender = to === undefined ? NO_SENDER : own;
    if (link?.mac === undefined || sender === undefined) return [];
    const scan: ArpScan = { link: link.index, mac: link.mac, sender, patience, wanted };
    const answers = await scanLink({ ...scan, wanted: [unused, ...wanted], ...(to && { to }) });
    // A second interface of this node may be on the same link.
    const others = new Set(links.flatMap(({ index, mac }) => (index === link.index ? [] : mac)));
    return [...answers].filter(([mac, ips]) => !others.has(mac) && !ips.has(unused));
  }

  return {
    async holderOf(ips) {
      const holders = await ask(await openLinks(netlink).observe(), ips);
      return holders.find(([, held]) => ips.every((one) => held.has(one)))?.[0];
    },
    async hosted(blocks) {
      const links = await openLinks(netlink).observe();
      // A node that serves an address of a block has that block's gateway too.
      const hosts = (
        await ask(
          links,
          blocks.map(({ gateway }) => gateway),
        )
      ).slice(0, MAX_HOSTS);
      const most = Math.floor(MAX_FRAMES / hosts.length);
      const found = await Promise.all(
        hosts.map(([mac, gateways]) => {
          const shared = blocks.filter(({ gateway }) => gateways.has(gateway));
          return ask(
            links,
            shared.flatMap(({ addresses }) => [...addresses().take(most)]).slice(0, most),
            mac,
          );
        }),
      );
      return new Set(found.flat().flatMap(([, ips]) => [...ips]));
    },
  };
}
