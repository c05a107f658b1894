// The ports of the bridge that hold each address, whatever the ledger records. They are no records: the host shows them.

import type { Ip, Mac } from "#core/address/address.ts";

/** A network namespace or a VM behind the bridge. */
export interface BridgeHolder {
  /** The names of its ports. */
  readonly ports: readonly string[];
  readonly macs: readonly Mac[];
  /** The source check drops its frames from every address that it has not leased. */
  readonly isChecked: boolean;
  /** It did not answer the last ARP question. It may be paused, or gone. */
  readonly isSilent?: boolean;
  /** Ends a holder that only ARP has shown. Absent for a namespace. */
  readonly forget?: () => void;
}

export class BridgeHolders {
  readonly #byIp = new Map<Ip, readonly BridgeHolder[]>();
  readonly #changed: (ip: Ip) => void;

  /** `changed` is called for each address that gained or lost a holder. */
  constructor(changed: (ip: Ip) => void) {
    this.#changed = changed;
  }

  of(ip: Ip): readonly BridgeHolder[] {
    return this.#byIp.get(ip) ?? [];
  }

  has(ip: Ip): boolean {
    return this.#byIp.has(ip);
  }

  addresses(): IterableIterator<Ip> {
    return this.#byIp.keys();
  }

  /** A holder other than the MAC that can send from the address. A checked VM cannot, so it keeps no address from its owner. */
  rivalOf(ip: Ip, mac: Mac | undefined): BridgeHolder | undefined {
    return this.#byIp
      .get(ip)
      ?.find(({ isChecked, macs }) => !isChecked && (mac === undefined || !macs.includes(mac)));
  }

  /** A holder that keeps the address from being reserved for these MACs. A checked VM does not if one of them holds it too. */
  obstacleFor(ip: Ip, macs: readonly Mac[]): BridgeHolder | undefined {
    const all = this.of(ip);
    const others = all.filter((one) => !one.macs.some((mac) => macs.includes(mac)));
    return others.find(({ isChecked }) => !isChecked || others.length === all.length);
  }

  add(ip: Ip, holder: BridgeHolder): void {
    this.#byIp.set(ip, [...this.of(ip), holder]);
    this.#changed(ip);
  }

  remove(ip: Ip, holder: BridgeHolder): void {
    const others = this.of(ip).filter((one) => one !== holder);
    if (others.length === 0) this.#byIp.delete(ip);
    else this.#byIp.set(ip, others);
    this.#changed(ip);
  }
}
