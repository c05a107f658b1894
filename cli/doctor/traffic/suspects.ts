// Reads what may have stopped a packet that no traced rule dropped. Each suspect returns the fault, or undefined.

import {
  OUTSIDE,
  type Path as FilterPath,
  describeDrop,
  remedyFor,
} from "#broker/firewall/paths.ts";
import { type Route, lookUpRoute, routeFault, spanningTree } from "#broker/linux/host-settings.ts";
import { type LinkFacts, linesFrom } from "#broker/linux/link-facts.ts";
import { linkState } from "#broker/linux/link-faults.ts";
import { blockedPaths } from "#broker/linux/packet-filters.ts";
import { askNeighbour } from "#broker/linux/uplink.ts";
import { ipFamily } from "#core/address/address.ts";
import type { Report } from "#core/problems/row.ts";
import { problemOf } from "#core/problems/table.ts";
import type { End, Journey } from "./journey.ts";

export type Suspicion = Promise<Report | undefined>;
export type Suspect = () => Suspicion | Report | undefined;

/** A guest's port that does not forward. */
export async function portState(facts: LinkFacts | undefined, bridge: LinkFacts): Suspicion {
  if (facts === undefined) return undefined;
  const port = facts.ifname;
  const { state = "forwarding", locked } = facts.linkinfo?.info_slave_data ?? {};
  if (facts.master !== bridge.ifname)
    return problemOf("path/off-bridge", { port, bridge: bridge.ifname });
  // A bridge loses its carrier with its last forwarding port.
  const isPortsFault = state !== "forwarding" && bridge.flags.includes("UP");
  const down = linkState(facts) ?? (isPortsFault ? undefined : linkState(bridge));
  if (down !== undefined) return down;
  if (state !== "forwarding")
    return spanningTree(bridge) ?? problemOf("path/port-state", { port, state });
  if (locked === true) return problemOf("path/port-locked", { port });
  if (bridge.linkinfo?.info_data?.vlan_filtering !== 1) return undefined;
  const untagged = async (link: string) =>
    /(\d+) PVID Egress Untagged/.exec(
      (await linesFrom("bridge", "vlan", "show", "dev", link)).join(),
    )?.[1] ?? "none";
  const [own, wanted] = [await untagged(port), await untagged(bridge.ifname)];
  return own === wanted
    ? undefined
    : problemOf("path/vlan", { port, own, wanted, bridge: bridge.ifname });
}

export const mtu = (link: LinkFacts | undefined, size = 0): Report | undefined =>
  link !== undefined && link.mtu < size
    ? problemOf("path/mtu", { link: link.ifname, mtu: link.mtu, size })
    : undefined;

/** The node sends the guest's frames to another MAC, or the bridge sends them to another port or to none. */
export async function misdirected({ ip, mac, link, kind }: End, bridge: string): Suspicion {
  if (kind !== "guest" || mac === undefined) return undefined;
  const [entry] = await linesFrom("ip", "neighbour", "show", ip, "dev", bridge);
  if (entry?.includes(" lladdr ") === true && !entry.includes(mac))
    return problemOf("path/neighbour", { entry, mac });
  const [learned] = await linesFrom("bridge", "fdb", "get", mac, "br", bridge);
  if (learned === undefined) {
    const flags = await linesFrom("bridge", "-details", "link", "show", "dev", link ?? "");
    return / flood off/.test(flags.join(" "))
      ? problemOf("path/not-flooded", { port: link ?? "", mac })
      : undefined;
  }
  return learned.includes(` dev ${link} `)
    ? undefined
    : problemOf("path/forwarding-entry", { entry: learned, port: link ?? "" });
}

/** The kernel refuses packets that arrive from one of the node's own addresses. */
export async function ownAddress(ip: End["ip"]): Suspicion {
  const [line] = await linesFrom("ip", `-${ipFamily(ip)}`, "-brief", "address", "show", "to", ip);
  const link = line?.split(/[ @]/)[0];
  return link === undefined ? undefined : problemOf("path/own-address", { ip, link });
}

/** The next hop does not answer ARP. */
export async function unresolved({ to, exit = "", text }: Route): Suspicion {
  const hop = / via (\S+)/.exec(text)?.[1] ?? to;
  const [entry = ""] = await linesFrom("ip", "neighbour", "show", hop, "dev", exit);
  const question = hop.includes(":") ? "neighbour discovery" : "ARP";
  return /FAILED|INCOMPLETE/.test(entry)
    ? problemOf("path/unresolved", { hop, question, link: exit })
    : undefined;
}

/** The subnet of another bridge on the node, such as docker0, covers the target, and the target is not on that bridge. */
export async function coveringBridge(route: Route, links: readonly LinkFacts[]): Suspicion {
  const { from, to, entry, exit, text } = route;
  const link = links.find(({ ifname }) => ifname === exit);
  if (link?.linkinfo?.info_kind !== "bridge" || exit === entry || text.includes(" via "))
    return undefined;
  const isUplink = (await lookUpRoute({ from, to: OUTSIDE, entry })).exit === exit;
  if (isUplink || (await askNeighbour(link, to)) !== undefined) return undefined;
  const routes = await linesFrom("ip", "-4", "route", "show", "match", to, "dev", link.ifname);
  return problemOf("path/covered", {
    to,
    link: link.ifname,
    range: routes.at(-1)?.split(" ")[0] ?? to,
  });
}

export async function wrongRoute(route: Route, { to }: Journey, bridge: string): Suspicion {
  const isRight = {
    guest: route.exit === bridge && !route.text.includes(" via "),
    node: route.exit === "",
    remote: route.exit !== undefined,
  }[to.kind];
  return isRight ? undefined : routeFault(route);
}

export async function ipsecPolicy(): Suspicion {
  const text = (await linesFrom("ip", "-oneline", "xfrm", "policy")).map((line) =>
    line.replaceAll(" \\ ", " "),
  );
  const policy =
    text.find((line) => line.includes("action block")) ??
    text.find((line) => line.includes(" tmpl "));
  return policy === undefined ? undefined : problemOf("path/ipsec", { policy });
}

/** Reads the rules that the kernel cannot trace. With `isTraced`, only those of legacy iptables are left. */
export async function untracedRule(path: FilterPath, isTraced: boolean): Suspicion {
  const [found] = await blockedPaths([path], true, isTraced ? "legacy" : "all").catch(() => []);
  if (found === undefined) return undefined;
  const report = problemOf("path/untraced-rule", { rule: describeDrop(found.drop) });
  return path.kind === "dhcp" ? { ...report, ...remedyFor(found) } : report;
}
