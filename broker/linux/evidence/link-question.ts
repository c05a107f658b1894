// What the other machines on the node's link have. Their kernels answer by ARP, even while their brokers or the store are down.

import { type Ip, type Mac, ip, macFromBytes } from "#core/address/address.ts";
import type { LinkWitness } from "#core/ports.ts";
import type { Millis } from "#core/time.ts";
import { openLinks } from "#broker/linux/links.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";
import { scanArp } from "#broker/linux/packets/arp-scan.ts";

/** A probe without a sender changes no neighbour table (RFC 5227). Linux answers it for its own addresses, on every interface. */
const NO_SENDER = ip("0.0.0.0");
/** More frames than this are not sent for one question. */
const MAX_FRAMES = 2 ** 17;
/** Each machine that is asked needs a socket. */
const MAX_HOSTS = 256;
const BROADCAST = macFromBytes(new Uint8Array(6).fill(0xff));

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
  /** Receives why an answer may be incomplete. */
  readonly warn: (text: string) => void;
}

export function linkWitness(netlink: Netlink, choice: LinkChoice): LinkWitness {
  const { from, nic, unused, patience, warn } = choice;

  /**
   * Nobody answers on a link without ARP. With `to`, only that machine is asked, and with a sender, which a proxy entry needs.
   * Linux answers a broadcast for another host after up to 0.8 s, and a unicast at once.
   */
  async function ask(links: Links, wanted: readonly Ip[], to?: Mac): Answers {
    const link =
      links.find(({ addresses }) => addresses.some((address) => address.ip === from)) ??
      links.find(({ name }) => name === nic);
    const own = link?.addresses.find((address) => !address.ip.includes(":"))?.ip;
    const sender = to === undefined ? NO_SENDER : own;
    if (link?.mac === undefined || sender === undefined) return [];
    const source = link.mac;
    const asked = new Set([unused, ...wanted]);
    // A request's target MAC means nothing, so it can mark the frame as ours.
    const mark = macFromBytes(crypto.getRandomValues(new Uint8Array(6)));
    const answers = new Map<Mac, Set<Ip>>();
    let isReflected = false;
    const unsent = await scanArp({
      link: link.index,
      attempts: 3,
      patience,
      requests: (isLast) =>
        asked.values().map((one) => ({
          source,
          destination: to,
          // A switch drops the answer of a machine with our own MAC, unless it goes to all. Only a probe may ask for that: it teaches nothing.
          sender: { mac: isLast && to === undefined ? BROADCAST : source, ip: sender },
          target: { mac: mark, ip: one },
        })),
      received({ isReply, mac, ip: held, targetMac }) {
        isReflected ||= !isReply && targetMac === mark;
        if (isReply && asked.has(held))
          answers.set(mac, (answers.get(mac) ?? new Set<Ip>()).add(held));
      },
    });
    if (unsent > 0)
      warn(
        `${link.name} did not send ${unsent} ARP requests${to ? ` to ${to}` : ""}, so answers may be missing`,
      );
    // On a link that returns frames to their sender, this machine answers itself.
    if (isReflected) answers.delete(source);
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
      const gateways = blocks.map(({ gateway }) => gateway);
      const all = await ask(links, gateways);
      const hosts = all.slice(0, MAX_HOSTS);
      if (all.length > MAX_HOSTS)
        warn(
          `${all.length} machines have a gateway of this node, and only ${MAX_HOSTS} are asked for moved addresses`,
        );
      const most = Math.floor(MAX_FRAMES / hosts.length);
      const found = await Promise.all(
        hosts.map(([mac, held]) => {
          const shared = blocks.filter(({ gateway }) => held.has(gateway));
          const wanted = shared.flatMap(({ addresses }) => [...addresses().take(most + 1)]);
          if (wanted.length > most)
            warn(`${mac} is asked for only ${most} of this node's addresses`);
          return ask(links, wanted.slice(0, most), mac);
        }),
      );
      return new Set(found.flat().flatMap(([, ips]) => [...ips]));
    },
  };
}
