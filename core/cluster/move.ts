// Whether an address may go to another node, and what is next on its way there. Pure: what is known goes in, one answer comes out.

import { capabilitiesOf, isCloud } from "#core/platforms.ts";

/**
 * The node that has it lets go of it; it leaves that machine in the cloud and comes to the other; the other node is asked to take it;
 * it is that node's, which takes it up. So nobody serves an address that may still be sent elsewhere.
 */
export const MOVE_STEPS = ["releasing", "moving", "accepting", "arriving"] as const;
export type MoveStep = (typeof MOVE_STEPS)[number];

/**
 * What a broker says in its session that it can do; earlier releases say nothing. `routed-moves`: it has no cloud and routes single
 * addresses to other nodes. `checked-moves`: it checks why an address is fetched before it lets go. `vm-records`: it takes
 * a VM's record and reservation with its address. `no-follow`: it fetches no address for a MAC. `lost-blocks`: it reports the
 * blocks that a restored store has lost. `answers`: it compares the store with its memory when it is asked to.
 * `policies`: it enforces the VMs' network policies.
 */
export type Feature =
  | "routed-moves"
  | "checked-moves"
  | "vm-records"
  | "no-follow"
  | "lost-blocks"
  | "answers"
  | "policies";

/** A machine under its name. */
export interface Member {
  readonly node: string;
  readonly epoch: number;
}

/** A node as far as a move asks. */
export interface MoveParty extends Member {
  /** The cloud of its machine; undefined where none can be asked. */
  readonly platform: string | undefined;
  /** Somebody hears of it. */
  readonly isAlive: boolean;
  /** Why it gives nothing new away; empty while it does. */
  readonly closed: string;
  /** It was given up, has stopped serving, and its cloud said that its machine is off. */
  readonly isOver: boolean;
  /** It has no cloud, and takes part in the routes between nodes. Known only while it lives. */
  readonly isRouted?: boolean;
}

export interface MoveView {
  /** In whose block the address lies. */
  readonly from: MoveParty | undefined;
  /** Where it is to go. */
  readonly to: MoveParty | undefined;
  /** A move that somebody began: where from, and where to. */
  readonly underWay:
    | { readonly step: MoveStep; readonly from: Member; readonly to: MoveParty }
    | undefined;
}

/** `turn`: a move that is under way gets another aim. */
export type MovePlan =
  | { readonly plan: "begin" | "go-on" | "turn" }
  | { readonly refused: MoveRefusal };
export type MoveRefusal =
  /** It lies in no node's block. */
  | "nobody"
  /** No node has the name that was given. */
  | "unknown"
  /** The platform routes addresses by whole subnets, or nobody can change what it routes. */
  | "unsupported"
  /** A node without a cloud does not route single addresses. */
  | "unrouted"
  /** Nobody hears of the node that has it, which may serve it still. */
  | "source-silent"
  | "target-silent"
  | "target-closed"
  /** It is on its way to another node, which lives. */
  | "under-way";

export function planMove({ from, to, underWay }: MoveView): MovePlan {
  if (to === undefined) return { refused: "unknown" };
  if (underWay !== undefined && isSame(underWay.to, to))
    return to.isAlive ? { plan: "go-on" } : { refused: "target-silent" };
  if (underWay === undefined && from === undefined) return { refused: "nobody" };
  const parties = from === undefined ? [to] : [from, to];
  if (parties.some(({ platform }) => isCloud(platform))) {
    if (parties.some(({ platform }) => !capabilitiesOf(platform).movesAddresses))
      return { refused: "unsupported" };
  } else if (parties.some(({ isAlive, isRouted }) => isAlive && isRouted !== true))
    return { refused: "unrouted" };
  if (!to.isAlive) return { refused: "target-silent" };
  if (underWay !== undefined) {
    const { step, from: home, to: aim } = underWay;
    // Home again is a way out until the new node may serve it. An address on its way home may go anywhere: nobody was to have it.
    const isHomeward = isSame(home, to) || isSame(home, aim);
    const isFree = step === "arriving" ? aim.isOver : isHomeward || !aim.isAlive;
    if (isFree) return { plan: "turn" };
    return { refused: aim.isAlive ? "under-way" : "source-silent" };
  }
  if (to.closed !== "") return { refused: "target-closed" };
  return from?.isAlive === true || from?.isOver === true
    ? { plan: "begin" }
    : { refused: "source-silent" };
}

export const isSame = (one: Member, other: Member): boolean =>
  one.node === other.node && one.epoch === other.epoch;

/** What of the way is left for whoever makes the move; the nodes do the rest. */
export type MoveAction = "wait" | "release" | "take" | "give" | "accept";

/** `isHeldElsewhere`, `isGiven`: whether any machine but the new node's has it in the cloud, and whether that one has. */
export function nextMoveAction(
  step: MoveStep,
  seen: {
    readonly isSourceOver: boolean;
    readonly isHeldElsewhere: boolean;
    readonly isGiven: boolean;
    /** What a dead node's machine gets now, nobody would take away again. */
    readonly isTargetAlive: boolean;
  },
): MoveAction {
  switch (step) {
    case "releasing":
      return seen.isSourceOver ? "release" : "wait";
    case "moving":
      if (seen.isHeldElsewhere) return "take";
      if (seen.isGiven) return "accept";
      return seen.isTargetAlive ? "give" : "wait";
    case "accepting":
    case "arriving":
      return "wait";
    default:
      return step satisfies never;
  }
}
