// The nftables rules that guard the bridge's ports, as text for nft 1.0.2 and later. The rules are fixed; only set elements change.

import type { Mac } from "#core/address/address.ts";
import { type AccessRules, accessChains, restrictsAccess } from "./access-rules.ts";
import {
  PARTNER_ISOLATION,
  partnerRules,
  proxyArpRules,
  sourceRules,
  untrackedRules,
} from "./grant-rules.ts";
import {
  ACCESS_TABLE,
  GUARD_TABLES,
  REQUEST_TABLE,
  SOURCE_TABLE,
  guardSets,
  setText,
  twinSets,
} from "./guard-sets.ts";
import {
  CHECKED,
  DISCOVERY,
  IPV6_ENTRY,
  LINK_LOCAL,
  OWN_PROBES,
  discoveryChains,
  linkRules,
  routerChains,
} from "./ipv6-rules.ts";
import type { SetName, TableName } from "./port-kernel.ts";
import { type RuleFamily, chain, familiesOf, hook, perPort } from "./rule-text.ts";

export interface GuardRules extends AccessRules {
  readonly macCheck: boolean;
  /** VMs may come from other nodes with their addresses. */
  readonly isInCluster?: boolean;
  /** Whether br_netfilter passes the bridge's frames to the IPv4 rules. */
  readonly isFiltered?: boolean;
  /** Set where a rule isolates ports in place of their flag. */
  readonly ruleIsolation: { readonly bridgeMac: Mac } | undefined;
  /** DHCP requests that one port may send. Undefined: no limit. */
  readonly rate: { readonly burst: number; readonly perSecond: number } | undefined;
  /** Log groups. Undefined if the kernel cannot log. */
  readonly groups: { readonly requests: number; readonly reports: number } | undefined;
}

/** Log prefixes. A frame logged as `seen` or `unleased` has passed. One logged as `solicit` or `local` may pass. The others were dropped. */
export type ReportPrefix =
  | "seen"
  | "unleased"
  | "solicit"
  | "local"
  | "taken"
  | "peer"
  | "source"
  | "flood";

/** Bytes of a DHCP message by which its datagram is matched with its log record. */
export const MATCHED_BYTES = 512;
const LONGEST_HEADERS = 68;
const LONGEST_REQUEST = 1_500;
const TAGGED = "ether type { 0x8100, 0x88a8 }";
const ARP = "arp htype 1 arp ptype ip arp hlen 6 arp plen 4";

/** Whether rules read the table's sets. This does not change while the broker runs. */
export function usesSets({ table }: TableName, rules: GuardRules): boolean {
  if (table === ACCESS_TABLE.table) return restrictsAccess(rules);
  return table === REQUEST_TABLE.table || rules.macCheck;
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
  const hasIpv6 = rules.ipv6Prefix !== undefined;
  const all = [...Object.values(guardSets), ...twinSets.values()].filter(
    ({ type }) => hasIpv6 || !type.includes("ipv6_addr"),
  );
  const lines = [...bodies].flatMap(([name, chains]) => {
    if (!tables.includes(name)) return [];
    const table = `table ${name.family} ${name.table}`;
    if (!usesSets(name, rules) && !(hasIpv6 && name === ACCESS_TABLE))
      return [table, `delete ${table}`];
    const sets = all.filter((set) => set.table === name.table);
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
  const { rate, groups, ruleIsolation, grants, ipv6Prefix } = rules;
  const chains = [...OWN_PROBES];
  const limit = (set: string): string[] =>
    rate === undefined
      ? []
      : [
          `update @${set} { iifname limit rate over ${rate.perSecond}/second burst ${rate.burst} packets } update @flooding { iifname } goto on_flood`,
        ];
  const onRequest = limit("asking");
  const partners = grants?.hasPartners === true ? partnerRules(rules.strict) : [];
  if (grants?.bridgeMac !== undefined)
    chains.push(chain("proxy_arp", [hook("output", -360), ...proxyArpRules(grants.bridgeMac)]));
  if (rate !== undefined)
    chains.push(
      perPort("asking", "1m"),
      perPort("flooding", "1h; counter"),
      ...reporting(rules, "flood", "drop"),
    );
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
        ...familiesOf(rules).map(({ ip }) => `meta pkttype host ether type ${ip} accept`),
        ...partners,
        "iifname @isolated oifname != @shared drop",
        "oifname @isolated iifname != @shared drop",
        "iifname . oifname @hairpin drop",
      ]),
    );
  } else if (partners.length > 0)
    chains.push(chain("partners", [hook("forward", -360), ...partners, ...PARTNER_ISOLATION]));
  const entry = ipv6Prefix === undefined ? [] : [IPV6_ENTRY];
  if (ipv6Prefix !== undefined) {
    const log = groups && `log prefix "solicit" group ${groups.reports} snaplen ${LONGEST_REQUEST}`;
    chains.push(perPort("soliciting", "1m"), ...routerChains(ipv6Prefix, log, limit("soliciting")));
  }
  if (grants !== undefined && rules.isFiltered === true)
    entry.push(...untrackedRules(grants, rules.subnets));
  if (onRequest.length > 0) {
    chains.push(chain("on_request", onRequest));
    entry.push("udp dport 67 iifname != @elsewhere goto on_request");
  }
  // This runs before the bridge learns an invented MAC.
  if (entry.length > 0) chains.push(chain("requests", [hook("prerouting", -360), ...entry]));
  return chains;
}

function sourceChains(rules: GuardRules): readonly string[] {
  const servers = ["255.255.255.255", ...rules.gateways].join(", ");
  const families = familiesOf(rules);
  const isLogged = rules.groups !== undefined;
  const each = (rule: (family: RuleFamily) => string | readonly string[]): readonly string[] =>
    families.flatMap(rule);
  const withIpv6 = (...lines: readonly string[]): readonly string[] =>
    rules.ipv6Prefix === undefined ? [] : lines;
  const isOwn = ({ ip, suffix }: RuleFamily): string =>
    `iifname . ether saddr . ${ip} saddr @addresses${suffix} accept`;
  return [
    ...reporting(rules, "seen", "accept"),
    ...(rules.isInCluster === true ? reporting(rules, "unleased", "accept") : []),
    ...reporting(rules, "taken", "counter drop"),
    ...reporting(rules, "peer", "counter drop"),
    ...reporting(rules, "source", "counter drop"),
    ...withIpv6(...reporting(rules, "local", "return"), ...discoveryChains(isLogged)),
    chain("confined", [
      ...(rules.ipv6Prefix === undefined ? ["ether type ip6 accept"] : linkRules(isLogged, "")),
      `${ARP} arp saddr ip 0.0.0.0 accept`,
      "goto guest",
    ]),
    chain("guest", [
      ...each(({ ip, suffix }) => `iifname . ${ip} saddr @pods${suffix} accept`),
      `${ARP} iifname . arp saddr ip @pods accept`,
      ...(rules.ipv6Prefix === undefined
        ? ["iifname . ether saddr @macs ether type ip6 accept"]
        : linkRules(isLogged, "iifname . ether saddr @macs ")),
      `iifname . ether saddr @macs ${ARP} iifname . arp saddr ether @macs arp saddr ip 0.0.0.0 accept`,
      ...(rules.grants === undefined ? [] : sourceRules(rules.grants, families, ARP)),
      // Every VM sends these before it has a lease. They are not worth a report.
      `${rules.ipv6Prefix === undefined ? "ether type ip6" : "ip6 saddr { ::, fe80::/10 }"} counter drop`,
      "ip saddr { 0.0.0.0, 169.254.0.0/16 } counter drop",
      "arp saddr ip { 0.0.0.0, 169.254.0.0/16 } counter drop",
      "goto on_source",
    ]),
    chain("unplaced", [
      "iifname @pinned iifname . ether saddr != @peers goto on_peer",
      "iifname != @guarded ether saddr @stopped goto on_source",
      ...each(({ ip, suffix }) => `ether saddr . ${ip} saddr @waiting${suffix} goto on_seen`),
      `${ARP} ether saddr . arp saddr ip @waiting arp saddr ether . arp saddr ip @waiting goto on_seen`,
    ]),
    chain("request", [
      "iifname . ether saddr . ip saddr @addresses accept",
      "iifname . ip saddr @pods accept",
      ...CHECKED.map((ports) => `${ports} ip saddr != 0.0.0.0 drop`),
      "iifname . ether saddr @macs accept",
      "iifname @occupied drop",
      "iifname @pinned drop",
    ]),
    // This runs before other filters, and before the bridge learns where a MAC is.
    chain("sources", [
      hook("prerouting", -350),
      // Nearly every frame of a VM ends here.
      ...each(
        (one) =>
          `ether type ${one.ip} ${one.family === 6 ? "ip6 nexthdr != icmpv6 " : ""}${isOwn(one)}`,
      ),
      "iifname @elsewhere accept",
      // 802.1Q and 802.1ad. Versions of nft differ in whether the matches below see through a tag.
      ...CHECKED.map((ports) => `${ports} ${TAGGED} goto on_source`),
      ...withIpv6(DISCOVERY),
      ...each(isOwn),
      // Receivers strip any number of tags with VLAN ID 0, so these could hide a source.
      `${TAGGED} @ll,112,16 & 0xfff == 0 goto on_source`,
      ...each(({ ip, gateways }) => gateways.map((one) => `${ip} saddr ${one} goto on_source`)),
      ...rules.gateways.map((gateway) => `arp saddr ip ${gateway} goto on_source`),
      "ether saddr @taken iifname . ether saddr != @macs goto on_taken",
      `iifname . ether saddr @macs ${ARP} iifname . arp saddr ether . arp saddr ip @addresses accept`,
      // From any source address: a restored VM renews a lease that the broker may not know.
      `ip daddr { ${servers} } udp sport 68 udp dport 67 accept`,
      ...each(({ ip, suffix }) => `ether saddr . ${ip} saddr @blocked${suffix} goto on_source`),
      "ether saddr . arp saddr ip @blocked goto on_source",
      ...withIpv6(...LINK_LOCAL),
      "iifname @confined goto confined",
      "iifname != @occupied jump unplaced",
      "iifname @guarded goto guest",
      ...each(
        ({ ip, suffix }) =>
          `${ip} saddr @leased${suffix} iifname . ${ip} saddr != @pods${suffix} goto on_source`,
      ),
      "arp saddr ip @leased iifname . arp saddr ip != @pods goto on_source",
      // A port that has never had a lease here is not checked, but a migrated VM on it must be found.
      ...(rules.isInCluster === true
        ? [
            "arp saddr ip != 0.0.0.0 goto on_unleased",
            // QEMU's RARP may be the only frame of an idle VM.
            "ether type 0x8035 goto on_unleased",
            ...withIpv6(
              `ip6 saddr ${rules.ipv6Prefix} icmpv6 type nd-neighbor-solicit goto on_unleased`,
            ),
          ]
        : []),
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

/** Whether nft reads the key as it is. An interface's name may hold quotes or a wildcard. */
export const isPlainKey = (key: string): boolean => /^[\w.: -]+$/.test(key);
