// Finds the pods that started before the node got its present IPv6 prefix. A runtime configures a pod only once.

import { type Ip, ipFamily } from "#core/address/address.ts";
import { type Prefix, containsIp } from "#core/address/prefix.ts";
import { twinOf } from "#core/address/twin.ts";
import { listFirst } from "#core/first-few.ts";
import { type ContainerLease, isOfContainer } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { isCocoonVm } from "#core/ledger/vm.ts";
import type { Report } from "#core/problems/row.ts";
import { problemOf } from "#core/problems/table.ts";
import { NODE_POOL } from "#core/space/pool.ts";

const SHOWN = 20;

/** The addresses in the network namespace at this path. Undefined: they cannot be read. */
export type AddressesIn = (netns: string) => Promise<ReadonlySet<Ip> | undefined>;

interface OutdatedPod {
  readonly lease: ContainerLease;
  /** Its twin in an earlier prefix. */
  readonly old: Ip | undefined;
}

export class OutdatedPods {
  readonly #ledger: Pick<Ledger, "lease" | "leases">;
  readonly #addressesIn: AddressesIn;
  #pods: ReadonlyMap<Ip, OutdatedPod> = new Map();

  constructor(ledger: Pick<Ledger, "lease" | "leases">, addressesIn: AddressesIn) {
    this.#ledger = ledger;
    this.#addressesIn = addressesIn;
  }

  /** The namespaces show what the pods have, whichever release or prefix they started under. */
  async read(current: Prefix | undefined, earlier: readonly Prefix[]): Promise<void> {
    const leases = [...this.#ledger.leases()]
      .filter(isOfContainer)
      .filter(
        (lease) => lease.pool === NODE_POOL && ipFamily(lease.ip) === 4 && !isCocoonVm(lease),
      );
    const pods = new Map<Ip, OutdatedPod>();
    for (const lease of leases.toSorted((one, other) => one.sequence - other.sequence)) {
      const addresses = await this.#addressesIn(lease.attachment.netns);
      // The plugin is still at work, or a sandbox such as gVisor has taken the addresses.
      if (addresses?.has(lease.ip) !== true) continue;
      const old = earlier.map((one) => twinOf(one, lease.ip)).find((ip) => addresses.has(ip));
      if (current === undefined ? old !== undefined : !addresses.has(twinOf(current, lease.ip)))
        pods.set(lease.ip, { lease, old });
    }
    this.#pods = pods;
  }

  /** Whether the holder of this IPv4 address is such a pod. */
  has(ip: Ip): boolean {
    const pod = this.#pods.get(ip);
    const lease = pod && this.#ledger.lease(ip);
    return lease?.state === "leased" && lease.sequence === pod?.lease.sequence;
  }

  uses(prefix: Prefix): boolean {
    return this.#running().some(({ old }) => old !== undefined && containsIp(prefix, old));
  }

  reports(): readonly Report[] {
    const kinds = Map.groupBy(this.#running(), ({ old }) =>
      old === undefined
        ? "before the node had its prefix"
        : "with a prefix that the node no longer has",
    );
    return [...kinds].map(([when, pods]) =>
      problemOf("ipv6 pods", { names: listFirst(pods.map(nameOf), SHOWN), when }),
    );
  }

  #running(): readonly OutdatedPod[] {
    return [...this.#pods.values()].filter(({ lease }) => this.has(lease.ip));
  }
}

function nameOf({ lease: { ip, owner, attachment } }: OutdatedPod): string {
  const { podNamespace, podName } = attachment;
  return `${podName === undefined ? owner.containerId : `${podNamespace}/${podName}`} (${ip})`;
}
