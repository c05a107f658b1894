// The packets that guests live by, and how a firewall that drops one is told to let it pass.

import { type Ip, ip } from "#core/address/address.ts";
import type { Remedy } from "#core/problems/row.ts";
import { remedyOf } from "#core/problems/table.ts";
import type { Drop, Traffic } from "./find-drop.ts";

export interface Path extends Traffic {
  readonly kind: "dhcp" | "outbound" | "reply" | "inbound" | "relayed";
  /** What is dropped, in words. */
  readonly what: string;
  readonly bridge: string;
  readonly hooks: readonly string[];
  /** Of a relayed packet: the block of the moved address. */
  readonly subnet?: string;
}
export interface Blocked {
  readonly path: Path;
  readonly drop: Drop;
}

/** An address that is nobody's neighbour. */
const FAR_AWAY = "8.8.8.8";
/** Stands for any other host where the kernel is asked. It is reserved for documentation (RFC 5737), so no host has it. */
export const OUTSIDE = ip("203.0.113.213");
const fresh = { out: "", family: "ip", state: "new", status: "none", mark: "0" } as const;
const connection = {
  ...fresh,
  protocol: "tcp",
  sourcePort: "40000",
  destinationPort: "443",
  cast: "unicast",
};

export const dhcpRequest = (bridge: string): Path => ({
  kind: "dhcp",
  what: `DHCP requests on ${bridge}`,
  bridge,
  hooks: ["prerouting", "input"],
  packet: {
    ...fresh,
    in: bridge,
    protocol: "udp",
    source: "0.0.0.0",
    destination: "255.255.255.255",
    sourcePort: "68",
    destinationPort: "67",
    cast: "broadcast",
  },
});

/** `exit` is empty for a server on the node. */
export const dnsQuery = (bridge: string, guest: Ip, server: Ip, exit: string): Path => ({
  kind: "outbound",
  what: `DNS queries to ${server}`,
  bridge,
  hooks: ["prerouting", exit === "" ? "input" : "forward"],
  packet: {
    ...fresh,
    in: bridge,
    out: exit,
    protocol: "udp",
    source: guest,
    destination: server,
    sourcePort: "40000",
    destinationPort: "53",
    cast: exit === "" ? "local" : "unicast",
  },
});

export interface ForwardingNode {
  /** An address of the pool. */
  readonly guest: Ip;
  readonly primaryNic: string;
  readonly secondaryNics: readonly string[];
  /** The interfaces of the default routes. The primary NIC if there is none. */
  readonly exitNics?: readonly string[];
}

/** A guest's ways out, and the way to it by the NICs through which the VPC delivers. */
export function forwardedPaths(
  bridge: string,
  { guest, primaryNic, secondaryNics, exitNics = [] }: ForwardingNode,
): readonly Path[] {
  if (primaryNic === "") return [];
  const common = { bridge, hooks: ["prerouting", "forward"] };
  const exits = exitNics.length === 0 ? [primaryNic] : exitNics;
  const delivering = secondaryNics.length === 0 ? [primaryNic] : secondaryNics;
  return [
    ...exits.map((nic): Path => ({
      ...common,
      kind: "outbound",
      what: `packets from ${bridge} to ${nic}`,
      packet: { ...connection, in: bridge, out: nic, source: guest, destination: FAR_AWAY },
    })),
    ...delivering.map((nic): Path => {
      const into = { in: nic, out: bridge, source: FAR_AWAY, destination: guest };
      return {
        ...common,
        kind: "inbound",
        what: `new connections from ${nic} to ${bridge}`,
        packet: { ...connection, ...into },
      };
    }),
  ];
}

/** Every packet of the protocol that a guest sends on this outbound path, and every reply. */
export function wholeTraffic(outbound: Path, protocol: "tcp" | "udp"): readonly Path[] {
  const { bridge } = outbound;
  const packet = { ...outbound.packet, protocol };
  const open = ["sourcePort", "destinationPort", "mark"] as const;
  const back = { in: packet.out, out: bridge, destination: packet.source };
  return [
    { ...outbound, packet, open: [...open, "destination"] },
    {
      kind: "reply",
      what: `replies from ${packet.out} to ${bridge}`,
      bridge,
      // Before NAT, a reply has the node's address.
      hooks: ["forward"],
      packet: { ...packet, ...back, state: "established" },
      open: [...open, "source", "status"],
    },
  ];
}

/**
 * An outside host's packets to an address that has moved from `subnet` to another node. They enter and leave by `nic`. The replies
 * bypass this node, so conntrack takes every TCP segment after the SYN for invalid.
 */
export const relayedPaths = (bridge: string, nic: string, subnet: string, moved: Ip): Path[] =>
  ["new", "invalid"].map((state) => ({
    kind: "relayed",
    what: `one-way flows (state ${state.toUpperCase()}) to VMs that moved away from ${subnet}`,
    bridge,
    subnet,
    hooks: ["prerouting", "forward"],
    packet: { ...connection, state, in: nic, out: nic, source: FAR_AWAY, destination: moved },
  }));

/** For example `hook input, table inet firewalld, chain filter_INPUT: reject with icmpx admin-prohibited`. */
export function describeDrop({ table, hook, base, chain, rule }: Drop): string {
  const where = table.program === "nft" ? table.name : `${table.name} of ${table.program}`;
  const chains = base === chain ? chain : `${chain} (from ${base})`;
  return `hook ${hook}, table ${where}, chain ${chains}: ${rule}`;
}

/** Lets the packets pass, and leaves the operator's other rules in force. We never run it. */
export function remedyFor({ path, drop }: Blocked): Remedy {
  const { kind, bridge } = path;
  const { table, base, chain, place } = drop;
  if (kind === "relayed" && table.name === "inet firewalld")
    return remedyOf("other firewalls/relayed");
  const key = kind === "inbound" ? "other firewalls/accept-inbound" : "other firewalls/accept";
  const accept = () => remedyOf(key, { command: acceptCommand(path, drop) });
  // The rules after it still judge the first packet of each connection.
  if (kind === "relayed" && path.packet.state === "invalid") return accept();
  if (kind !== "reply" && table.name === "inet firewalld") {
    if (kind === "inbound") return remedyOf("other firewalls/firewalld-inbound", { bridge });
    const hasZone = table.chains.has("filter_IN_cocoon-net");
    return remedyOf(hasZone ? "other firewalls/firewalld-zone" : "other firewalls/firewalld", {
      bridge,
    });
  }
  // ufw appends these to the operator's rules.
  if (
    kind !== "relayed" &&
    kind !== "reply" &&
    table.chains.has("ufw-before-input") &&
    (place === undefined || /^ufw-(?!user)/.test(chain))
  ) {
    const words = {
      dhcp: ["allow", "in", "on", bridge, "to", "any", "port", "67", "proto", "udp"],
      outbound: ["route", "allow", "in", "on", bridge],
      inbound: ["route", "allow", "out", "on", bridge],
    }[kind];
    return kind === "inbound"
      ? remedyOf(key, { command: ["ufw", ...words] })
      : remedyOf("other firewalls/ufw", { words });
  }
  const isLast =
    place === undefined ||
    (chain === base && table.chains.get(chain)?.rules.at(-1)?.place === place);
  if (!isLast && kind !== "dhcp") return remedyOf("other firewalls/rule");
  return accept();
}

/** The new rule stands right before the rule that drops, or at the end of a chain whose policy drops. */
function acceptCommand(path: Path, { table, chain, place }: Drop): readonly string[] {
  const { nft, iptables } = matchOf(path);
  if (table.program === "nft") {
    const where = `rule ${table.name} ${chain}`;
    return [
      "nft",
      `${place === undefined ? `add ${where}` : `insert ${where} position ${place}`} ${nft} accept`,
    ];
  }
  const where = place === undefined ? ["-A", chain] : ["-I", chain, String(place)];
  return [table.program, "-t", table.name, ...where, ...iptables, "-j", "ACCEPT"];
}

function matchOf({ kind, bridge, subnet = "", packet: { in: nic, state } }: Path) {
  return {
    dhcp: {
      nft: `iifname "${bridge}" udp dport 67`,
      iptables: ["-i", bridge, "-p", "udp", "--dport", "67"],
    },
    outbound: { nft: `iifname "${bridge}"`, iptables: ["-i", bridge] },
    reply: {
      nft: `oifname "${bridge}" ct state established,related`,
      iptables: ["-o", bridge, "-m", "conntrack", "--ctstate", "ESTABLISHED,RELATED"],
    },
    inbound: { nft: `oifname "${bridge}"`, iptables: ["-o", bridge] },
    // Before the routing decision, a rule cannot match the interface by which a packet leaves.
    relayed: {
      nft: `iifname "${nic}" ip daddr ${subnet} ct state ${state}`,
      iptables: ["-i", nic, "-d", subnet, "-m", "conntrack", "--ctstate", state.toUpperCase()],
    },
  }[kind];
}
