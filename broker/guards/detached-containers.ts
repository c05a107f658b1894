// Reports containers whose port is off the bridge. The runtime does not notice that, and the lease stays.

import { describeOwner } from "#core/ledger/lease.ts";
import { assignedNameOf } from "#core/ledger/lease-name.ts";
import { problemOf } from "#core/problems/table.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import type { ProblemReport } from "#broker/telemetry/health.ts";

/** The network of our conflist. Another conflist may use the IPAM plugin without the bridge. */
const OWN_NETWORK = "cocoon-net";

export class DetachedContainers {
  readonly #bridge: Bridge;
  readonly #wasAttached = new Set<number>();
  readonly #reports = new Map<number, ProblemReport & { readonly isLeased: () => boolean }>();

  constructor(bridge: Bridge) {
    this.#bridge = bridge;
  }

  /** Call it for each port that changed. */
  async check(index: number): Promise<void> {
    const { links, veths, options } = this.#bridge;
    const link = links.get(index);
    this.#reports.delete(index);
    if (link === undefined) return void this.#wasAttached.delete(index);
    if (links.isOnBridge(link)) return void this.#wasAttached.add(index);
    const { peerIndex, peerNamespace, name: port } = link;
    if (peerIndex === undefined || peerNamespace === undefined) return;
    const leases = await veths.leasesIn(peerNamespace);
    if (leases.length === 0 || links.isOnBridge(options.links.read(index) ?? link)) return;
    const ifname = options.links.read(peerIndex, peerNamespace)?.name;
    const lease = leases.find(
      ({ owner }) =>
        owner.ifname === ifname && (owner.network === OWN_NETWORK || this.#wasAttached.has(index)),
    );
    if (lease === undefined || links.get(index) === undefined) return;
    const { ip, owner, sequence } = lease;
    const holder = assignedNameOf(lease) ?? describeOwner(owner);
    const report = problemOf("detached ports/container", { holder, port, bridge: options.name });
    const isLeased = () => options.ledger.lease(ip)?.sequence === sequence;
    this.#reports.set(index, { ...report, ip, port, isLeased });
  }

  reports(): readonly ProblemReport[] {
    return [...this.#reports.values()].flatMap(({ isLeased, ...report }) =>
      isLeased() ? report : [],
    );
  }
}
