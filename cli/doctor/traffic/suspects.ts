// Reads what may have stopped a packet that no traced rule dropped. Each suspect returns the fault, or undefined.

import { type Path as FilterPath, describeDrop, remedyFor } from "#broker/firewall/paths.ts";
import { type Route, routeFault, spanningTree } from "#broker/linux/host-settings.ts";
import { type LinkFacts, linesFrom, readFilters, readQueues } from "#broker/linux/link-facts.ts";
import { blockedPaths } from "#broker/linux/packet-filters.ts";
import { ipFamily } from "#core/address/address.ts";
import type { Report } from "#core/problems/row.ts";
import { problemOf } from "#core/problems/table.ts";
import type { End, Journey } from "./journey.ts";

export type Suspicion = Promise<Report | undefined>;
export type Suspect = () => Suspicion | Report | undefined;

/** A link that is down, or without a carrier. */
export function linkState(facts: LinkFacts | undefined): Report | undefined {
  if (facts === undefined) return undefined;
  const { ifname: link, flags } = facts;
  if (!flags.includes("UP")) return problemOf("path/link-down", { link });
  return flags.includes("LOWER_UP") ? undefined : problemOf("path/no-carrier", { link });
}

/** A guest's port that does not forward. */
export async function portState(facts: LinkFacts | undefined, bridge: LinkFacts): Suspicion {
  if (facts === undefined) return undefined;
  const port = facts.ifname;
  const { state = "forwarding", locked } = facts.linkinfo?.info_slave_data ?? {};
  if (facts.master !== bridge.ifname)
    return problemOf("path/off-bridge", { port, bridge: bridge.ifname });
  const down = linkState(facts) ?? linkState(bridge);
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

/** A filter that only classifies or mirrors lets the packet go on. A BPF program may do anything. */
const DROPS = /\b(drop|shot|stolen)\b/;
const MAY_DROP = /\b(drop|shot|stolen|bpf)\b/;

export async function filters(
  link: LinkFacts | undefined,
  direction: "ingress" | "egress",
  actions: RegExp = MAY_DROP,
): Suspicion {
  if (link === undefined) return undefined;
  const found = [
    ...(await readFilters(link.ifname, direction)),
    ...(direction === "egress" ? await readFilters(link.ifname, "root") : []),
  ];
  const filter = found.find((one) => actions.test(one));
  if (filter !== undefined)
    return problemOf("path/filter", { link: link.ifname, direction, filter });
  return direction === "ingress" && link.xdp !== undefined
    ? problemOf("path/xdp", { link: link.ifname })
    : undefined;
}

/** A queue that holds packets, or else one that has dropped some. */
export async function queues(link: LinkFacts | undefined): Suspicion {
  if (link === undefined) return undefined;
  const all = await readQueues(link.ifname);
  const queue =
    all.findLast(({ waiting }) => waiting > 0) ?? all.findLast(({ dropped }) => dropped > 0);
  return queue && problemOf("path/queue", { link: link.ifname, ...queue });
}

/** What stops the link's ARP requests too. A BPF program, or earlier drops of a queue that sends, prove too little. */
export async function stalled(link: LinkFacts | undefined): Suspicion {
  if (link === undefined) return undefined;
  const queue = (await readQueues(link.ifname)).findLast(
    ({ sent, dropped, waiting }) => waiting > 0 || (sent === 0 && dropped > 0),
  );
  if (queue !== undefined) return problemOf("path/queue", { link: link.ifname, ...queue });
  return filters(link, "egress", DROPS);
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
