// The nftables rules that guard the bridge's ports, as text for nft 1.0.2 and later. The rules are fixed; only set elements change.

import type { Ip } from "#core/address/address.ts";
import type { SetName, TableName } from "./port-kernel.ts";

/** Limits and logs DHCP requests. It also stores the state of ports, which must last exactly as long as the boot. */
export const REQUEST_TABLE: TableName = { family: "bridge", table: "cocoon-net-dhcp" };
/** The MAC and address check. */
export const SOURCE_TABLE: TableName = { family: "bridge", table: "cocoon-net" };
/** Strict isolation and access to the node. */
const ACCESS_TABLE: TableName = { family: "inet", table: "cocoon-net-guests" };
export const GUARD_TABLES: readonly TableName[] = [REQUEST_TABLE, SOURCE_TABLE, ACCESS_TABLE];

const [PORT, MAC, IP, NUMBER] = ["iface_index", "ether_addr", "ipv4_addr", "mark"] as const;
const setIn = (table: TableName, set: string, ...type: SetName["type"]): SetName => ({
  ...table,
  set,
  type,
});

export const guardSets = {
  /** Ports of other bridges, once for each table. */
  unlimited: setIn(REQUEST_TABLE, "elsewhere", PORT),
  elsewhere: setIn(SOURCE_TABLE, "elsewhere", PORT),
  /** Port, epoch and first MAC. */
  occupants: setIn(REQUEST_TABLE, "occupants", NUMBER, NUMBER, MAC),
  /** MAC, port, the first MAC of its VM, and the second in which it departed or 0. */
  placements: setIn(REQUEST_TABLE, "placements", MAC, NUMBER, MAC, NUMBER),
  /** VM ports, and those of them that have had their first MAC. */
  guarded: setIn(SOURCE_TABLE, "guarded", PORT),
  occupied: setIn(SOURCE_TABLE, "occupied", PORT),
  /** MACs that belong to one port, and those ports. */
  taken: setIn(SOURCE_TABLE, "taken", MAC),
  macs: setIn(SOURCE_TABLE, "macs", PORT, MAC),
  /** MACs of VMs whose port has lost its carrier. */
  stopped: setIn(SOURCE_TABLE, "stopped", MAC),
  /** Veths that need a lease for any MAC but their peer's, and those peers. */
  pinned: setIn(SOURCE_TABLE, "pinned", PORT),
  peers: setIn(SOURCE_TABLE, "peers", PORT, MAC),
  /** Addresses that belong to one port, and those ports. */
  leased: setIn(SOURCE_TABLE, "leased", IP),
  addresses: setIn(SOURCE_TABLE, "addresses", PORT, MAC, IP),
  podAddresses: setIn(SOURCE_TABLE, "pods", PORT, IP),
  /** Leases whose MAC is on no port now. */
  waiting: setIn(SOURCE_TABLE, "waiting", MAC, IP),
  /** Former holders of leases that were reused early. */
  blocked: setIn(SOURCE_TABLE, "blocked", MAC, IP),
  pods: setIn(ACCESS_TABLE, "pods", IP),
} as const;

export interface GuardRules {
  readonly bridge: string;
  /** The node's IPv4 subnets in CIDR notation, and their gateways. */
  readonly subnets: readonly string[];
  readonly gateways: readonly Ip[];
  readonly macCheck: boolean;
  readonly strict: boolean;
  /** What guests may reach on the node, such as `tcp/22` or `udp/5000-5010`. Undefined: everything. */
  readonly nodePorts: readonly string[] | undefined;
  /** DHCP requests that one port may send. Undefined: no limit. */
  readonly rate: { readonly burst: number; readonly perSecond: number } | undefined;
  /** Log groups. Undefined if the kernel cannot log. */
  readonly groups: { readonly requests: number; readonly reports: number } | undefined;
}

/** Log prefixes. A frame logged as `seen` has passed; the others were dropped. */
export type ReportPrefix = "seen" | "taken" | "peer" | "source" | "flood";

/** Bytes of a DHCP message by which its datagram is matched with its log record. */
export const MATCHED_BYTES = 512;
const LONGEST_HEADERS = 68;
const LONGEST_REQUEST = 1_500;
const TAGGED = "ether type { 0x8100, 0x88a8 }";
const ARP = "arp htype 1 arp ptype ip arp hlen 6 arp plen 4";

export function usesTable(
  { table }: TableName,
  { macCheck, strict, nodePorts }: GuardRules,
): boolean {
  if (table === ACCESS_TABLE.table) return strict || nodePorts !== undefined;
  return table === REQUEST_TABLE.table || macCheck;
}

/** One transaction that replaces the tables in use and removes the others. */
export function guardText(rules: GuardRules, keysOf: (set: SetName) => readonly string[]): string {
  const bodies = new Map([
    [REQUEST_TABLE, requestChains],
    [SOURCE_TABLE, sourceChains],
    [ACCESS_TABLE, accessChains],
  ]);
  const lines = [...bodies].flatMap(([name, chains]) => {
    const table = `table ${name.family} ${name.table}`;
    if (!usesTable(name, rules)) return [table, `delete ${table}`];
    const sets = Object.values(guardSets).filter((set) => set.table === name.table);
    return [
      table,
      `delete ${table}`,
      `${table} {`,
      ...sets.map((set) => setText(set, keysOf(set))),
      ...chains(rules),
      "}",
    ];
  });
  return `${lines.join("\n")}\n`;
}

function requestChains(rules: GuardRules): readonly string[] {
  const { rate, groups } = rules;
  const chains: string[] = [];
  if (rate !== undefined)
    chains.push(
      perPort("asking", "1m"),
      perPort("flooding", "1h; counter"),
      ...reporting(rules, "flood", "drop"),
      // This runs before the bridge learns an invented MAC.
      chain("requests", [
        hook("prerouting", -360),
        `udp dport 67 iif != @elsewhere update @asking { iif limit rate over ${rate.perSecond}/second burst ${rate.burst} packets } update @flooding { iif } goto on_flood`,
      ]),
    );
  if (groups !== undefined)
    chains.push(
      chain("arrivals", [
        hook("input", -360),
        `udp dport 67 iif != @elsewhere log group ${groups.requests} snaplen ${LONGEST_HEADERS + MATCHED_BYTES}`,
      ]),
    );
  return chains;
}

function sourceChains(rules: GuardRules): readonly string[] {
  const servers = ["255.255.255.255", ...rules.gateways].join(", ");
  return [
    ...reporting(rules, "seen", "accept"),
    ...reporting(rules, "taken", "counter drop"),
    ...reporting(rules, "peer", "counter drop"),
    ...reporting(rules, "source", "counter drop"),
    chain("guest", [
      "iif . ether saddr @macs ether type ip6 accept",
      `iif . ether saddr @macs ${ARP} iif . arp saddr ether @macs arp saddr ip 0.0.0.0 accept`,
      // Every VM sends these before it has a lease. They are not worth a report.
      "ether type ip6 counter drop",
      "ip saddr { 0.0.0.0, 169.254.0.0/16 } counter drop",
      "arp saddr ip { 0.0.0.0, 169.254.0.0/16 } counter drop",
      "goto on_source",
    ]),
    chain("unplaced", [
      "iif @pinned iif . ether saddr != @peers goto on_peer",
      "iif != @guarded ether saddr @stopped goto on_source",
      "ether saddr . ip saddr @waiting goto on_seen",
      `${ARP} ether saddr . arp saddr ip @waiting arp saddr ether . arp saddr ip @waiting goto on_seen`,
    ]),
    chain("request", [
      "iif . ether saddr . ip saddr @addresses accept",
      "iif @guarded ip saddr != 0.0.0.0 drop",
      "iif . ether saddr @macs accept",
      "iif @occupied drop",
      "iif @pinned drop",
    ]),
    // This runs before other filters, and before the bridge learns where a MAC is.
    chain("sources", [
      hook("prerouting", -350),
      "iif @elsewhere accept",
      // 802.1Q and 802.1ad. Versions of nft differ in whether the matches below see through a tag.
      `iif @guarded ${TAGGED} goto on_source`,
      "iif . ether saddr . ip saddr @addresses accept",
      // Receivers strip any number of tags with VLAN ID 0, so these could hide a source.
      `${TAGGED} @ll,112,16 & 0xfff == 0 goto on_source`,
      ...rules.gateways.flatMap((gateway) => [
        `ip saddr ${gateway} goto on_source`,
        `arp saddr ip ${gateway} goto on_source`,
      ]),
      "ether saddr @taken iif . ether saddr != @macs goto on_taken",
      `iif . ether saddr @macs ${ARP} iif . arp saddr ether . arp saddr ip @addresses accept`,
      // From any source address: a restored VM renews a lease that the broker may not know.
      `ip daddr { ${servers} } udp sport 68 udp dport 67 accept`,
      "ether saddr . ip saddr @blocked goto on_source",
      "ether saddr . arp saddr ip @blocked goto on_source",
      "iif != @occupied jump unplaced",
      "iif @guarded goto guest",
      "ip saddr @leased iif . ip saddr != @pods goto on_source",
      "arp saddr ip @leased iif . arp saddr ip != @pods goto on_source",
    ]),
    // Requests pass the check above with any source. Those with a false one are for the broker alone.
    chain("between_ports", [hook("forward", -350), "udp sport 68 udp dport 67 goto request"]),
    // The bridge floods a frame whose destination it has not learned. Other VMs must not receive it.
    chain("destinations", [
      hook("postrouting", -350),
      "ether daddr & 01:00:00:00:00:00 == 01:00:00:00:00:00 accept",
      "oif . ether daddr @macs accept",
      "oif @elsewhere accept",
      "ether daddr @taken drop",
      "udp sport 67 udp dport 68 accept",
      "oif @occupied drop",
    ]),
  ];
}

function accessChains({ bridge, subnets, strict, nodePorts }: GuardRules): readonly string[] {
  const fromGuests = [`iifname != "${bridge}" accept`, "ip saddr @pods accept"];
  const chains: string[] = [];
  if (strict)
    chains.push(
      chain("between_guests", [
        hook("forward", -10),
        ...fromGuests,
        ...subnets.map(
          (subnet) => `oifname "${bridge}" ip daddr ${subnet} ip daddr != @pods counter drop`,
        ),
      ]),
    );
  if (nodePorts !== undefined)
    chains.push(
      chain("to_node", [
        hook("input", -10),
        ...fromGuests,
        "ct direction reply accept",
        "udp dport 67 accept",
        "icmp type echo-request accept",
        "icmpv6 type { echo-request, nd-neighbor-solicit, nd-neighbor-advert } accept",
        ...nodePorts.map(
          (port) =>
            `${port.includes("/") ? port.replace("/", " dport ") : `tcp dport ${port}`} accept`,
        ),
        "counter drop",
      ]),
    );
  return chains;
}

/** A chain that logs a few frames a second for each port, and then gives its verdict. */
function reporting(
  { groups }: GuardRules,
  prefix: ReportPrefix,
  verdict: string,
): readonly string[] {
  if (groups === undefined) return [chain(`on_${prefix}`, [verdict])];
  // The broker serves a request that was dropped because of outdated facts.
  const bytes = prefix === "taken" ? LONGEST_REQUEST : LONGEST_HEADERS;
  const log = `log prefix "${prefix}" group ${groups.reports} snaplen ${bytes}`;
  return [
    perPort(`logged_${prefix}`, "1m"),
    chain(`on_${prefix}`, [
      `update @logged_${prefix} { iif limit rate 2/second burst 32 packets } ${log}`,
      verdict,
    ]),
  ];
}

const hook = (name: string, priority: number): string =>
  `type filter hook ${name} priority ${priority}; policy accept;`;

/** The kernel allocates buckets by the size. A bridge has at most 1,024 ports, and deleted ones stay until their timeout. */
const perPort = (name: string, timeout: string): string =>
  `  set ${name} { type iface_index; size 8192; flags dynamic,timeout; timeout ${timeout}; }`;

const setText = ({ set, type }: SetName, keys: readonly string[]): string =>
  `  set ${set} { type ${type.join(" . ")};${keys.length === 0 ? "" : ` elements = { ${keys.join(", ")} };`} }`;

const chain = (name: string, rules: readonly string[]): string =>
  [`  chain ${name} {`, ...rules.map((rule) => `    ${rule}`), "  }"].join("\n");
