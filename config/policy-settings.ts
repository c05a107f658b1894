// The settings of the VMs' network policies.

import * as z from "zod/mini";
import { BrokerError } from "#core/errors.ts";
import {
  OPEN,
  type PolicyDefinitions,
  type PolicySettings,
  parsePolicies,
  policyNames,
} from "#core/policy/policy.ts";
import { fileOnly, setting } from "./value-kinds.ts";

const definitions = z.pipe(
  z.unknown(),
  z.transform((value, { issues }): PolicyDefinitions => {
    const parsed = parsePolicies(value);
    if (typeof parsed !== "string") return parsed;
    issues.push({ code: "custom", message: parsed, input: value });
    return {};
  }),
);

export const policySettings = {
  vmPolicy: setting("text", "vm-policy", z._default(z.string(), OPEN), {
    placeholder: "name",
    meaning:
      "The network policy of VMs without one of their own: open, closed, public or a name from policies (docs/policies.md). Needs nft.",
    usedBy: ["daemon"],
  }),
  policies: fileOnly(
    "map",
    "policies",
    z._default(definitions, {}),
    'Network policies by name, each with the lists out and in (docs/policies.md). The variable takes JSON, such as {"build": {"out": ["dns"]}}.',
    "none",
  ),
};

/** Throws if the default names no policy. `place` says where it was given. */
export function checkDefaultPolicy({ vmPolicy, policies }: PolicySettings, place: string): void {
  const names = policyNames(policies);
  if (!names.includes(vmPolicy))
    throw new BrokerError(
      "invalid-config",
      `${place}: no policy is named ${JSON.stringify(vmPolicy)}`,
      {
        hint: `define it under policies, or choose one of ${names.join(", ")}`,
      },
    );
}
