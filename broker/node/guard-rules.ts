// The nftables rules that guard the bridge's ports, as text for nft 1.0.2 and later. The rules are fixed; only set elements change.

import { type Ip, type Mac, ipFamily } from "#core/address/address.ts";
import {
  type GrantRules,
  PARTNER_ISOLATION,
  partnerRules,
  proxyArpRules,
  sourceRules,
  strictRules,
} from "./grant-rules.ts";
import {
  ACCESS_TABLE,
  GUARD_TABLES,
  REQUEST_TABLE,
  SOURCE_TABLE,
  guardSets,
  setText,
} from "./guard-sets.ts";
import type { SetName, TableName } from "./port-kernel.ts";

export interface GuardRules {
  readonly bridge: string;
  /** The node's IPv4 subnets in CIDR notation, and their gateways. */
  readonly subnets: readonly string[];
  readonly gateways: readonly Ip[];
  readonly macCheck: boolean;
  readonly strict: boolean;
  /** VMs may come from other nodes with their addresses. */
  readonly isInCluster?: boolean;
  /** Set where a rule isolates ports in place of their flag. */
  readonly ruleIsolation: { readonly bridgeMac: Mac } | undefined;
  readonly grants?: GrantRules;
  /** Addresses of the metadata server that only pods may reach. */
  readonly metadata: readonly Ip[];
  /** What guests may reach on the node, such as `tcp/22` or `udp/5000-5010`. Undefined: everything. */
  readonly nodePorts: readonly string[] | undefined;
  /** DHCP requests that one port may send. Undefined: no limit. */
  readonly rate: { readonly burst: number; readonly perSecond: number } | undefined;
  /** Log groups. Undefined if the kernel cannot log. */
  readonly groups: { readonly requests: number; readonly reports: number } | undefined;
}

/** Log prefixes. A frame logged as `seen` or `unleased` has passed; the others were dropped. */
export type ReportPrefix = "seen" | "unleased" | "taken" | "peer" | "source" | "flood";

/** Bytes of a DHCP message by which its datagram is matched with its log record. */
export const MATCHED_BYTES = 512;
const LONGEST_HEADERS = 68;
const LONGEST_REQUEST = 1_500;
const TAGGED = "ether type { 0x8100, 0x88a8 }";
const ARP = "arp htype 1 arp ptype ip arp hlen 6 arp plen 4";

export function usesTable(
  { table }: TableName,
  { macCheck, strict, nodePorts, metadata }: GuardRules,
): boolean {
  if (table === ACCESS_TABLE.table) return strict || nodePorts !== undefined || metadata.length > 0;
  return table === REQUEST_TABLE.table || macCheck;
}

/** One transaction that replaces the tables in use and removes the others. */
export function guardText(
  rules: GuardRules,
  keysOf: (set: SetName) => readonly string[],
  tables: readonly TableName[] = GUARD_TABLES,
): string {
  const bodies = new Map([
    [REQUEST_TABLE, requestChains],
    [SOURCE_TABLE, sourceChains],
    [ACCESS_TABLE, accessChains],
  ]);
  const lines = [...bodies].flatMap(([name, chains]) => {
    if (!tables.includes(name)) return [];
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
  const { rate, groups, ruleIsolation, grants } = rules;
  const chains: string[] = [];
  const onRequest: string[] = [];
  const partners = grants?.hasPartners === true ? partnerRules(rules.strict) : [];
  if (grants?.bridgeMac !== undefined)
    chains.push(chain("proxy_arp", [hook("output", -360), ...proxyArpRules(grants.bridgeMac)]));
  if (rate !== undefined) {
    chains.push(
      perPort("asking", "1m"),
      perPort("flooding", "1h; counter"),
      ...reporting(rules, "flood", "drop"),
    );
    onRequest.push(
      `update @asking { iifname limit rate over ${rate.perSecond}/second burst ${rate.burst} packets } update @flooding { iifname } goto on_flood`,
    );
  }
  if (groups !== undefined)
    onRequest.push(`log group ${groups.requests} snaplen ${LONGEST_HEADERS + MATCHED_BYTES}`);
  if (ruleIsolation !== undefined) {
    // The bridge would copy a broadcast for every port. Without a shared port, the rules below would drop each copy.
    onRequest.push(
      `ip daddr 255.255.255.255 ip daddr != @flooded iifname @isolated ether daddr set ${ruleIsolation.bridgeMac}`,
    );
    chains.push(
      chain("isolation", [
        hook("forward", -360),
        // The frame was sent to the gateway. br_netfilter has translated its destination and bridges it.
        "meta pkttype host ether type ip accept",
        ...partners,
        "iifname @isolated oifname != @shared drop",
        "oifname @isolated iifname != @shared drop",
        "iifname . oifname @hairpin drop",
      ]),
    );
  } else if (partners.length > 0)
    chains.push(chain("partners", [hook("forward", -360), ...partners, ...PARTNER_ISOLATION]));
  if (onRequest.length > 0)
    chains.push(
      chain("on_request", onRequest),
      // This runs before the bridge learns an invented MAC.
      chain("requests", [
        hook("prerouting", -360),
        "udp dport 67 iifname != @elsewhere goto on_request",
      ]),
    );
  return chains;
}

function sourceChains(rules: GuardRules): readonly string[] {
  const servers = ["255.255.255.255", ...rules.gateways].join(", ");
  return [
    ...reporting(rules, "seen", "accept"),
    ...(rules.isInCluster === true ? reporting(rules, "unleased", "accept") : []),
    ...reporting(rules, "taken", "counter drop"),
    ...reporting(rules, "peer", "counter drop"),
    ...reporting(rules, "source", "counter drop"),
    chain("guest", [
      "iifname . ether saddr @macs ether type ip6 accept",
      `iifname . ether saddr @macs ${ARP} iifname . arp saddr ether @macs arp saddr ip 0.0.0.0 accept`,
      ...(rules.grants === undefined ? [] : sourceRules(rules.grants, rules.subnets, ARP)),
      // Every VM sends these before it has a lease. They are not worth a report.
      "ether type ip6 counter drop",
      "ip saddr { 0.0.0.0, 169.254.0.0/16 } counter drop",
      "arp saddr ip { 0.0.0.0, 169.254.0.0/16 } counter drop",
      "goto on_source",
    ]),
    chain("unplaced", [
      "iifname @pinned iifname . ether saddr != @peers goto on_peer",
      "iifname != @guarded ether saddr @stopped goto on_source",
      "ether saddr . ip saddr @waiting goto on_seen",
      `${ARP} ether saddr . arp saddr ip @waiting arp saddr ether . arp saddr ip @waiting goto on_seen`,
    ]),
    chain("request", [
      "iifname . ether saddr . ip saddr @addresses accept",
      "iifname @guarded ip saddr != 0.0.0.0 drop",
      "iifname . ether saddr @macs accept",
      "iifname @occupied drop",
      "iifname @pinned drop",
    ]),
    // This runs before other filters, and before the bridge learns where a MAC is.
    chain("sources", [
      hook("prerouting", -350),
      // Nearly every frame of a VM ends here.
      "ether type ip iifname . ether saddr . ip saddr @addresses accept",
      "iifname @elsewhere accept",
      // 802.1Q and 802.1ad. Versions of nft differ in whether the matches below see through a tag.
      `iifname @guarded ${TAGGED} goto on_source`,
      "iifname . ether saddr . ip saddr @addresses accept",
      // Receivers strip any number of tags with VLAN ID 0, so these could hide a source.
      `${TAGGED} @ll,112,16 & 0xfff == 0 goto on_source`,
      ...rules.gateways.flatMap((gateway) => [
        `ip saddr ${gateway} goto on_source`,
        `arp saddr ip ${gateway} goto on_source`,
      ]),
      "ether saddr @taken iifname . ether saddr != @macs goto on_taken",
      `iifname . ether saddr @macs ${ARP} iifname . arp saddr ether . arp saddr ip @addresses accept`,
      // From any source address: a restored VM renews a lease that the broker may not know.
      `ip daddr { ${servers} } udp sport 68 udp dport 67 accept`,
      "ether saddr . ip saddr @blocked goto on_source",
      "ether saddr . arp saddr ip @blocked goto on_source",
      "iifname != @occupied jump unplaced",
      "iifname @guarded goto guest",
      "ip saddr @leased iifname . ip saddr != @pods goto on_source",
      "arp saddr ip @leased iifname . arp saddr ip != @pods goto on_source",
      // A port that has never had a lease here is not checked, but a migrated VM on it must be found.
      ...(rules.isInCluster === true ? ["arp saddr ip != 0.0.0.0 goto on_unleased"] : []),
    ]),
    // Requests pass the check above with any source. Those with a false one are for the broker alone.
    chain("between_ports", [hook("forward", -350), "udp sport 68 udp dport 67 goto request"]),
    // The bridge floods a frame whose destination it has not learned. Other VMs must not receive it.
    chain("destinations", [
      hook("postrouting", -350),
      "oifname . ether daddr @macs accept",
      "ether daddr & 01:00:00:00:00:00 == 01:00:00:00:00:00 accept",
      "oifname @elsewhere accept",
      "ether daddr @taken drop",
      "udp sport 67 udp dport 68 accept",
      "oifname @occupied drop",
    ]),
  ];
}

function accessChains(rules: GuardRules): readonly string[] {
  const { bridge, subnets, strict, nodePorts, metadata } = rules;
  const fromGuests = [`iifname != "${bridge}" accept`, "ip saddr @pods accept"];
  const chains: string[] = [];
  if (metadata.length > 0)
    chains.push(
      chain("on_metadata", [
        ...fromGuests,
        // The clouds also serve DNS and NTP there.
        "udp dport { 53, 123 } accept",
        "tcp dport 53 accept",
        "counter drop",
      ]),
      // This runs before NAT, which may lead the request to a proxy on the node.
      chain("metadata", [
        hook("prerouting", -160),
        ...metadata.map(
          (ip) => `${ipFamily(ip) === 4 ? "ip" : "ip6"} daddr ${ip} goto on_metadata`,
        ),
      ]),
    );
  if (strict)
    chains.push(
      chain("between_guests", [
        hook("forward", -10),
        ...fromGuests,
        "ip saddr @plain accept",
        "ip daddr @plain accept",
        ...(rules.grants === undefined ? [] : strictRules(rules.grants, bridge)),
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
      `update @logged_${prefix} { iifname limit rate 2/second burst 32 packets } ${log}`,
      verdict,
    ]),
  ];
}

const hook = (name: string, priority: number): string =>
  `type filter hook ${name} priority ${priority}; policy accept;`;

/** The kernel allocates buckets by the size. A bridge has at most 1,024 ports, and deleted ones stay until their timeout. */
const perPort = (name: string, timeout: string): string =>
  `  set ${name} { type ifname; size 8192; flags dynamic,timeout; timeout ${timeout}; }`;

/** Whether nft reads the key as it is. An interface's name may hold quotes or a wildcard. */
export const isPlainKey = (key: string): boolean => /^[\w.: -]+$/.test(key);

const chain = (name: string, rules: readonly string[]): string =>
  [`  chain ${name} {`, ...rules.map((rule) => `    ${rule}`), "  }"].join("\n");
