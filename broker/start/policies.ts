// Wires the VMs' network policies. Their controller starts with the first policy, so a node without one has no rule and no work.

import { parseIp } from "#core/address/address.ts";
import type { Prefix } from "#core/address/prefix.ts";
import { decideKeepPolicies, decideMarkPolicies } from "#core/decide/keep-policy.ts";
import { listFirst } from "#core/first-few.ts";
import type { Lease } from "#core/ledger/lease.ts";
import type { Change } from "#core/ledger/record.ts";
import { isPodLease } from "#core/policy/assign.ts";
import { CLOSED, OPEN, policyPart } from "#core/policy/policy.ts";
import type { VmPolicies } from "#broker/api/vm-policy.ts";
import type { PolicyController } from "#broker/policy/controller.ts";
import type { NodeMemoryFile } from "#broker/node/machine.ts";
import { ADDRESS_SETS, POLICY_TABLES, hasPolicyTable } from "#broker/node/policy-sets.ts";
import { type Task, after } from "#broker/task.ts";
import type { Host } from "./open.ts";
import { checksMacs, routesThroughVms } from "./policy-facts.ts";

export interface Policies extends VmPolicies, Task {
  /** Resolves when the kernel has the rules of every defined policy. */
  activate(): Promise<void>;
  /** Call it when the guards have recalled the running VMs. `cluster` gives the ranges that are not the internet. */
  start(cluster: () => readonly Prefix[]): Promise<void>;
  /** Undefined for a lease that is no VM's, and on a node without policies. */
  readonly ofLease: (lease: Lease) => { policy?: string; policyInForce: string } | undefined;
}

/** Call it before the bridge is set up. After a reboot, the broker does not start if it cannot enforce the policies. */
export async function openPolicies(host: Host, memory: NodeMemoryFile): Promise<Policies> {
  const { served, kernel, services } = host;
  const { ledger } = services;
  const activated = Promise.withResolvers<void>();
  let controller: PolicyController | undefined;
  let clusterRanges: () => readonly Prefix[] = () => [];

  async function activate(): Promise<PolicyController> {
    const { wirePolicyController } = await import("./policy-controller.ts");
    if (controller === undefined) void markLedger(host, true);
    controller ??= wirePolicyController(host, memory, () => clusterRanges());
    activated.resolve();
    return controller;
  }
  const isConfigured = (): boolean =>
    served.config.vmPolicy !== OPEN || Object.keys(served.config.policies).length > 0;
  const hadTable = hasPolicyTable(kernel.sets);
  if (hadTable && host.health.wasLedgerRebuilt) await closeForgottenVms(host);
  const isRecorded = [ledger.vms.all(), ledger.leases()].some((all) =>
    Iterator.from<{ readonly policy?: string }>(all).some(({ policy }) => policy !== undefined),
  );
  if (isConfigured() || isRecorded) {
    const first = await activate();
    // An earlier broker's tables know the running VMs' ports, which this broker has not recalled yet.
    if (!hadTable) await first.write();
  } else {
    for (const table of hadTable ? POLICY_TABLES : [])
      if ((await host.nft.list(table)) !== undefined)
        await host.nft.write(`delete table ${table.family} ${table.table}\n`);
    if (ledger.meta("policies") !== undefined) await markLedger(host, false);
  }
  served.onChange(() => void (controller === undefined && isConfigured() && activate()));
  services.onCommit((changes) => {
    if (controller === undefined && changes.some(namesPolicy)) void activate();
  });

  return {
    ...after(activated.promise, {
      name: "policies",
      run: async (signal) => controller?.run(signal),
    }),
    async start(cluster) {
      clusterRanges = cluster;
      controller?.assignments.reload();
      // The earlier tables stay. The task reports the failure, and tries again.
      await controller?.write().catch(() => undefined);
    },
    settings: () => served.config,
    routers: () => routesThroughVms(host).map(({ router }) => router),
    checksMacs: () => checksMacs(host),
    hasCocoon: () => host.cocoonClient.exists(),
    prepare: async (policy) => (await activate()).prepare(policy),
    activate: async () => (await activate()).enforced(),
    enforced: async () => controller?.enforced(),
    kept: async () => controller?.kept(),
    inForce: (own) => controller?.inForce(own),
    ownOf: (lease) => controller?.assignments.ownPolicy(lease),
    ofLease(lease) {
      if (controller === undefined || lease.state !== "leased") return undefined;
      const policy = controller.assignments.ownPolicy(lease);
      if (policy === undefined && isPodLease(lease)) return undefined;
      return { ...policyPart(policy), policyInForce: controller.inForceFor(lease) };
    },
  };
}

/** Never rejects: the policies do not depend on the mark, and the next start tries again. */
const markLedger = ({ services, telemetry }: Host, areUsed: boolean): Promise<void> =>
  services.leasing
    .submit("LABEL", (ledger) => decideMarkPolicies(ledger, areUsed))
    .catch(({ message }: Error) =>
      telemetry.log.warn(`the ledger does not record whether policies are in use: ${message}`),
    );

/** The kernel still knows which addresses had a restricting policy. A rebuilt ledger must not open them. */
async function closeForgottenVms({ kernel, services, telemetry }: Host): Promise<void> {
  const { ledger, leasing } = services;
  const ips = (kernel.sets.keys(ADDRESS_SETS[4].senders) ?? [])
    .flatMap((key) => parseIp(key) ?? [])
    .filter((ip) => ledger.lease(ip)?.policy === undefined);
  if (ips.length === 0) return;
  await leasing.submit("LABEL", (state) => decideKeepPolicies(state, ips, () => CLOSED));
  telemetry.log.warn(
    `the ledger has lost the policies of ${listFirst(ips, 8)}; those VMs are closed unless a record names their policy`,
  );
}

const namesPolicy = (change: Change): boolean =>
  change.op === "put" &&
  ((change.record.kind === "vm" && Boolean(change.record.vm.policy)) ||
    (change.record.kind === "lease" && change.record.lease.policy !== undefined));
