// What may have stopped an IPv6 packet that no traced rule dropped. The last suspect always answers.

import type { Route } from "#broker/linux/host-settings.ts";
import { filters, linkState, queues, stalled } from "#broker/linux/link-faults.ts";
import { sysctls } from "#broker/linux/sysctl.ts";
import { problemOf } from "#core/problems/table.ts";
import type { Journey, Observation } from "./journey.ts";
import { type Suspect, misdirected, mtu, portState, unresolved } from "./suspects.ts";

const FORWARDING = "net/ipv6/conf/all/forwarding";

export function ipv6Suspects(
  { from, to, flow, seen, isDelivered, exit }: Journey,
  route: Route,
  { bridge, links }: Observation,
): readonly Suspect[] {
  const [host, entry, port, routed] = [bridge, from.link, to.link, route.exit].map((name) =>
    links.find(({ ifname }) => ifname === name),
  );
  if (isDelivered && to.kind === "guest")
    return [() => problemOf("path/guest-silent", { port: to.link ?? "" })];
  if (isDelivered && exit !== undefined) {
    const source = seen.at(-1)?.headers.source ?? "";
    return [
      () => problemOf(source === from.ip ? "path/no-nat" : "path/no-reply", { link: exit, source }),
    ];
  }
  const isForwarded = from.kind !== "node" && to.kind !== "node";
  const effect = "the node does not forward IPv6";
  return [
    ...[entry, port].map((link) => () => host && portState(link, host)),
    () =>
      isForwarded && sysctls.read(FORWARDING) === "0"
        ? problemOf("host settings/sysctl", { effect, key: FORWARDING, value: 1, found: 0 })
        : undefined,
    () => misdirected(to, bridge),
    () => mtu(port, flow.size),
    () => filters(entry, "ingress"),
    () => filters(port, "egress"),
    () => linkState(routed),
    () => stalled(routed),
    () => unresolved(route),
    () => filters(routed, "egress"),
    ...[routed, port].map((link) => () => queues(link)),
    () => problemOf("path/ipv6", { to: to.ip, route: route.text }),
  ];
}
