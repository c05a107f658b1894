// Answers /v1/vms: one record for each VM, with its MACs, reserved and floating addresses, and source prefixes.

import * as z from "zod/mini";
import { type VmAnswer, type VmHandlers, vmRequest } from "#api/vms.ts";
import type { Ip, Mac } from "#core/address/address.ts";
import { type NodeSite, sourceFault } from "#core/address/node-site.ts";
import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import { unlessUnenforceable } from "#core/decide/policy-obstacle.ts";
import { decideRenameVm } from "#core/decide/rename-vm.ts";
import {
  decideReleaseVm,
  decideRemoveVm,
  decideSetVm,
  findVm,
  isKnownVm,
  macsOfVm,
  reservationsOfVm,
} from "#core/decide/vm-record.ts";
import { BrokerError } from "#core/errors.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { Decision, Verb } from "#core/decide/effects.ts";
import type { DecisionTime } from "#core/time.ts";
import { readList, readMac, readName, readSource } from "./vm-input.ts";
import { type VmPolicies, admitPolicy, policyView, policyWarnings } from "./vm-policy.ts";

export interface VmHandlerOptions {
  readonly leasing: {
    readonly ledger: Ledger;
    /** Looks for the holders of each address that is reserved, and of those in `about`. */
    submit<Outcome>(
      verb: Verb,
      decide: (ledger: Ledger, moment: DecisionTime) => Decision<Outcome>,
      about?: readonly Ip[],
    ): Promise<Outcome>;
  };
  readonly effects: { reply(cause: readonly Verb[], send: () => Promise<void>): Promise<void> };
  readonly bridge: { runsOn(mac: Mac): string | undefined };
  /** Only source prefixes need the cluster's ranges, which may have to be read from the store. */
  readonly site: (needs?: "cluster") => Promise<NodeSite>;
  /** Without it, every policy is refused. */
  readonly policies?: VmPolicies;
}

export function createVmHandlers(options: VmHandlerOptions): VmHandlers {
  const { leasing, effects, site, bridge, policies } = options;
  const { ledger } = leasing;
  const view = (name: string): VmAnswer => ({
    ...vmView(ledger, name),
    ...policyView(policies, ledger, name),
  });
  return {
    list() {
      const names = new Set(Array.from(ledger.vms.all(), ({ name }) => name));
      for (const { holder, members = [] } of ledger.reservations.all())
        for (const name of holder.kind === "vm" ? [holder.name] : members) names.add(name);
      return [...names].toSorted().map(view);
    },
    async set(text, body, send) {
      const { name, mac } = findVm(ledger, readName(text));
      const { data } = z.safeParse(vmRequest, body);
      if (data === undefined || (data.macs ?? data.sources ?? data.policy) === undefined)
        throw new BrokerError(
          "invalid-request",
          "a VM needs MACs or sources, as lists of text, or a policy's name",
          {
            hint: 'send {"macs": ["52:54:00:12:34:56"]}, {"sources": ["192.168.50.0/24"]} or {"policy": "public"}',
          },
        );
      // The MAC of a VM without a name becomes the name of its record.
      const given = data.macs ?? (mac && [mac]);
      const macs = given && readList(given, "MACs", readMac);
      const prefixes = data.sources && readList(data.sources, "sources", readSource);
      if (prefixes?.length) refuseOverlaps(await site("cluster"), prefixes);
      const { policy } = data;
      if (policy !== undefined) await admitPolicy(policies, policy);
      const change = { name, macs, sources: prefixes?.map(formatPrefix), policy };
      const decide = data.rename === true ? decideRenameVm : decideSetVm;
      const outcome = await leasing.submit("RESERVE", (state) =>
        unlessUnenforceable(state, decide(state, change), policies?.routers() ?? []),
      );
      if (outcome instanceof BrokerError) throw outcome;
      await policies?.enforced();
      await policies?.kept();
      const warnings = policy === undefined ? [] : policyWarnings(policies, ledger, outcome);
      const answer = { ...view(name), ...(warnings.length > 0 && { warnings }) };
      await effects.reply(["RESERVE"], () => send(answer));
    },
    async remove(text, send) {
      const { name, mac } = findVm(ledger, readName(text));
      const removed = view(name);
      await policies?.kept();
      if (!(await leasing.submit("FORGET", (state, moment) => decideRemoveVm(state, name, moment))))
        throw new BrokerError("unknown-lease", `the VM ${JSON.stringify(name)} has no record`, {
          hint:
            mac && ledger.reservations.of({ kind: "mac", name: mac })
              ? `to remove its reservation, run cocoon-net reserve --remove --mac ${mac}`
              : "see cocoon-net vm list",
        });
      await effects.reply(["FORGET"], () => send(removed));
    },
    async release(text, send) {
      const { name, mac } = findVm(ledger, readName(text));
      const isKnown =
        mac === undefined
          ? isKnownVm(ledger, name)
          : ledger.heldByGuest(mac).length > 0 ||
            ledger.reservations.of({ kind: "mac", name: mac }) !== undefined;
      const port = (mac === undefined ? macsOfVm(ledger, name) : [mac])
        .map((one) => bridge.runsOn(one))
        .find(Boolean);
      if (port !== undefined)
        throw new BrokerError(
          "address-unavailable",
          `nothing was released: the VM ${JSON.stringify(name)} still runs on port ${port}`,
          {
            hint: "shut the VM down first",
          },
        );
      const released = await leasing.submit("FORGET", (state, moment) =>
        decideReleaseVm(state, name, moment, mac && [mac]),
      );
      await effects.reply(["FORGET"], () =>
        send({ name, released: [...released], ...(!isKnown && { unknown: true }) }),
      );
    },
  };
}

function vmView(ledger: Ledger, name: string): VmAnswer {
  const { macs = [], sources = [] } = ledger.vms.get(name) ?? {};
  return {
    name,
    macs: [...macs],
    addresses: reservationsOfVm(ledger, name).map(({ ip }) => ip),
    floating: ledger.reservations.floatingOf(name).map(({ ip }) => ip),
    sources: [...sources],
  };
}

function refuseOverlaps(site: NodeSite, sources: readonly Prefix[]): void {
  for (const source of sources) {
    const fault = sourceFault(site, source);
    if (fault !== undefined)
      throw new BrokerError("invalid-request", `${formatPrefix(source)} overlaps ${fault}`, {
        hint: "choose a prefix that only this VM uses; for an address of the subnet, use cocoon-net reserve",
      });
  }
}
