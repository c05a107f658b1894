// What a cluster or Kubernetes has to say before the node gives out an address.

import type { Elsewhere } from "#core/ports.ts";
import type { Mac } from "#core/address/address.ts";
import type { Verdict } from "#core/holdings/verdict.ts";

export interface Gate {
  /** `mac` is the VM that asks. */
  readonly verdict: (mac?: Mac) => Verdict;
  readonly elsewhere?: Elsewhere | undefined;
}
