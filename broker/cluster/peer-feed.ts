// Task: records this node's address in the store, and turns the other nodes' blocks and addresses into the list of peers.

import { type Prefix, containsIp, formatPrefix, overlaps } from "#core/address/prefix.ts";
import type { HostRouting, Peer, PeerList } from "#core/cluster/peer-routes.ts";
import { BrokerError } from "#core/errors.ts";
import { HOUR } from "#core/time.ts";
import { createKeeper } from "#broker/keeper.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { type Keys, parseBlock } from "#cluster/keys.ts";
import { MAX_NETWORKS, readPeer, writePeer } from "#cluster/peers.ts";
import { readAll } from "#cluster/read-all.ts";
import { type ClusterConfig, readBlock, readClusterConfig, readDispute } from "#cluster/records.ts";
import { MAX_BLOCKS, type Member } from "#cluster/registration.ts";
import { settle } from "#cluster/settle.ts";
import { MAX_PAGE } from "#cluster/store.ts";
import type { Feed } from "./feed.ts";
import { valueIn } from "./own-keys.ts";

export interface PeerFeedOptions {
  readonly node: string;
  /** The interface whose address the other nodes route through. */
  readonly nic: string;
  readonly addresses: () => Promise<HostRouting["addresses"]>;
  readonly set: (list: PeerList | undefined) => void;
}

interface Connection {
  readonly central: CentralStore;
  readonly member: () => Member | undefined;
  /** {@link Feed.prefixes} may have changed. */
  readonly resubscribe: () => void;
}

export function createPeerFeed(connection: Connection, options: PeerFeedOptions): Feed {
  const { store, keys } = connection.central;
  const followed = [keys.blocks(), keys.peers(), keys.allDisputes, keys.recovery];
  const changed = new Set<string>();
  /** The followed keys with their values; undefined where they must be read again. */
  let entries: Map<string, string> | undefined;
  let config: ClusterConfig | undefined;
  let isStale = true;

  async function read(): Promise<void> {
    const names = [...changed];
    changed.clear();
    if (isStale || names.length > MAX_PAGE) {
      [isStale, entries] = [false, undefined];
      config = valueIn((await store.get([keys.config]))[0], readClusterConfig);
      connection.resubscribe();
      if (config?.routes !== true) return;
      const all = new Map<string, string>();
      // The marker first: blocks that are read after it has gone are complete.
      for (const prefix of followed.toReversed())
        for (const { key, value } of (await readAll(store, prefix, MAX_BLOCKS)).entries)
          all.set(key, value);
      // A store that was emptied meanwhile gave half a list.
      const [again] = await store.get([keys.config]);
      if (valueIn(again, readClusterConfig)?.id === config.id) entries = all;
    } else if (names.length > 0 && entries !== undefined) {
      const [now, ...found] = await store.get([keys.config, ...names.slice(0, MAX_PAGE - 1)]);
      if (names.length === MAX_PAGE || valueIn(now, readClusterConfig)?.id !== config?.id) {
        isStale = true;
        return read();
      }
      for (const [index, key] of names.entries()) {
        const value = found[index]?.value;
        if (value === undefined) entries.delete(key);
        else entries.set(key, value);
      }
    }
  }

  async function record({ parents }: ClusterConfig, member: Member): Promise<void> {
    const addresses = await options.addresses();
    const ofNic = addresses.filter(({ nic }) => nic === options.nic).map(({ ip }) => ip);
    const outside = ofNic.find((ip) => !parents.some((range) => containsIp(range, ip)));
    const networks = addresses
      .map(({ network }) => network)
      .filter((network) => parents.some((range) => overlaps(range, network)));
    const key = keys.peers(options.node);
    const before = entries === undefined ? (await store.get([key]))[0]?.value : entries.get(key);
    const value = writePeer({
      epoch: member.epoch,
      address: outside ?? ofNic[0],
      networks: networks.slice(0, MAX_NETWORKS),
    });
    if (value === before) return;
    const { made } = await settle(store, [member.fence], [{ key, value }]);
    if (!made) throw new BrokerError("stale-call", "the node's session changed");
    entries?.set(key, value);
  }

  const keeper = createKeeper({
    name: "peers",
    // The first subscription asks for the first look.
    first: HOUR,
    // The control loop reports a failing store, and the keeper tries again.
    trouble: () => undefined,
    async look() {
      await read().catch((thrown: unknown) => {
        isStale = true;
        throw thrown;
      });
      // Routes stay as they are while the store is empty, and while running nodes restore their blocks to a new cluster.
      if (config === undefined) return;
      if (!config.routes) options.set(undefined);
      else if (entries?.has(keys.recovery) === false)
        options.set({
          ranges: config.parents,
          reserved: config.reserved,
          peers: peersIn(entries, keys, options.node, connection.member()?.epoch),
        });
      const member = connection.member();
      if (member !== undefined) await record(config, member);
    },
  });
  const reload = (): void => {
    isStale = true;
    keeper.touch();
  };
  return {
    ...keeper,
    reload,
    prefixes: () => (config?.routes === true ? followed : []),
    changed(key) {
      if (key === keys.config) return reload();
      if (!followed.some((prefix) => key.startsWith(prefix))) return;
      changed.add(key);
      keeper.touch();
    },
  };
}

/** A node that disputes a block is listed with it too, so that the block is not routed. */
function peersIn(
  entries: ReadonlyMap<string, string>,
  keys: Keys,
  own: string,
  ownEpoch: number | undefined,
): readonly Peer[] {
  const peers = new Map<string, Peer & { readonly blocks: Prefix[] }>();
  const recorded = new Set<string>();
  const disputing: Peer[] = [];
  for (const [key, text] of entries) {
    if (key.startsWith(keys.allDisputes)) {
      const read = readDispute(text);
      if ("value" in read && read.value.node !== own)
        disputing.push({ node: read.value.node, address: undefined, blocks: read.value.blocks });
    }
    if (!key.startsWith(keys.blocks())) continue;
    const [block, read] = [parseBlock(key.slice(keys.blocks().length)), readBlock(text)];
    if (block === undefined || "fault" in read) continue;
    const { node, epoch } = read.value;
    if (node === own && epoch === (ownEpoch ?? epoch)) continue;
    const name = `${node}@${epoch}`;
    const where = readPeer(entries.get(keys.peers(node)) ?? "{}");
    const address = where?.epoch === epoch ? where.address : undefined;
    const peer = peers.get(name) ?? { node, address, blocks: [] };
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
