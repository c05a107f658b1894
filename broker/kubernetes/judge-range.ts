// What is wrong with a node's range, from the API server's word and from the node's link. Pure.

import type { Mac } from "#core/address/address.ts";
import type { Facts } from "#core/holdings/verdict.ts";
import type { LostSubnet } from "./judge-nodes.ts";

export interface RangeFacts {
  readonly subnet: string;
  /** From the last list of Nodes. */
  readonly lost: LostSubnet | undefined;
  /** The API server answers now. */
  readonly isConnected: boolean;
  /** In this boot, the Node had the range while no other machine used it. */
  readonly wasConfirmed: boolean;
  /** Another machine that has the range's gateway address. */
  readonly holder: Mac | "none" | "unknown";
}

export type RangeFault = NonNullable<Facts["range"]> & { readonly next: string };

const CHECK_API = "check the API server and this node's kube-proxy";

/** Undefined when all is well. */
export function judgeRange(facts: RangeFacts): RangeFault | undefined {
  const { subnet, lost, isConnected, wasConfirmed, holder } = facts;
  if (lost !== undefined)
    return { ...lost, code: lost.isDisputed ? "range-disputed" : "range-lost" };
  if (holder !== "none" && holder !== "unknown") {
    const why = `the machine with the MAC ${holder} also uses ${subnet}`;
    // This node cannot see whether its Node was deleted, and the other machine suggests so.
    if (!isConnected) return { code: "range-reused", why, next: CHECK_API };
    return {
      code: wasConfirmed ? "range-shared" : "range-unconfirmed",
      why,
      next: "if its Node was deleted, switch it off or let it join again; if it belongs to another cluster, set range-check to false (docs/kubernetes.md)",
    };
  }
  if (wasConfirmed) return undefined;
  // The Node may have been deleted while the machine was off.
  if (!isConnected) {
    const why = `the API server has not confirmed that ${subnet} is this node's podCIDR`;
    return { code: "range-unconfirmed", why, next: CHECK_API };
  }
  if (holder === "none") return undefined;
  const why = `the broker has not yet checked that no other machine uses ${subnet}`;
  return { code: "range-unconfirmed", why, next: "wait a few seconds" };
}
