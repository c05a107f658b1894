// Ties each IPv6 link-local address to the first port that uses it (RFC 6620), so that no other port can claim it.

import { type Ip, type Mac, ipToNumber, macFromBytes } from "#core/address/address.ts";
import { LINK_LOCAL_ROUTER } from "#core/address/twin.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import { guardSets } from "#broker/node/guard-sets.ts";
import type { PortKernel } from "#broker/node/port-kernel.ts";
import type { GuardTables } from "./guard-tables.ts";
import { element } from "./port-elements.ts";

/** Addresses of one port. The oldest gives way. */
const PORT_LIMIT = 64;

/** The caller syncs the tables after each method. */
export class LinkLocals {
  readonly #bridge: Pick<Bridge, "table" | "links">;
  readonly #tables: Pick<GuardTables, "put">;
  readonly #kernel: Pick<PortKernel, "learnedPort">;
  readonly #ports = new Map<Ip, number>();
  readonly #addresses = new Map<number, Set<Ip>>();

  constructor(
    bridge: Pick<Bridge, "table" | "links">,
    tables: Pick<GuardTables, "put">,
    kernel: Pick<PortKernel, "learnedPort">,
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
    const holder = this.#ports.get(ip);
    if (holder !== undefined && holder !== port) links.refresh(holder);
    const kept = holder !== undefined && this.#runs(holder) ? holder : undefined;
    this.#assign(ip, portOfMac ?? kept ?? port);
  }

  /** Takes the keys of an earlier broker's set. */
  recall(keys: readonly string[]): void {
    const indexes = new Map([...this.#bridge.links.all()].map(({ name, index }) => [name, index]));
    for (const [name = "", ip] of keys.map((key) => key.split(" . ")))
      this.#assign(ip as Ip, indexes.get(name));
  }

  /** Frees the addresses of ports that no longer run, or all addresses while IPv6 is off. */
  sweep(hasIpv6: boolean): void {
    for (const [ip, port] of this.#ports)
      if (!hasIpv6 || !this.#runs(port)) this.#assign(ip, undefined);
  }

  #runs(port: number): boolean {
    const { links } = this.#bridge;
    const link = links.get(port);
    return port === links.bridge?.index || (links.isOnBridge(link) && link?.carrier === true);
  }

  #assign(ip: Ip, port: number | undefined): void {
    const before = this.#ports.get(ip) ?? 0;
    this.#addresses.get(before)?.delete(ip);
    if (this.#addresses.get(before)?.size === 0) this.#addresses.delete(before);
    this.#ports.delete(ip);
    const name = this.#bridge.links.get(port ?? 0)?.name;
    if (port === undefined || name === undefined) return this.#tables.put(ip, []);
    this.#tables.put(ip, [element(guardSets.locals, name, ip), element(guardSets.claimed, ip)]);
    const own = this.#addresses.get(port) ?? new Set();
    this.#addresses.set(port, own.add(ip));
    this.#ports.set(ip, port);
    const [oldest = ip] = own;
    if (own.size > PORT_LIMIT) this.#assign(oldest, undefined);
  }
}

/** The MAC from which the address was made (RFC 4291, appendix A). */
function macIn(ip: Ip): Mac | undefined {
  const id = ipToNumber(ip) ^ (1n << 57n);
  if (((id >> 24n) & 0xffffn) !== 0xfffen) return undefined;
  const shifts = [56n, 48n, 40n, 16n, 8n, 0n];
  return macFromBytes(Uint8Array.from(shifts, (shift) => Number((id >> shift) & 255n)));
}
