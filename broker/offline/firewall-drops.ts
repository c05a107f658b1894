// What the host's firewalls drop of the packets that guests live by, for doctor: it looks while no broker runs, too.

import { toBrokerError } from "#core/errors.ts";
import {
  type Blocked,
  type ForwardingNode,
  type Path,
  describeDrop,
  dhcpRequest,
  forwardedPaths,
  relayedPaths,
  remedyFor,
  wholeTraffic,
} from "#broker/firewall/paths.ts";
import { OWN_CHAINS } from "#broker/linux/firewall.ts";
import { openLinks } from "#broker/linux/links.ts";
import { openNetlink } from "#broker/linux/netlink/netlink.ts";
import { blockedForAll } from "#broker/linux/packet-filters.ts";
import { openRouting } from "#broker/linux/routing.ts";
import { exitNics, someGuest } from "#broker/node/exits.ts";
import { blocksOf } from "#broker/setup/node-pool.ts";
import { type Ip, ipFromNumber } from "#core/address/address.ts";
import { containsIp, formatPrefix, prefixLast } from "#core/address/prefix.ts";
import { isCloud } from "#core/platforms.ts";
import { type Remedy, joinRemedies } from "#core/problems/row.ts";
import { remedyOf } from "#core/problems/table.ts";
import type { PoolFile } from "#state/pool-file.ts";

export interface FirewallDrop {
  readonly kind: Path["kind"];
  readonly what: string;
  /** Hook, table, chain and rule. */
  readonly where: string;
  readonly remedy: Remedy;
  /** It drops all TCP and UDP that guests send to other hosts, or every reply. */
  readonly isTotal?: boolean;
}

/** The first, a middle and the last address of the pool. A rule that drops all three is taken for a rule on every guest. */
export function sampleGuests(pool: PoolFile): readonly [Ip, ...Ip[]] {
  const [{ subnet, gateway }] = blocksOf(pool);
  const { ips = [] } = pool;
  const listed = [ips[ips.length >> 1], ips.at(-1)].filter((ip) => ip !== undefined);
  if (ips[0] !== undefined && ips.length > 1) return [ips[0], ...listed];
  const last = prefixLast(subnet) - 1n;
  const others = [(subnet.base + last) / 2n, last].map((value) =>
    ipFromNumber(subnet.family, value),
  );
  return [someGuest({ subnet, gateway }), ...others.filter((ip) => ip !== gateway)];
}

/** The paths through this node to the addresses that have moved away. A cloud routes those itself. */
export function pathsToMoved(bridge: string, pool: PoolFile): readonly Path[] {
  if (isCloud(pool.platform) || pool.primaryNIC === "") return [];
  return blocksOf(pool).flatMap(({ subnet }) => {
    const moved = pool.away.find((ip) => containsIp(subnet, ip));
    return moved === undefined
      ? []
      : relayedPaths(bridge, pool.primaryNIC, formatPrefix(subnet), moved);
  });
}

/** Without `node` only DHCP is looked at. What our own rules drop is wanted. Answers in words where rules cannot be read. */
export async function firewallDrops(
  bridge: string,
  node: (Omit<ForwardingNode, "guest"> & { readonly guests: readonly [Ip, ...Ip[]] }) | undefined,
  further: readonly Path[] = [],
): Promise<readonly FirewallDrop[] | string> {
  try {
    const exits = node && (await withExits(bridge, { ...node, guest: node.guests[0] }));
    const forwarded = (exits &&
      node.guests.map((guest) => forwardedPaths(bridge, { ...exits, guest }))) ?? [[]];
    const blocked = await blockedForAll(
      forwarded.map((paths) => [dhcpRequest(bridge), ...paths, ...further]),
    );
    const outbound = forwarded.map((paths) => paths.filter(({ kind }) => kind === "outbound"));
    const allOf = (protocol: "tcp" | "udp"): Promise<readonly Blocked[]> =>
      blockedForAll(outbound.map((paths) => paths.flatMap((one) => wholeTraffic(one, protocol))));
    // Pings alone are no way out. ufw forwards them whatever its default is.
    const [tcp, udp] = await Promise.all([allOf("tcp"), allOf("udp")]);
    const whole = tcp.filter(({ path }) => udp.some((other) => other.path.what === path.what));
    return dropsOf(blocked.filter(isForeign), whole.filter(isForeign));
  } catch (thrown) {
    return toBrokerError(thrown).message;
  }
}

const isForeign = ({ drop }: Blocked): boolean => !drop.chain.startsWith(OWN_CHAINS);

/** A rule that drops all traffic is one finding, whichever other paths it drops too. */
function dropsOf(blocked: readonly Blocked[], whole: readonly Blocked[]): readonly FirewallDrop[] {
  const total = Map.groupBy(whole, ({ drop }) => describeDrop(drop));
  const others = blocked.filter(
    ({ path, drop }) => path.kind === "dhcp" || !total.has(describeDrop(drop)),
  );
  const groups = [
    ...others.filter(({ path }) => path.kind === "dhcp").map((one) => [one]),
    ...total.values(),
    ...others.filter(({ path }) => path.kind !== "dhcp").map((one) => [one]),
  ];
  const offered = new Set<string>();
  return groups.flatMap(([first, ...more]) => {
    if (first === undefined) return [];
    const own = remedyFor(first);
    const further = new Map(more.map(remedyFor).map((remedy) => [remedy.next, remedy]));
    further.delete(own.next);
    // firewalld's commands fail when they are run twice.
    const remedy = offered.has(own.next)
      ? remedyOf("other firewalls/same")
      : own.commands.length === 0
        ? own
        : joinRemedies([own, ...further.values()]);
    offered.add(own.next);
    return {
      kind: first.path.kind,
      what: [first, ...more].map(({ path }) => path.what).join(" and "),
      where: describeDrop(first.drop),
      remedy,
      isTotal: whole.includes(first),
    };
  });
}

export async function withExits(bridge: string, node: ForwardingNode): Promise<ForwardingNode> {
  await using netlink = openNetlink();
  const links = await openLinks(netlink).observe();
  const sender = { bridge, guest: node.guest };
  return { ...node, exitNics: await exitNics(sender, links, openRouting(netlink)) };
}
