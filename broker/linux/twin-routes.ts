// Gives each lease's route, neighbour and flows an IPv6 twin. The rest of the broker sees IPv4 addresses only.

import { type Ip, ipFamily } from "#core/address/address.ts";
import { type Twins, ipv4OfTwin, leaseAddress, twinOf } from "#core/address/twin.ts";
import type { RouteChange } from "#core/decide/effects.ts";
import type { DeleteFlows, FlowTuple } from "#core/flow.ts";
import type { HostRoute, RouteTable } from "#core/ports.ts";

/** Asked at each use. Undefined: the node has no prefix. */
type CurrentTwins = () => Twins | undefined;

/**
 * A refused twin does not fail its change, so that a host with broken IPv6 still serves IPv4. `list` marks the route as partial until a
 * resync has repaired it. It lists the twins of an earlier prefix as routes of their own, which no lease has.
 */
export function withTwinRoutes(table: RouteTable, current: CurrentTwins): RouteTable {
  return {
    ...table,
    async list() {
      const routes = await table.list();
      const twins = current();
      return twins === undefined ? routes : paired(routes, twins);
    },
    strangers() {
      const twins = current();
      if (twins === undefined) return table.strangers();
      return table.strangers().map((one) => ({ ...one, ip: leaseAddress(twins, one.ip) }));
    },
    apply(changes) {
      const twins = current();
      if (twins === undefined) return table.apply(changes);
      const all = [...changes, ...changes.flatMap((change) => twinChange(change, twins) ?? [])];
      return table.apply(all).then((answers) => answers.slice(0, changes.length));
    },
  };
}

function twinChange(change: RouteChange, { prefix, ranges }: Twins): RouteChange | undefined {
  if (ipFamily(change.ip) === 6) return undefined;
  const ip = twinOf(prefix, change.ip);
  // An address outside the node's blocks must not take the twin of one inside.
  if ((ipv4OfTwin(prefix, ip, ranges) ?? change.ip) !== change.ip) return undefined;
  const mac = change.op === "add" ? change.mac : undefined;
  return mac === undefined ? { op: change.op, ip } : { op: "add", ip, mac };
}

function paired(routes: readonly HostRoute[], twins: Twins): readonly HostRoute[] {
  const byLease = Map.groupBy(routes, ({ ip }): Ip => leaseAddress(twins, ip));
  return [...byLease].map(([ip, [first, second]]) => {
    const isWhole = second !== undefined && first?.mac === second.mac;
    return { ...first, ip, ...(!isWhole && { isPartial: true }) };
  });
}

/** `matches` sees each twin as its IPv4 address. */
export const withTwinFlows =
  (deleteFlows: DeleteFlows, current: CurrentTwins): DeleteFlows =>
  (matches) => {
    const twins = current();
    if (twins === undefined) return deleteFlows(matches);
    const mapped = (tuple: FlowTuple): FlowTuple => ({
      ...tuple,
      source: leaseAddress(twins, tuple.source),
      destination: leaseAddress(twins, tuple.destination),
    });
    return deleteFlows((flow) =>
      matches({ ...flow, original: mapped(flow.original), reply: mapped(flow.reply) }),
    );
  };
