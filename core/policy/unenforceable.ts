// The refusal of a request that would leave a VM with a policy that the node cannot enforce.

import { BrokerError } from "#core/errors.ts";
import { shellWord } from "#core/shell-word.ts";

export const unenforceable = (name: string, why: string): BrokerError =>
  new BrokerError(
    "unsupported",
    `the VM ${JSON.stringify(name)} cannot have a policy of its own: ${why}`,
    {
      details: "A policy covers only the addresses that are leased to a VM. Nothing was changed.",
      hint: `such a VM needs the node's default, vm-policy: cocoon-net vm set ${shellWord(name)} --policy ''`,
    },
  );
