// Chooses a free block that no machine serves. A restored store lacks the newer blocks, and a refused machine's were never recorded.

import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import {
  type Admission,
  type Applicant,
  type ClusterView,
  type Refusal,
  admit,
} from "#core/cluster/membership.ts";
import { BrokerError } from "#core/errors.ts";
import { listFirst } from "#core/first-few.ts";
import type { IsServed } from "#core/ports.ts";
import { admissionError } from "./admission-error.ts";

/** Each question waits for the network. */
const MAX_SERVED = 64;

export interface Candidate extends Applicant {
  /** Asked about a subnet that the cluster chooses. */
  readonly isServed?: IsServed | undefined;
}

/** `choose` returns a free block other than `served`. Undefined when none is free. Throws `pool-exhausted` when all are served. */
export async function chooseUnserved(
  choose: (served: readonly Prefix[]) => Prefix | undefined,
  isServed: IsServed | undefined,
): Promise<Prefix | undefined> {
  const served: Prefix[] = [];
  while (served.length < MAX_SERVED) {
    const block = choose(served);
    if (block === undefined) break;
    if ((await isServed?.(block)) !== true) return block;
    served.push(block);
  }
  if (served.length === 0) return undefined;
  throw new BrokerError(
    "pool-exhausted",
    `no unused block was found: other machines serve ${listFirst(served.map(formatPrefix), 4)}, which the store lists as free`,
    {
      hint: "add a range with cocoon-net cluster edit, or run cocoon-net teardown on a machine that has left the cluster. After a restore, start the missing nodes' brokers. A block that you name (adopt --subnet, pool add BLOCK) is not checked, and may duplicate addresses",
    },
  );
}

/** Throws the refusal. A subnet that the node names or holds is not checked. */
export async function admitUnserved(
  candidate: Candidate,
  view: ClusterView,
): Promise<Exclude<Admission, Refusal>> {
  const admission = admit(candidate, view);
  if ("refused" in admission) throw admissionError(admission, candidate);
  if (admission.held || candidate.subnet !== undefined) return admission;
  const { networks = [], isServed } = candidate;
  const subnet = await chooseUnserved((served) => {
    const next = admit({ ...candidate, networks: [...networks, ...served] }, view);
    return "subnet" in next ? next.subnet : undefined;
  }, isServed);
  return { ...admission, subnet: subnet ?? admission.subnet };
}
