// Joins the node's holdings to the facts that its cluster or Kubernetes reports. Everything that allocates asks here.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Holdings } from "#core/holdings/holdings.ts";
import { type Facts, type Verdict, verdictOn } from "#core/holdings/verdict.ts";

/** `mac` is the VM that asks. */
export type FactSource = (mac?: Mac) => Facts;

export interface Admission {
  /** Ask at each decision, and again before its reply: the process may have stood still in between. */
  readonly onNode: (mac?: Mac) => Verdict;
  readonly onAddress: (ip: Ip) => Verdict;
  /** Allocates only where no address of the node is in doubt. */
  readonly onAll: () => Verdict;
  /** The ledger is recovered before the node has a cluster, so the source of the facts comes later. */
  readonly listenTo: (source: FactSource) => void;
}

const NO_FACTS: Facts = {};

export function createAdmission(holdings: () => Holdings): Admission {
  let facts: FactSource = () => NO_FACTS;
  return {
    onNode: (mac) => verdictOn(facts(mac)),
    onAddress: (ip) => verdictOn(facts(), { ip, holdings: holdings() }),
    onAll: () => verdictOn(facts(), "all"),
    listenTo: (source) => void (facts = source),
  };
}
