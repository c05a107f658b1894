// Records this node's address in the store, and turns the other nodes' blocks and addresses into the list of peers.

import { isDeepStrictEqual } from "node:util";
import {
  type Prefix,
  containsIp,
  containsPrefix,
  formatPrefix,
  overlaps,
} from "#core/address/prefix.ts";
import { twinBits, twinPrefix } from "#core/address/twin.ts";
import type { HostRouting, Peer, PeerList } from "#core/cluster/peer-routes.ts";
import { uniqueSources } from "#core/cluster/peer-sources.ts";
import type { RecordedBlock } from "#core/moves/restore.ts";
import type { Keeper } from "#broker/keeper.ts";
import { clusterPrefixOf } from "#cluster/ipv6-prefix.ts";
import { type Keys, parseBlock } from "#cluster/keys.ts";
import { MAX_NETWORKS, MAX_SOURCES, readPeer, writePeer } from "#cluster/peers.ts";
import { type ClusterConfig, readBlock, readDispute } from "#cluster/records.ts";
import type { Entry } from "#cluster/store.ts";
import type { StoreLink } from "./store-link.ts";

export interface PeerFeedOptions {
  readonly node: string;
  /** The interface whose address the other nodes route through. */
  readonly nic: string;
  readonly addresses: () => Promise<HostRouting["addresses"]>;
  readonly sources?: () => readonly Prefix[];
  readonly set: (list: PeerList | undefined) => void;
  readonly ipv6?: {
    readonly nextHops: () => Promise<Pick<Peer, "linkLocal" | "ipv6Address">>;
    /** Receives the cluster's settings, for their prefix. */
    readonly take: (config: ClusterConfig) => void;
  };
}

/** Touch the result when an address of the host has changed. */
export function feedPeers(
  storeLink: StoreLink,
  ownEpoch: () => number | undefined,
  options: PeerFeedOptions,
  noteBlocks?: (cluster: string, blocks: readonly RecordedBlock[]) => void,
): Pick<Keeper, "touch"> {
  let parents: ClusterConfig["parents"] | undefined;
  let prefix: Prefix | undefined;
  /** The node's own key, where it is followed. */
  let followed: string | undefined;

  const publisher = storeLink.publish({
    name: "peers",
    async keys({ central, member }) {
      const ranges = parents;
      if (ranges === undefined) return [];
      const addresses = await options.addresses();
      const ofNic = addresses.filter(({ nic }) => nic === options.nic).map(({ ip }) => ip);
      const outside = ofNic.find((ip) => !ranges.some((range) => containsIp(range, ip)));
      const networks = addresses
        .map(({ network }) => network)
        .filter((network) => ranges.some((range) => overlaps(range, network)));
      const value = writePeer({
        epoch: member.epoch,
        address: outside ?? ofNic[0],
        networks: networks.slice(0, MAX_NETWORKS),
        sources: options.sources?.().slice(0, MAX_SOURCES) ?? [],
        ...(prefix && (await options.ipv6?.nextHops())),
      });
      return [{ key: central.keys.peers(options.node), value }];
    },
    // Every node reads each write of this key, so a restart must not cause one.
    isStored: async ([own], { store }) =>
      own === undefined ||
      own.value === followed ||
      own.value === (await store.get([own.key]))[0]?.value,
  });

  storeLink.follow({
    // The marker first: blocks that are read after it has gone are complete.
    prefixes: (keys, config) =>
      config?.routes === true ? [keys.recovery, keys.allDisputes, keys.peers(), keys.blocks()] : [],
    parse: (entry) => entry,
    take(entries, keys, config) {
      const before = [parents, followed, prefix];
      [parents, followed] = [config?.parents, entries.get(keys.peers(options.node))?.value];
      prefix = config && clusterPrefixOf(config);
      if (config !== undefined) options.ipv6?.take(config);
      // The publisher reads all of the host's links, and the routes of a move would wait for that.
      const isSame = isDeepStrictEqual(before, [parents, followed, prefix]);
      if (followed === undefined || !isSame) publisher.touch();
      // Routes stay as they are while the store is empty, and while running nodes restore their blocks to a new cluster.
      if (config === undefined || entries.has(keys.recovery)) return;
      if (!config.routes) return options.set(undefined);
      const blocks = blocksIn(entries, keys);
      noteBlocks?.(config.id, blocks);
      const peers = peersIn(entries, blocks, keys, options.node, ownEpoch());
      const list = withSources(
        { ranges: config.parents, reserved: config.reserved, peers },
        options.node,
        (node) => entries.get(keys.peers(node))?.value,
      );
      options.set(prefix === undefined ? list : withTwins(prefix, list));
    },
  });
  return publisher;
}

/** `recordOf` gives the text of a node's key. Most have no source prefixes, and are not parsed again. */
function withSources(
  list: PeerList,
  own: string,
  recordOf: (node: string) => string | undefined,
): PeerList {
  const listed = [...new Set([own, ...list.peers.map(({ node }) => node)])].flatMap((node) => {
    const text = recordOf(node);
    const { sources = [] } = (text?.includes('"sources"') && readPeer(text)) || {};
    return sources.map((prefix) => ({ node, prefix }));
  });
  if (listed.length === 0) return list;
  const sources = uniqueSources(listed, list.ranges);
  // An earlier machine of a node's name has no address.
  const peers = list.peers.map((peer) => ({
    ...peer,
    sources: peer.address && sources.get(peer.node),
  }));
  return { ...list, peers, sources: sources.get(own) };
}

function withTwins(prefix: Prefix, { ranges, reserved = [], peers, sources }: PeerList): PeerList {
  const both = (ipv4: readonly Prefix[]): readonly Prefix[] => [
    ...ipv4,
    ...ipv4.map((range) => twinPrefix(prefix, range)),
  ];
  const inRanges = (part: Prefix): boolean => ranges.some((range) => containsPrefix(range, part));
  // Outside the ranges, a twin could be another block's.
  const inside = (ipv4: readonly Prefix[]): readonly Prefix[] => [
    ...both(ipv4.filter(inRanges)),
    ...ipv4.filter((part) => !inRanges(part)),
  ];
  // Behind a prefix longer than /96, a source prefix has no twin.
  const sourcePart = (ipv4: readonly Prefix[] | undefined) =>
    ipv4 && { sources: twinBits(prefix) === 32 ? both(ipv4) : ipv4 };
  return {
    ...sourcePart(sources),
    ranges: both(ranges),
    reserved: inside(reserved),
    peers: peers.map((peer) => ({
      ...peer,
      blocks: inside(peer.blocks),
      ...sourcePart(peer.sources),
    })),
  };
}

function blocksIn(entries: ReadonlyMap<string, Entry>, keys: Keys): readonly RecordedBlock[] {
  return [...entries.values()].flatMap(({ key, value, revision }) => {
    if (!key.startsWith(keys.blocks())) return [];
    const [prefix, read] = [parseBlock(key.slice(keys.blocks().length)), readBlock(value)];
    if (prefix === undefined || "fault" in read) return [];
    const { node, epoch, leaving } = read.value;
    return { node, epoch, prefix, revision, leaving };
  });
}

/** A node that disputes a block is listed with it too, so that the block is not routed. */
function peersIn(
  entries: ReadonlyMap<string, Entry>,
  all: readonly RecordedBlock[],
  keys: Keys,
  own: string,
  ownEpoch: number | undefined,
): readonly Peer[] {
  const peers = new Map<string, Peer & { readonly blocks: Prefix[] }>();
  const recorded = new Set<string>();
  const disputing: Peer[] = [];
  for (const [key, { value: text }] of entries) {
    if (key.startsWith(keys.allDisputes) && !key.startsWith(keys.unregistered())) {
      const read = readDispute(text);
      if ("value" in read && read.value.node !== own)
        disputing.push({ node: read.value.node, address: undefined, blocks: read.value.blocks });
    }
  }
  for (const { node, epoch, prefix: block } of all) {
    if (node === own && epoch === (ownEpoch ?? epoch)) continue;
    const name = `${node}@${epoch}`;
    const where = readPeer(entries.get(keys.peers(node))?.value ?? "{}");
    const { address, linkLocal, ipv6Address } = where?.epoch === epoch ? where : {};
    const hops = (linkLocal ?? ipv6Address) && { linkLocal, ipv6Address };
    const peer = peers.get(name) ?? { node, address, ...hops, blocks: [] };
    peers.set(name, peer);
    peer.blocks.push(block);
    recorded.add(`${node} ${formatPrefix(block)}`);
  }
  const rivals = disputing.map(({ node, address, blocks }) => ({
    node,
    address,
    blocks: blocks.filter((block) => !recorded.has(`${node} ${formatPrefix(block)}`)),
  }));
  return [...peers.values(), ...rivals.filter(({ blocks }) => blocks.length > 0)].toSorted(
    (one, other) => Number(one.node > other.node) - Number(one.node < other.node),
  );
}
