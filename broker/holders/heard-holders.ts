// Remembers which addresses ARP has shown behind each port, within limits. Silence ends no entry, because the machine may be paused.

import type { Ip, Mac } from "#core/address/address.ts";
import type { BridgeHolder } from "#core/ledger/holders.ts";
import { placeOfFamily, poolSize } from "#core/space/pool.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import type { ArpAnswer } from "#broker/node/port-kernel.ts";

/** All VMs together keep back one address in this many at most. So do all machines behind NICs and second bridges. */
const POOL_SHARE = { vms: 4n, others: 2n };
/** For one VM or MAC, where `dhcp.leasesPerPort` sets no limit. */
const DEFAULT_LIMIT = 256;

export interface HeardHolder extends BridgeHolder, ArpAnswer {
  readonly isVm: boolean;
  isSilent: boolean;
}

export interface HeardHoldersOptions {
  readonly bridge: Bridge;
  readonly isChecked: (port: number) => boolean;
  /** Called when the port first shows more addresses than count. */
  readonly limited: (port: string) => void;
  readonly changed: () => void;
}

export class HeardHolders {
  /** The ports whose further addresses are not kept back. */
  readonly limited = new Set<number>();
  readonly #options: HeardHoldersOptions;
  /** By `PORT IP`, oldest first. */
  readonly #all = new Map<string, HeardHolder>();

  constructor(options: HeardHoldersOptions) {
    this.#options = options;
  }

  all(): readonly HeardHolder[] {
    return [...this.#all.values()];
  }

  on(port: number): readonly HeardHolder[] {
    return this.all().filter((one) => one.port === port);
  }

  /** Returns whether the entry is new. */
  add({ port, mac, ip }: ArpAnswer, isSilent = false): boolean {
    const { bridge, isChecked, changed } = this.#options;
    const { ledger } = bridge.options;
    const link = bridge.links.get(port);
    const known = this.at(port, ip);
    if (known?.mac === mac) known.isSilent &&= isSilent;
    if (known?.mac === mac || link === undefined) return false;
    if (known !== undefined) this.remove(known);
    const isVm = link.kind === "tun" || isChecked(port);
    if (!this.#makeRoom(port, mac, isVm)) {
      if (!this.limited.has(port)) this.#options.limited(link.name);
      this.limited.add(port);
      return false;
    }
    const holder: HeardHolder = {
      port,
      mac,
      ip,
      isVm,
      isSilent,
      ports: [link.name],
      // Linux answers on each of its interfaces.
      get macs() {
        return ledger.vms.ofMac(mac)?.macs ?? [mac];
      },
      get isChecked() {
        return isChecked(port);
      },
      forget: () => this.remove(holder),
    };
    this.#all.set(`${port} ${ip}`, holder);
    ledger.holders.add(ip, holder);
    changed();
    return true;
  }

  remove(holder: HeardHolder): void {
    const { port, ip } = holder;
    if (this.at(port, ip) !== holder) return;
    this.#all.delete(`${port} ${ip}`);
    this.#options.bridge.options.ledger.holders.remove(ip, holder);
    this.limited.delete(port);
    this.#options.changed();
  }

  at(port: number, ip: Ip): HeardHolder | undefined {
    return this.#all.get(`${port} ${ip}`);
  }

  /** At a limit, the oldest silent entry gives way to a holder that answers. */
  #makeRoom(port: number, mac: Mac, isVm: boolean): boolean {
    const { pool, limit } = this.#options.bridge.options;
    const size = poolSize(pool.sets[placeOfFamily(pool, 4)] ?? []);
    const share = Math.max(1, Number(size / POOL_SHARE[isVm ? "vms" : "others"]));
    const alike = this.all().filter((one) => one.isVm === isVm);
    const own = alike.filter((one) => (isVm ? one.port === port : one.mac === mac));
    const full = own.length >= (limit || DEFAULT_LIMIT) ? own : alike.length >= share ? alike : [];
    const silent = full.find((one) => one.isSilent);
    if (silent !== undefined) this.remove(silent);
    return full.length === 0 || silent !== undefined;
  }
}
