// Whether a node may be a member of its cluster, and as what. An identity is an epoch, not a name.

import { type Prefix, formatPrefix, isSingle, overlaps } from "#core/address/prefix.ts";
import { type ClusterRanges, chooseSubnet } from "./choose-subnet.ts";

/** What a machine keeps of its membership, beside its leases. */
export interface Identity {
  /** A random name for this machine's state: a copy of its disk has the same. */
  readonly instance: string;
  /** 0 until the node was registered once. */
  readonly epoch: number;
  /** Its epoch under another cluster ID. A cluster that was created again may still have keys with that epoch. */
  readonly formerEpoch?: number;
}

/** What the store has under the node's name. */
export interface KnownNode extends Identity {
  /** Undefined for a node that was forgotten: its epochs go on all the same. */
  readonly subnet: Prefix | undefined;
  /** {@link GIVEN_UP}, or anything else. */
  readonly status?: string;
}

/** The status of a node whose subnet is being taken back: its machine may be a member again only if that is called off. */
export const GIVEN_UP = "Fencing";

/** Somebody who lives under the node's name now. */
export interface LivingNode {
  readonly instance: string;
  readonly bootId: string;
  readonly broker?: string | undefined;
}

export interface Block {
  readonly prefix: Prefix;
  readonly node: string;
  readonly epoch: number;
}

export interface Applicant {
  readonly node: string;
  readonly identity: Identity;
  readonly bootId: string;
  /** The subnet that it serves or is told to serve; without one the cluster chooses. */
  readonly subnet: Prefix | undefined;
  /** It serves that subnet already, but for addresses that have moved away: those are blocks of their own. */
  readonly serves?: boolean | undefined;
  /** It will leave the addresses that live on other nodes out of its pool. */
  readonly sharesSubnet?: boolean | undefined;
  /** A broker with this machine's identity that was challenged and did not answer. Its session does not count. */
  readonly supersedes?: string | undefined;
  /** The networks of its own interfaces. Its subnet is not chosen from them. */
  readonly networks?: readonly Prefix[] | undefined;
  /** Whose subnet it takes over: all that is known of that one's epoch is that it has ended. */
  readonly inherits?: Pick<Block, "node" | "epoch"> | undefined;
}

export interface ClusterView {
  readonly ranges: ClusterRanges;
  readonly blocks: readonly Block[];
  readonly known: KnownNode | undefined;
  readonly living: LivingNode | undefined;
  /** The machine that lived under the name a short while ago. */
  readonly holder?: LivingNode | undefined;
  /** The last machine of this name that was forgotten. It counts even if the node's record is lost. */
  readonly tombstone?: Identity | undefined;
}

export type Refusal =
  /** A machine with a copy of this one's state, or of its name, lives. */
  | { readonly refused: "alive" }
  /** The name's owner may only be restarting. */
  | { readonly refused: "held" }
  /** It was silent for so long that its subnet is being taken back. */
  | { readonly refused: "given-up" }
  /** Another machine took this node's place since, or the node was forgotten. */
  | { readonly refused: "replaced"; readonly epoch: number }
  | { readonly refused: "overlap"; readonly block: Block }
  | { readonly refused: "full" };

export type Admission =
  | {
      readonly epoch: number;
      readonly subnet: Prefix;
      /** Its block stands already. */ readonly held: boolean;
    }
  | Refusal;

/**
 * - The machine that the store knows goes on as it was, unless another one with the same state lives.
 * - A machine that was a member and is not the one known any more was replaced, or is an old copy: it is refused.
 * - One of a later epoch than the store knows goes on in it: the store was put back to an earlier time.
 * - A new machine under a known name follows the one before when that one's session and hold on the name have ended, in an epoch of
 *   its own. The block of the one before stays taken: nobody knows yet whether it still serves.
 */
export function admit(applicant: Applicant, view: ClusterView): Admission {
  const { identity, node, inherits } = applicant;
  const { known, living, tombstone } = view;
  const isKnown = known?.instance === identity.instance;
  const latest = (known ?? tombstone)?.epoch ?? 0;
  if (!isKnown && tombstone?.instance === identity.instance)
    return { refused: "replaced", epoch: latest };
  if (!isKnown && identity.epoch > 0 && identity.epoch <= latest)
    return { refused: "replaced", epoch: latest };
  if (living !== undefined && !isEarlierSelf(living, applicant)) return { refused: "alive" };
  if (!isKnown && isHeld(view, applicant)) return { refused: "held" };
  if (isKnown && known.status === GIVEN_UP) return { refused: "given-up" };
  if (isKnown && known.subnet !== undefined) {
    const { epoch, subnet } = known;
    if (applicant.subnet === undefined || isSame(applicant.subnet, subnet)) {
      // The block's own key may have been lost, and taken by another node since.
      const [block] = rivalsOf(view.blocks, [subnet]).filter((other) => other.node !== node);
      return block === undefined ? { epoch, subnet, held: true } : { refused: "overlap", block };
    }
  }
  const ownEpoch = Math.max(identity.epoch, identity.formerEpoch ?? 0);
  const epoch = isKnown ? latest : Math.max(latest + 1, ownEpoch);
  // What an earlier machine of its name had was free before a later one could get it: the store has forgotten that.
  // Without a record, such a block may also be the one that `cluster import` reserved for this machine.
  const isAhead = (known === undefined ? ownEpoch : identity.epoch) > latest;
  const isOwn = (block: Block): boolean =>
    block.node === node &&
    (block.epoch === epoch || (isAhead && applicant.subnet !== undefined && block.epoch < epoch));
  const others = view.blocks.filter(
    (block) => !isOwn(block) && (block.node !== inherits?.node || block.epoch !== inherits.epoch),
  );
  if (applicant.subnet === undefined) {
    const subnet = chooseSubnet(view.ranges, node, [
      ...others.map(({ prefix }) => prefix),
      ...(applicant.networks ?? []),
    ]);
    return subnet === undefined ? { refused: "full" } : { epoch, subnet, held: false };
  }
  const { subnet, serves = false, sharesSubnet = false } = applicant;
  // Epoch 0 marks a claim without a key, by which the node could not find the address.
  const mayStay = (block: Block): boolean =>
    isSingle(block.prefix) && (serves || (sharesSubnet && block.epoch > 0));
  const block = others.find((other) => overlaps(other.prefix, subnet) && !mayStay(other));
  return block === undefined ? { epoch, subnet, held: false } : { refused: "overlap", block };
}

/** The blocks that overlap those that a node holds. A single address that has moved away is no overlap. */
export const rivalsOf = (blocks: readonly Block[], held: readonly Prefix[]): readonly Block[] =>
  blocks.filter(({ prefix }) => !isSingle(prefix) && held.some((own) => overlaps(own, prefix)));

/**
 * Whether a block that a member holds is recorded under its name in an earlier epoch, as by `cluster import` or in a restored
 * store. The member may record it as its own.
 */
export const isOutdated = (
  block: Block,
  { node, epoch }: Pick<Block, "node" | "epoch">,
  held: readonly Prefix[],
): boolean =>
  block.node === node && block.epoch < epoch && held.some((own) => isSame(own, block.prefix));

/** The session of a process of this machine that ended without a word: in this boot, or with a power loss. */
const isEarlierSelf = (living: LivingNode, { identity, bootId, supersedes }: Applicant): boolean =>
  living.instance === identity.instance &&
  (living.bootId === bootId || (supersedes !== undefined && living.broker === supersedes));

/** A takeover and the owner's own machine with an emptied state folder may have the name. So may a node that a restored store lacks. */
const isHeld = (
  { holder, known }: ClusterView,
  { bootId, inherits, identity }: Applicant,
): boolean =>
  holder !== undefined &&
  holder.instance === known?.instance &&
  holder.bootId !== bootId &&
  inherits === undefined &&
  identity.epoch === 0;

const isSame = (one: Prefix, other: Prefix): boolean => formatPrefix(one) === formatPrefix(other);
