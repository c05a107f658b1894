// The open ports of the bridge: those behind which a machine can use an address that neither the source check nor the kernel shows.

import { isProbePort } from "#core/ledger/probe.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import { type BridgePort, isCniPort } from "#broker/bridge/links.ts";

export interface OpenPortsOptions {
  readonly bridge: Bridge;
  readonly isChecked: (port: number) => boolean;
  /** Whether the namespace behind the port has an address of the pool. */
  readonly isExplained: (port: number) => boolean;
}

/** A NIC or a second bridge. The machines behind it reach each other without passing the source check. */
const leadsToMany = ({ kind, peer }: BridgePort): boolean =>
  kind !== "tun" && (kind !== "veth" || peer?.isBridged === true);

export class OpenPorts {
  readonly #options: OpenPortsOptions;
  /** Keeps the pods' ports and the checked ones out of each request's way. */
  readonly #candidates = new Set<number>();

  constructor(options: OpenPortsOptions) {
    this.#options = options;
  }

  /** Takes a link that may have changed. */
  setLink(port: number): void {
    const link = this.live(port);
    if (link !== undefined && !isCniPort(link)) this.#candidates.add(port);
    else this.#candidates.delete(port);
  }

  /** Undefined unless the port is on the bridge and can answer. */
  live(port: number): BridgePort | undefined {
    const { links } = this.#options.bridge;
    const link = links.get(port);
    const isLive = link?.carrier === true && links.isOnBridge(link) && !isProbePort(link.name);
    return isLive ? link : undefined;
  }

  /** Whether the source check stops the one machine behind the port from using an address without its lease. */
  isChecked(port: number): boolean {
    const { links, table } = this.#options.bridge;
    const link = links.get(port);
    // An attached veth passes one MAC, even if a bridge in the VM's jail is behind it.
    const hasOne = link !== undefined && (!leadsToMany(link) || table.tiedMac(port) !== undefined);
    return hasOne && this.#options.isChecked(port);
  }

  /** Whether the port leads to one machine, and a lease or its namespace shows that machine's address. */
  isKnown(port: number): boolean {
    const { bridge, isExplained } = this.#options;
    const link = bridge.links.get(port);
    if (link === undefined || leadsToMany(link)) return false;
    const macs = bridge.table.macsOn(port).values();
    return macs.some((mac) => bridge.leases.of(mac).length > 0) || isExplained(port);
  }

  has(port: number): boolean {
    if (this.isChecked(port)) this.#candidates.delete(port);
    if (!this.#candidates.has(port)) return false;
    return this.#options.bridge.links.get(port)?.kind === "tun" || !this.isKnown(port);
  }

  all(): readonly number[] {
    return [...this.#candidates].filter((port) => this.has(port));
  }

  /** A namespace that asks for an address does not wait for its own answer. */
  any(asker?: number): boolean {
    const link = this.#options.bridge.links.get(asker ?? 0);
    const own = link?.kind === "veth" && !leadsToMany(link) ? asker : undefined;
    for (const port of this.#candidates) if (port !== own && this.has(port)) return true;
    return false;
  }
}
