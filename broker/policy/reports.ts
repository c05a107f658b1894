// Reports each policy that is not enforced as it was written.

import type { Ip } from "#core/address/address.ts";
import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import { toBrokerError } from "#core/errors.ts";
import { firstFew } from "#core/first-few.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { vmNameOf } from "#core/ledger/vm.ts";
import { policyObstacle } from "#core/decide/policy-obstacle.ts";
import { OPEN, restricts } from "#core/policy/policy.ts";
import { problemOf } from "#core/problems/table.ts";
import type { ProblemReport } from "#broker/telemetry/health.ts";
import { outdatedEntries } from "./outdated-entries.ts";
import type { PolicyRules } from "./rule-parts.ts";

/** Of each kind of report, and of the names in one. */
const SHOWN = 5;

export interface PolicyState {
  readonly ledger: Ledger;
  readonly rules: PolicyRules;
  readonly routers: readonly Ip[];
  readonly checksMacs: boolean;
  readonly oldPrefixes: readonly Prefix[];
  /** Why the last write failed. */
  readonly failure: Error | undefined;
  readonly bridgeFailure: Error | undefined;
  readonly resolverFailures: ReadonlyMap<string, Error>;
  /** The addresses that have waited too long for Cocoon's name. */
  readonly unnamed: readonly Ip[];
}

export function policyReports(state: PolicyState): readonly ProblemReport[] {
  const { ledger, rules, routers, failure, bridgeFailure } = state;
  const records = [...ledger.vms.all()].filter(({ policy }) => restricts(policy));
  const own = new Map(records.map(({ name, policy = "" }) => [name, policy]));
  for (const lease of ledger.leases())
    if (lease.state === "leased" && restricts(lease.policy)) {
      const name = vmNameOf(lease) ?? lease.mac ?? lease.ip;
      if (!own.has(name)) own.set(name, lease.policy);
    }
  const vanished = [...own].filter(([, policy]) => !rules.policies.has(policy));
  const obstacles = records.flatMap((vm) => {
    const why = policyObstacle(ledger, vm, routers);
    return why === undefined
      ? []
      : { ...problemOf("policies/obstacle", { name: vm.name, why }), name: vm.name };
  });
  const isAnyRestricted = own.size > 0 || rules.defaultPolicy !== OPEN;
  const routed = rules.behindRouters.map(formatPrefix);
  return [
    failure && problemOf("policies/failed", { why: failure.message }),
    bridgeFailure &&
      isAnyRestricted &&
      problemOf("policies/bridged", { why: bridgeFailure.message }),
    own.size > 0 && !state.checksMacs && problemOf("policies/unchecked"),
    ...[...Map.groupBy(vanished, ([, policy]) => policy)].slice(0, SHOWN).map(([policy, vms]) =>
      problemOf("policies/vanished", {
        policy,
        vms: firstFew(
          vms.map(([name]) => name),
          SHOWN,
        ),
      }),
    ),
    ...[...state.resolverFailures].slice(0, SHOWN).map(([policy, error]) => {
      const { message: why, hint } = toBrokerError(error);
      return problemOf("policies/resolver", { policy, why, hint });
    }),
    ...obstacles.slice(0, SHOWN),
    isAnyRestricted && routed.length > 0 && problemOf("policies/router", { routed }),
    ...oldPrefixReports(state).slice(0, SHOWN),
    ...state.unnamed
      .slice(0, SHOWN)
      .map((ip) => ({ ...problemOf("policies/unnamed", { ip }), ip })),
  ].filter((report) => typeof report === "object");
}

/** Without a prefix, guests have no IPv6 traffic that a policy could refuse. */
function oldPrefixReports({ rules, oldPrefixes }: PolicyState): readonly ProblemReport[] {
  const { policies, ipv6Prefix } = rules;
  if (ipv6Prefix === undefined || oldPrefixes.length === 0) return [];
  return [...policies].flatMap(([policy, lists]) => {
    const entries = firstFew(outdatedEntries(lists, oldPrefixes, ipv6Prefix), SHOWN);
    return entries.length === 0
      ? []
      : problemOf("policies/old-prefix", { policy, prefix: formatPrefix(ipv6Prefix), entries });
  });
}
