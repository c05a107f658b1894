// Whether the node may allocate an address, only renew its lease, or neither. The cluster and Kubernetes report facts, and this decides.

import type { Ip } from "#core/address/address.ts";
import { type Prefix, containsIp } from "#core/address/prefix.ts";
import { type Holdings, isBeingRemoved } from "./holdings.ts";

interface Row {
  readonly answer: "allocate" | "renew" | "refuse";
  /** `/readyz` fails while this reason comes first. */
  readonly isUnready?: true;
  /** An ADD still gets the addresses that its interface holds. */
  readonly repeatsAdd?: true;
}

const REASONS = {
  // Of some addresses.
  withheld: { answer: "renew" },
  draining: { answer: "renew" },
  // In a draining block, and on another node.
  "draining-away": { answer: "renew" },
  // Of a member of a cluster.
  "given-up": { answer: "renew" },
  replaced: { answer: "renew" },
  conflict: { answer: "renew" },
  clone: { answer: "renew", isUnready: true },
  // After a power loss, Cocoon's VMs ask for their addresses while the old session still lives.
  "old-session": { answer: "renew", isUnready: true, repeatsAdd: true },
  restored: { answer: "renew", isUnready: true },
  drained: { answer: "renew" },
  fenced: { answer: "renew" },
  // Of a Kubernetes node's range.
  "range-lost": { answer: "refuse", isUnready: true },
  "range-reused": { answer: "refuse", isUnready: true },
  "range-disputed": { answer: "renew", isUnready: true },
  "range-unconfirmed": { answer: "renew", isUnready: true },
  // The other machine may belong to another cluster, which must not stop a working node.
  "range-shared": { answer: "allocate" },
  // Of one VM.
  arriving: { answer: "renew" },
} as const satisfies Record<string, Row>;

type ReasonCode = keyof typeof REASONS;

export interface Reason<Code extends ReasonCode = ReasonCode> {
  readonly code: Code;
  readonly why: string;
}

export interface Facts {
  /** The node's subnet is another node's, or is about to be. */
  readonly lost?: Reason<"given-up" | "replaced"> | undefined;
  /** A clone or another node holds all that this node has, or may. */
  readonly conflict?: Reason<"conflict" | "clone" | "old-session"> | undefined;
  /** Blocks that another node claims, and addresses that may have left while the node was off. */
  readonly withheld?: readonly Prefix[];
  readonly isRestored?: boolean;
  readonly isDrained?: boolean;
  /** The seconds without the store after which the node promised to stop, once they have passed. */
  readonly fencedAfter?: number | undefined;
  readonly range?: Reason<Extract<ReasonCode, `range-${string}`>> | undefined;
  /** The address of the VM that asks is moving to this node. */
  readonly isArriving?: boolean;
}

export type Verdict =
  | (Row & Reason & { readonly answer: "renew" | "refuse" })
  | (Partial<Record<"code" | "why" | "isUnready", never>> & { readonly answer: "allocate" });

/** One address, or whether the node may allocate `any` or `all` of its addresses. */
type Subject = { readonly ip: Ip; readonly holdings: Holdings } | "any" | "all";

export const ALLOCATE: Verdict = { answer: "allocate" };

const WITHHELD: Reason = { code: "withheld", why: "a block overlaps another node's" };
const DRAINING: Reason = { code: "draining", why: "its block is being removed" };
const RESTORED: Reason = {
  code: "restored",
  why: "its state may be an old copy, and the store has not yet confirmed that its addresses are still its own",
};
const DRAINED: Reason = { code: "drained", why: "the node is being drained" };
const ARRIVING: Reason = { code: "arriving", why: "its address is on its way here" };

export function verdictOn(facts: Facts, subject: Subject = "any"): Verdict {
  const ofNode = nodeReason(facts);
  const isRefused = ofNode !== undefined && REASONS[ofNode.code].answer === "refuse";
  const ofAddress = isRefused || subject === "any" ? undefined : addressReason(facts, subject);
  const reason = ofAddress ?? ofNode;
  return reason === undefined ? ALLOCATE : verdictFor(reason);
}

function verdictFor(reason: Reason): Verdict {
  const row: Row = REASONS[reason.code];
  return row.answer === "allocate" ? ALLOCATE : { ...row, ...reason, answer: row.answer };
}

function addressReason(
  { withheld = [] }: Facts,
  subject: Exclude<Subject, "any">,
): Reason | undefined {
  if (subject === "all") return withheld.length > 0 ? WITHHELD : undefined;
  const { ip, holdings } = subject;
  if (withheld.some((block) => containsIp(block, ip))) return WITHHELD;
  if (!holdings.further.some((block) => isBeingRemoved(block) && containsIp(block.subnet, ip)))
    return undefined;
  return holdings.away.includes(ip) ? { ...DRAINING, code: "draining-away" } : DRAINING;
}

/** The first reason wins. */
function nodeReason(facts: Facts): Reason | undefined {
  const { lost, conflict, fencedAfter } = facts;
  if (lost !== undefined) return lost;
  if (conflict !== undefined) return conflict;
  if (facts.isRestored === true) return RESTORED;
  if (facts.isDrained === true) return DRAINED;
  if (fencedAfter !== undefined) {
    const why = `the cluster has had no heartbeat from this node for ${fencedAfter} s and may reassign its subnet`;
    return { code: "fenced", why };
  }
  return facts.isArriving === true ? ARRIVING : facts.range;
}
