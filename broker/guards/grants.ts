// Keeps the set elements for floating addresses, source prefixes and the routers of `dhcp.routes` current.

import type { Ip } from "#core/address/address.ts";
import type { Prefix } from "#core/address/prefix.ts";
import {
  type GrantedVms,
  type VmGrants,
  grantedVms,
  vmGrantsOf,
} from "#core/bridge/granted-vms.ts";
import { macsOfVm } from "#core/decide/vm-record.ts";
import { parseRoute } from "#core/dhcp-values.ts";
import { isOfPool } from "#core/space/pool.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import type { GrantRules } from "#broker/node/grant-rules.ts";
import { type DirectRole, grantElements } from "./grant-elements.ts";
import type { GuardTables } from "./guard-tables.ts";

const NONE: GrantedVms = { floating: [], sources: [], routers: [] };
const textOf = (value: object): string =>
  JSON.stringify(value, (_, part: unknown) => (typeof part === "bigint" ? `${part}` : part));

export class Grants {
  /** The setting `dhcp.routes`. Call {@link reload} after a change. */
  routes: readonly string[];
  vms = NONE;
  /** Called after {@link vms} or {@link ipv6Prefix} has changed. */
  changed: (() => void) | undefined;
  /** Called for each port whose {@link roleOf} has changed. */
  roleChanged: ((port: number) => void) | undefined;
  #ipv6Prefix: Prefix | undefined;
  readonly #bridge: Bridge;
  readonly #tables: Pick<GuardTables, "put">;
  #grants: VmGrants = { sources: [], routers: [], routed: [], hasPartners: false };
  #roles: ReadonlyMap<number, DirectRole> = new Map();

  constructor(bridge: Bridge, tables: Pick<GuardTables, "put">, routes: readonly string[]) {
    this.#bridge = bridge;
    this.#tables = tables;
    this.routes = routes;
  }

  get rules(): GrantRules {
    const { hasPartners, routed, sources } = this.#grants;
    const lengths = sources.flatMap(({ prefixes }) => prefixes.map(({ length }) => length));
    return {
      hasPartners,
      routed,
      sourceLengths: [...new Set(lengths)].toSorted((one, other) => one - other),
      bridgeMac: hasPartners || this.hasRouters ? this.#bridge.links.bridge?.mac : undefined,
    };
  }

  get ipv6Prefix(): Prefix | undefined {
    return this.#ipv6Prefix;
  }

  set ipv6Prefix(prefix: Prefix | undefined) {
    if (textOf([prefix]) === textOf([this.#ipv6Prefix])) return;
    this.#ipv6Prefix = prefix;
    this.changed?.();
  }

  get hasRouters(): boolean {
    return this.#grants.routers.length > 0;
  }

  /** Reads the VM records and the routes again. Returns whether {@link rules} changed. */
  reload(node: { readonly strict: boolean; readonly gateways: readonly Ip[] }): boolean {
    const { table, leases, options } = this.#bridge;
    const [before, hadRouters] = [this.rules, this.hasRouters];
    const routes = this.routes.map(parseRoute).filter((route) => typeof route !== "string");
    this.#grants = vmGrantsOf(options.ledger, routes, node);
    if (this.hasRouters !== hadRouters)
      for (const mac of leases.macs()) table.changed.macs.add(mac);
    return textOf(this.rules) !== textOf(before);
  }

  roleOf(port: number): DirectRole | undefined {
    return this.#roles.get(port);
  }

  /** Marks the ports whose isolation must change. The work grows with the number of grants, not of leases. */
  sync(): void {
    const { table, leases, options } = this.#bridge;
    const { ledger, pool } = options;
    const count = this.#grants.sources.length + this.#grants.routers.length;
    if (this.vms === NONE && count === 0 && ledger.reservations.floating().next().done) return;
    const macsOf = macsOfVm.bind(undefined, ledger);
    const site = { ledger, table, leases, macsOf, isOfPool: isOfPool.bind(undefined, pool) };
    const vms = grantedVms(site, this.#grants);
    if (textOf(vms) === textOf(this.vms)) return;
    const { elements, roles } = grantElements(vms);
    this.#tables.put("grants", elements);
    const before = this.#roles;
    [this.vms, this.#roles] = [vms, roles];
    for (const port of new Set([...roles.keys(), ...before.keys()])) {
      if (roles.get(port) === before.get(port)) continue;
      table.changed.ports.add(port);
      this.roleChanged?.(port);
    }
    this.changed?.();
  }
}
