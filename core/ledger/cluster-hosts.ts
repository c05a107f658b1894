// The entries of the cluster's hosts file: this node's trusted VM names, and those of the other nodes.

import type { Ip } from "#core/address/address.ts";
import { type VmHosts, hostNameOf } from "./vm-hosts.ts";

/** A lease of a VM on another node. */
export interface RemoteVm {
  readonly name: string;
  readonly ip: Ip;
  /** Equal for the leases of one VM. */
  readonly vm: string;
  /** RFC 3339, in UTC. */
  readonly since: string;
}

/** A VM of this node keeps its name. A VM of another node has the address of its oldest lease. */
export function clusterHosts(own: VmHosts, remote: readonly RemoteVm[]): VmHosts {
  const local = new Set([...own.entries.map(({ name }) => name.toLowerCase()), ...own.colliding]);
  const oldestFirst = remote
    .map((lease) => ({ ...lease, name: hostNameOf(lease.name) }))
    .toSorted((one, other) => (one.since < other.since ? -1 : 1));
  const entries = [...own.entries];
  const colliding = new Set(own.colliding);
  for (const [name, leases] of Map.groupBy(oldestFirst, (lease) => lease.name.toLowerCase())) {
    const [first] = leases;
    if (first !== undefined && !local.has(name) && leases.every(({ vm }) => vm === first.vm))
      entries.push({ name: first.name, ip: first.ip });
    else colliding.add(name);
  }
  return {
    entries: entries.toSorted((one, other) => (one.name < other.name ? -1 : 1)),
    colliding: [...colliding].toSorted(),
  };
}
