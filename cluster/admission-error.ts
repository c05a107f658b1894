// Why a node cannot register, as an error for the operator.

import { formatPrefix, isSingle } from "#core/address/prefix.ts";
import type { Applicant, Refusal } from "#core/cluster/membership.ts";
import { BrokerError, type ErrorCode } from "#core/errors.ts";
import { Keys } from "./keys.ts";

/** What is left to a machine whose epoch is over. */
export const SET_UP_ANEW =
  "stop this machine's VMs, its containers and the broker, then run cocoon-net teardown, and init or adopt";

/** Registration ends with these when the store works and the answer is no. */
const REFUSALS: ReadonlySet<ErrorCode> = new Set([
  "not-confirmed",
  "address-unavailable",
  "node-given-up",
  "node-replaced",
]);

export const isRefusal = ({ code }: BrokerError): boolean => REFUSALS.has(code);

export const noCluster = (keys: Keys): BrokerError =>
  new BrokerError("no-pool", `there is no cluster at ${keys.shown(keys.root)}`, {
    hint: "create one with cocoon-net cluster init, or correct the prefix in --store",
  });

export function admissionError(
  refused: Refusal,
  { node, subnet, serves = false }: Pick<Applicant, "node" | "subnet" | "serves">,
): BrokerError {
  // A machine that serves has a pool, so it can neither take a node over nor be given a subnet.
  const takeOver = serves ? "" : ` or cocoon-net takeover ${node}`;
  const change = serves ? SET_UP_ANEW : "choose another subnet, or leave it out to be given one";
  switch (refused.refused) {
    case "alive":
      return new BrokerError(
        "not-confirmed",
        `another machine is registered as node ${node}, and its session is alive`,
        {
          hint: "after a power loss, wait: the old session ends within a minute. A new machine needs its own --node-name",
        },
      );
    case "held":
      return new BrokerError(
        "not-confirmed",
        `the name ${node} belongs to another machine, which may only be restarting`,
        {
          hint: `give this machine its own --node-name. If the other one is gone, run cocoon-net node forget ${node}${takeOver}, or wait for the threshold giveUp`,
        },
      );
    case "given-up":
      return new BrokerError(
        "node-given-up",
        `the cluster is reclaiming the subnet of node ${node}`,
        {
          hint: "wait: reclaim is cancelled if nothing was detached yet. Otherwise set the node up again (docs/node-failure.md)",
        },
      );
    case "replaced":
      return new BrokerError(
        "node-replaced",
        `node ${node} was forgotten or replaced by another machine (epoch ${refused.epoch})`,
        { hint: SET_UP_ANEW },
      );
    case "overlap": {
      const { block } = refused;
      const own = subnet === undefined ? "the subnet" : formatPrefix(subnet);
      // Epoch 0 marks a block without a record, which `node forget` cannot name. A single address has only moved to its node.
      const forget = `. If that machine is gone: cocoon-net node forget ${block.node}@${block.epoch}`;
      return new BrokerError(
        "address-unavailable",
        `${own} overlaps ${formatPrefix(block.prefix)} of node ${block.node} (epoch ${block.epoch})`,
        { hint: block.epoch === 0 || isSingle(block.prefix) ? change : change + forget },
      );
    }
    case "full":
      return new BrokerError("pool-exhausted", "no block of the cluster's ranges is free", {
        hint: "add a range with cocoon-net cluster edit; cocoon-net nodes lists the blocks in use",
      });
    default:
      return refused satisfies never;
  }
}
