// Follows the host's facts about the bridge's ports, one link at a time, and feeds them to the port table.

import type { Mac } from "#core/address/address.ts";
import type { PortTable } from "#core/bridge/port-table.ts";
import type { Millis } from "#core/time.ts";
import type { PortLink, PortLinks } from "#broker/node/port-kernel.ts";

/** The other end of a veth. */
export interface PortPeer {
  /** The kernel's number for its namespace. Negative for the host's own. */
  readonly namespace: number;
  readonly ifname: string;
  readonly mac: Mac | undefined;
  /** It is the port of another bridge. */
  readonly isBridged?: boolean;
}

export interface BridgePort extends PortLink {
  /** The same object while the facts in it are unchanged. */
  readonly peer: PortPeer | undefined;
}

/** Whether the CNI bridge plugin made the port. */
export const isCniPort = ({ kind, name }: PortLink): boolean =>
  kind !== "tun" && /^veth[0-9a-f]{8}$/.test(name);

/** The MAC that the runtime gave to the VM or container, if the CNI bridge plugin made the port. Other veths may lead anywhere. */
export const assignedMac = (link: BridgePort | undefined): Mac | undefined =>
  link?.peer !== undefined && isCniPort(link) ? link.peer.mac : undefined;

export interface BridgeLinksOptions {
  readonly bridge: string;
  readonly links: PortLinks;
  readonly table: PortTable;
  readonly now: () => Millis;
}

export class BridgeLinks {
  /** Undefined while the bridge does not exist. */
  bridge: { readonly index: number; readonly mac: Mac } | undefined;
  /** Veths that joined the bridge, were renamed or whose carrier rose. The caller empties the set. */
  readonly newVeths = new Set<number>();
  readonly #options: BridgeLinksOptions;
  readonly #links = new Map<number, BridgePort>();
  readonly #watchers: ((index: number) => void)[] = [];

  constructor(options: BridgeLinksOptions) {
    this.#options = options;
  }

  get(index: number): BridgePort | undefined {
    return this.#links.get(index);
  }

  all(): Iterable<BridgePort> {
    return this.#links.values();
  }

  isOnBridge(link: PortLink | undefined): boolean {
    return link?.bridge !== undefined && link.bridge === this.bridge?.index;
  }

  /** Calls back after each reading of a link, also of one that is gone. */
  watch(watcher: (index: number) => void): void {
    this.#watchers.push(watcher);
  }

  /** Applies the kernel's notifications. */
  catchUp(): void {
    const { links, table } = this.#options;
    const deleted: number[] = [];
    const changed = links.changes((index) => deleted.push(index));
    // A new link may have the index by now. It is not attached.
    for (const index of deleted)
      if (table.tiedMac(index) !== undefined) this.#update(index, undefined);
    if (changed === "lost") this.readAll();
    else for (const index of changed) this.refresh(index);
  }

  /** Reads one link now. The kernel may delay a carrier notification by a second, and sends none for a peer's MAC. */
  refresh(index: number): void {
    const link = this.#options.links.read(index);
    const wasBridge = index === this.bridge?.index;
    const isBridge = this.#isBridge(link);
    if (wasBridge !== isBridge || (isBridge && link?.mac !== this.bridge?.mac)) this.readAll();
    else this.#update(index, link);
  }

  readAll(): void {
    const links = new Map(this.#options.links.all().map((link) => [link.index, link]));
    const bridge = links.values().find((link) => this.#isBridge(link));
    this.bridge = bridge?.mac === undefined ? undefined : { index: bridge.index, mac: bridge.mac };
    // A dump can skip a link while others change, so each missing link is asked for by itself.
    for (const index of this.#links.keys())
      if (!links.has(index)) this.#update(index, this.#options.links.read(index));
    for (const [index, link] of links) this.#update(index, link);
  }

  #isBridge(link: PortLink | undefined): boolean {
    return link?.kind === "bridge" && link.name === this.#options.bridge;
  }

  #update(index: number, link: PortLink | undefined): void {
    this.#store(index, link);
    for (const watcher of this.#watchers) watcher(index);
  }

  #store(index: number, link: PortLink | undefined): void {
    const { links, table, now } = this.#options;
    if (link === undefined) {
      this.#links.delete(index);
      return table.remove(index, now());
    }
    const { name, carrier, epoch, peerIndex, peerNamespace } = link;
    const onBridge = this.isOnBridge(link);
    const peer =
      onBridge && peerIndex !== undefined ? links.read(peerIndex, peerNamespace) : undefined;
    const before = this.#links.get(index);
    if (
      peer !== undefined &&
      (before?.peer === undefined || before.epoch !== epoch || before.name !== name)
    )
      this.newVeths.add(index);
    const end = peer && {
      namespace: peerNamespace ?? -1,
      ifname: peer.name,
      mac: peer.mac,
      isBridged: peer.bridge !== undefined,
    };
    const isSame = end !== undefined && JSON.stringify(before?.peer) === JSON.stringify(end);
    this.#links.set(index, { ...link, peer: isSame ? before?.peer : end });
    table.observe({ index, name, onBridge, carrier, epoch, peer: peer?.mac });
  }
}
