// Ties each IPv6 link-local address to the first port that uses it (RFC 6620), so that no other port can claim it.

import { type Ip, type Mac, ipToNumber, macFromBytes } from "#core/address/address.ts";
import { LINK_LOCAL_ROUTER } from "#core/address/twin.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import { guardSets } from "#broker/node/guard-sets.ts";
import type { PortKernel } from "#broker/node/port-kernel.ts";
import type { GuardTables } from "./guard-tables.ts";
import { element } from "./port-elements.ts";
import { isOfThisBoot } from "./running-vms.ts";

/** Addresses of one port. The oldest gives way. */
const PORT_LIMIT = 64;

interface Claim {
  readonly port: number;
  /** The port's epoch at the time. A later one may be another VM's. */
  readonly epoch: number;
}

/** The caller syncs the tables after each method. */
export class LinkLocals {
  readonly #bridge: Pick<Bridge, "table" | "links">;
  readonly #tables: Pick<GuardTables, "put">;
  readonly #kernel: PortKernel;
  readonly #claims = new Map<Ip, Claim>();
  readonly #addresses = new Map<number, Set<Ip>>();

  constructor(
    bridge: Pick<Bridge, "table" | "links">,
    tables: Pick<GuardTables, "put">,
    kernel: PortKernel,
  ) {
    this.#bridge = bridge;
    this.#tables = tables;
    this.#kernel = kernel;
  }

  /** The port has used or tested the address. An address that is made from a MAC on the bridge belongs to that MAC's port. */
  claim(port: number, ip: Ip): void {
    const { table, links } = this.#bridge;
    if (ip === LINK_LOCAL_ROUTER) return;
    const mac = macIn(ip);
    const portOfMac =
      mac !== undefined && mac === links.bridge?.mac
        ? links.bridge.index
        : mac && (table.presentOn(mac) ?? this.#kernel.learnedPort(mac));
    const held = this.#claims.get(ip);
    if (held !== undefined && held.port !== port) links.refresh(held.port);
    const kept = held !== undefined && this.#lasts(held) ? held.port : undefined;
    this.#assign(ip, portOfMac ?? kept ?? port);
  }

  /** Takes the addresses that an earlier broker of this boot has assigned. */
  recall(): void {
    const keys = (isOfThisBoot(this.#kernel) && this.#kernel.sets.keys(guardSets.locals)) || [];
    const indexes = new Map([...this.#bridge.links.all()].map(({ name, index }) => [name, index]));
    for (const [name = "", ip] of keys.map((key) => key.split(" . ")))
      this.#assign(ip as Ip, indexes.get(name));
  }

  /** Frees the addresses of ports that no longer run, or all addresses while IPv6 is off. */
  sweep(hasIpv6: boolean): void {
    for (const [ip, held] of this.#claims)
      if (!hasIpv6 || !this.#lasts(held)) this.#assign(ip, undefined);
  }

  #lasts({ port, epoch }: Claim): boolean {
    const { links } = this.#bridge;
    const link = links.get(port);
    if (port === links.bridge?.index) return true;
    return links.isOnBridge(link) && link?.carrier === true && link.epoch === epoch;
  }

  #assign(ip: Ip, port: number | undefined): void {
    const before = this.#claims.get(ip)?.port ?? 0;
    this.#addresses.get(before)?.delete(ip);
    if (this.#addresses.get(before)?.size === 0) this.#addresses.delete(before);
    this.#claims.delete(ip);
    const { name, epoch = 0 } = this.#bridge.links.get(port ?? 0) ?? {};
    if (port === undefined || name === undefined) return this.#tables.put(ip, []);
    this.#tables.put(ip, [element(guardSets.locals, name, ip), element(guardSets.claimed, ip)]);
    const own = this.#addresses.get(port) ?? new Set();
    this.#addresses.set(port, own.add(ip));
    this.#claims.set(ip, { port, epoch });
    const [oldest = ip] = own;
    if (own.size > PORT_LIMIT) this.#assign(oldest, undefined);
  }
}

/** The MAC from which the address was made (RFC 4291, appendix A). */
function macIn(ip: Ip): Mac | undefined {
  const id = ipToNumber(ip) ^ (1n << 57n);
  if (!ip.startsWith("fe80::") || ((id >> 24n) & 0xffffn) !== 0xfffen) return undefined;
  const shifts = [56n, 48n, 40n, 16n, 8n, 0n];
  return macFromBytes(Uint8Array.from(shifts, (shift) => Number((id >> shift) & 255n)));
}
