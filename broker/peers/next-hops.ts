// Task: finds each peer's own address by ICMP. A kubelet may report a virtual address as its InternalIP, and that can move to another node.

import { type Ip, ipFromNumber } from "#core/address/address.ts";
import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import type { Peer, PeerList } from "#core/cluster/peer-routes.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { createKeeper } from "#broker/keeper.ts";
import type { Task } from "#broker/task.ts";
import type { SendEchoes } from "./route-probes.ts";

/** Peers in one round: those with a new address, and those that are asked again. */
const [NEW_PEERS, REPEATED_PEERS] = [64, 4];
/** Each question takes an entry of the kernel's neighbour table, which holds 1,024. */
const REST: Millis = SECOND;
const PERIOD: Millis = 5 * SECOND;

export interface NextHopOptions {
  readonly echo: SendEchoes;
  /** The list of the last broker. */
  readonly stored: PeerList | undefined;
  /** Receives each list, with the peers' own addresses. */
  readonly publish: (list: PeerList) => void;
  readonly log: (line: string) => void;
}

interface Hop {
  readonly block: Prefix;
  readonly reported: Ip;
  /** Undefined until a new peer was asked. */
  address: Ip | undefined;
  isConfirmed: boolean;
  /** The round in which it was asked last. 0: not since its address changed. */
  round: number;
}

const blockOf = ({ blocks }: Peer): Prefix | undefined => blocks.find(({ family }) => family === 4);

function keyOf(peer: Peer): string {
  const block = blockOf(peer);
  return `${peer.node} ${block && formatPrefix(block)}`;
}

export function createNextHops(options: NextHopOptions): Task & { set(list: PeerList): void } {
  const { echo, log } = options;
  let stored = new Map(options.stored?.peers.map((peer) => [keyOf(peer), peer.address]));
  let hops = new Map<string, Hop>();
  let list: PeerList | undefined;
  let round = 0;
  const unasked = (): Hop[] => [...hops.values()].filter((hop) => hop.round === 0);

  /** A new peer is routed after its question. */
  function publish(current: PeerList): void {
    const peers = current.peers.flatMap((peer) => {
      const hop = hops.get(keyOf(peer));
      if (hop !== undefined && hop.address === undefined) return [];
      return { ...peer, address: hop?.address ?? peer.address };
    });
    options.publish({ ...current, peers });
  }

  async function ask(hop: Hop): Promise<void> {
    const { block, reported, address: before } = hop;
    let own: Ip | undefined;
    for (const via of new Set([before ?? reported, reported])) {
      own ??= await senderBehind(echo, block, via);
      // The sender may be an address that this link does not reach.
      if (own !== undefined && own !== via && (await senderBehind(echo, block, own)) !== own)
        own = undefined;
    }
    // A peer that stops answering keeps its next hop until its Node reports another address.
    hop.address = own ?? (hop.round === 0 ? reported : before);
    hop.isConfirmed = own === reported;
    hop.round = round;
    if (hop.address !== reported && hop.address !== before)
      log(
        `${formatPrefix(block)} is routed through its node's own address ${own}, not ${reported}`,
      );
  }

  const keeper = createKeeper({
    name: "next hops",
    async look() {
      round += 1;
      const doubtful = [...hops.values()].filter((hop) => !hop.isConfirmed);
      const isRepeat = unasked().length === 0;
      const due = isRepeat
        ? doubtful.toSorted((one, other) => one.round - other.round).slice(0, REPEATED_PEERS)
        : unasked().slice(0, NEW_PEERS);
      const before = due.map(({ address }) => address).join();
      await Promise.all(due.map(ask));
      if (list !== undefined && before !== due.map(({ address }) => address).join()) publish(list);
      return unasked().length > 0 ? REST : doubtful.length > 0 ? PERIOD : undefined;
    },
  });
  return {
    name: keeper.name,
    run: (signal) => keeper.run(signal),
    set(next) {
      const entries = next.peers.flatMap((peer): [string, Hop][] => {
        const [key, block, reported] = [keyOf(peer), blockOf(peer), peer.address];
        if (block === undefined || reported === undefined) return [];
        const known = hops.get(key);
        if (known?.reported === reported) return [[key, known]];
        const address = known?.address ?? stored.get(key);
        return [[key, { block, reported, address, isConfirmed: false, round: 0 }]];
      });
      [hops, list, stored] = [new Map(entries), next, new Map()];
      // So many would wait too long for their routes.
      if (unasked().length > NEW_PEERS) for (const hop of unasked()) hop.address ??= hop.reported;
      publish(next);
      if (unasked().length > 0) keeper.touch();
    },
  };
}

/**
 * The own address of the neighbour `via`, if it serves the block. Only that node replies for the block's gateway with a TTL of 1.
 * For another address it reports the TTL's end, and Linux sends that from the address of its network, never from an added /32.
 */
async function senderBehind(echo: SendEchoes, block: Prefix, via: Ip): Promise<Ip | undefined> {
  const requests = [1n, 2n].map((host) => ({
    via,
    to: ipFromNumber(4, block.base + host),
    ttl: 1,
  }));
  const [gateway, other] = await echo(requests).catch(() => []);
  return gateway?.isReply === true && other?.isReply === false ? other.from : undefined;
}
