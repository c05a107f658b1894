// What the bridge knows about a MAC beyond its own record: the other MACs of its VM, and the policy that its port has had.

import type { Mac } from "#core/address/address.ts";
import type { Lease } from "#core/ledger/lease.ts";
import { MAX_LIST } from "#core/ledger/vm-records.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";

export class Relatives {
  readonly #bridge: Bridge;
  /** A guest that releases all its leases must not leave its policy. `first` identifies the port's VM. */
  readonly #ports = new Map<number, { readonly first: Mac; readonly policy: string }>();

  constructor(bridge: Bridge) {
    this.#bridge = bridge;
  }

  /** The MAC's port, unless that port has gone or may lead to many VMs. */
  portOf(mac: Mac): number | undefined {
    const { table, links, options } = this.#bridge;
    const { port: placedAt, departedAt } = table.placement(mac) ?? {};
    const port = table.holder(mac) ?? (departedAt === undefined ? placedAt : undefined);
    const isShared = options.limit === 0 && links.get(port ?? 0)?.kind !== "tun";
    return isShared ? undefined : port;
  }

  /** The VM's first MAC comes first. `most` bounds the MACs of the port. */
  of(mac: Mac, most = MAX_LIST): readonly Mac[] {
    const { table, additional, groups, leases } = this.#bridge;
    const port = this.portOf(mac);
    const first = port === undefined ? undefined : table.placement(mac)?.first;
    const all = new Set([
      first,
      additional.firstOf(mac),
      ...(port === undefined ? [] : table.macsOn(port).values().take(most)),
      ...groups.siblingIps(first ?? mac).map((ip) => leases.macOf(ip)),
    ]);
    return [...all].filter((one) => one !== undefined).filter((one) => one !== mac);
  }

  /** As the ledger has them now. */
  cniLeasesOn(port: number | undefined): readonly Lease[] {
    const { cniPorts, options } = this.#bridge;
    const { leases = [], isVm = false } = cniPorts.get(port ?? 0) ?? {};
    return (isVm ? leases : []).flatMap(({ ip, sequence }) => {
      const lease = options.ledger.lease(ip);
      return lease?.state === "leased" && lease.sequence === sequence ? lease : [];
    });
  }

  policyOfPort(mac: Mac): string | undefined {
    const port = this.portOf(mac) ?? 0;
    const noted = this.#ports.get(port);
    return noted?.first === this.#bridge.table.occupant(port)?.first ? noted?.policy : undefined;
  }

  note(mac: Mac, policy: string | undefined): void {
    const port = this.portOf(mac) ?? 0;
    const first = this.#bridge.table.occupant(port)?.first;
    if (first === undefined || policy === undefined) this.#ports.delete(port);
    else if (mac === first || this.policyOfPort(mac) === undefined)
      this.#ports.set(port, { first, policy });
  }

  forget(port: number): void {
    this.#ports.delete(port);
  }
}
