// The policies of a simulated cluster node that has no policy settings. Its leases alone hold the VMs' policies.

import type { MovePolicies } from "#broker/moves/move-policy.ts";
import { USUAL_POLICIES } from "#cluster/node-policies.ts";

export const usualPolicies: MovePolicies = {
  ofNode: () => USUAL_POLICIES,
  ownOf: ({ policy }) => policy,
  kept: async () => undefined,
  activate: async () => undefined,
};
