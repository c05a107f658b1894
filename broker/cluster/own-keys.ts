// What the store says about this node, and how that differs from what the node holds.

import { type Prefix, containsPrefix, formatPrefix } from "#core/address/prefix.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { Keys } from "#cluster/keys.ts";
import {
  type BlockRecord,
  type ClusterConfig,
  type NodeRecord,
  type SessionRecord,
  readBlock,
  readClusterConfig,
  readDrain,
  readNode,
  readSession,
  valueIn,
} from "#cluster/records.ts";
import type { Member } from "#cluster/registration.ts";
import type { Entry, Revision } from "#cluster/store.ts";

/** What the node holds, according to its pool.json. */
export interface Holdings {
  readonly node: string;
  readonly subnet: Prefix;
  /** Further blocks, and single addresses that moved here. */
  readonly further: readonly Prefix[];
}

/** A key that is missing or cannot be read is undefined. */
export interface OwnKeys {
  readonly hasCluster: boolean;
  readonly config: ClusterConfig | undefined;
  readonly entry: Entry | undefined;
  readonly record: NodeRecord | undefined;
  /** By the flag in its record, or by the operator's key. */
  readonly isDrained: boolean;
  readonly session: (SessionRecord & { readonly revision: Revision }) | undefined;
  readonly subnet: string | undefined;
  /** The subnet first, then the further blocks. */
  readonly blocks: readonly { readonly prefix: Prefix; readonly owner: BlockRecord | undefined }[];
}

export const ownKeyNames = (keys: Keys, { node, subnet, further }: Holdings): readonly string[] => [
  keys.config,
  keys.nodes(node),
  keys.sessions(node),
  keys.subnets(node),
  keys.drain(node),
  ...[subnet, ...further].map((prefix) => keys.block(prefix)),
];

export async function readOwnKeys({ store, keys }: CentralStore, held: Holdings): Promise<OwnKeys> {
  const [config, entry, session, subnet, drain, ...blocks] = await store.get(
    ownKeyNames(keys, held),
  );
  const record = valueIn(entry, readNode);
  const living = valueIn(session, readSession);
  return {
    hasCluster: config !== undefined,
    config: valueIn(config, readClusterConfig),
    entry,
    record,
    isDrained:
      record !== undefined &&
      (record.drain || valueIn(drain, readDrain)?.instance === record.instance),
    session: session && living && { ...living, revision: session.revision },
    subnet: subnet?.value,
    blocks: [held.subnet, ...held.further].map((prefix, index) => ({
      prefix,
      owner: valueIn(blocks[index], readBlock),
    })),
  };
}

/** The blocks that the store does not record for this member. */
export const unrecordedBlocks = (
  { blocks }: OwnKeys,
  node: string,
  epoch: number,
): readonly Prefix[] =>
  blocks.flatMap(({ prefix, owner }) =>
    owner?.node === node && owner.epoch === epoch ? [] : prefix,
  );

/** Whether the cluster and the four keys of a registration are as this member wrote them. */
export function isRegistered(
  own: OwnKeys,
  node: string,
  { cluster, epoch, subnet, fence }: Member,
): boolean {
  const { hasCluster, config, record, session } = own;
  return (
    hasCluster &&
    (config === undefined || config.id === cluster) &&
    session?.revision === fence.is &&
    record?.instance === session.instance &&
    record.epoch === epoch &&
    own.subnet === formatPrefix(subnet) &&
    !unrecordedBlocks(own, node, epoch).some((prefix) => containsPrefix(prefix, subnet))
  );
}
