// The nftables rules that have no counterpart in IPv4: neighbour discovery (RFC 4861), link-local addresses and extension headers.

import { parsePrefix } from "#core/address/prefix.ts";
import { chain, hook, perPort } from "./rule-text.ts";

/** Without it, nft matches the EtherType of the frame, and misses IPv6 behind a VLAN tag. */
const IPV6 = "meta protocol ip6";
/** Hop-by-hop options, routing, fragment, authentication and destination options. */
const EXTENSIONS = "{ 0, 43, 44, 51, 60 }";
const ROUTER_MESSAGES = [
  `${IPV6} icmpv6 type { nd-router-advert, nd-redirect } counter drop`,
  "udp dport 546 counter drop",
];
const SOLICITATIONS = [
  `${IPV6} icmpv6 type nd-router-solicit`,
  "ip6 daddr { ff02::1:2, fe80::/10 } udp dport 547",
];
const NEIGHBOUR_RATE = "50/second burst 100 packets";

/** The matches for ports that may send only from their own addresses. */
export const CHECKED = ["iifname @guarded", "iifname @confined"] as const;

/** The target of a neighbour advertisement. An older nft lacks the name, and a newer one refuses the offset as an address. */
export const TARGET = { name: "icmpv6 taddr", offset: "@th,64,128" } as const;

/** For the base chain of the request table. */
export const IPV6_ENTRY = "meta protocol != ip goto ipv6";

/**
 * A port in hairpin mode gets its own multicasts back. A guest without the nonce of RFC 7527 takes its own probe for a rival's, and
 * turns IPv6 off. nft cannot compare two fields, so the set pairs the port with itself. This is needed before a prefix is added too.
 */
export const OWN_PROBES: readonly string[] = [
  "  set probing { type ifname . ifname; size 8192; flags dynamic,timeout; timeout 1m; }",
  chain("own_probes", [
    hook("forward", -365),
    "ip6 saddr :: icmpv6 type nd-neighbor-solicit update @probing { iifname . iifname } iifname . oifname @probing drop",
  ]),
];

/** Only the node is a router. `log` hands a frame to the broker, and `limit` holds the rules that stop a flood. */
export function routerChains(
  ipv6Prefix: string,
  log: string | undefined,
  limit: readonly string[],
): readonly string[] {
  const solicitations =
    log === undefined
      ? []
      : [
          ...SOLICITATIONS.map((match) => `${match} goto on_solicit`),
          `ip6 saddr != :: icmpv6 type nd-neighbor-solicit ${targetIn(ipv6Prefix)} update @resolving { iifname limit rate ${NEIGHBOUR_RATE} } ${log}`,
        ];
  return [
    perPort("resolving", "1m"),
    chain("on_solicit", [...limit, ...(log === undefined ? [] : [log])]),
    chain("extended", [
      // Further headers could push the upper-layer header into a later fragment.
      `ip6 daddr { fe80::/10, ff00::/8, ${ipv6Prefix} } frag nexthdr ${EXTENSIONS} counter drop`,
      // A receiver cannot use a later fragment without the first.
      "meta l4proto udp frag frag-off != 0 accept",
      "ip6 hoplimit != 255 frag frag-off != 0 accept",
      ...ROUTER_MESSAGES,
      `${IPV6} icmpv6 type 133-137 counter drop`,
      // Neighbour discovery needs this hop limit. An authentication header or a fragment could hide its type.
      "ip6 hoplimit 255 meta l4proto { icmpv6, ah } counter drop",
      // The first fragment must hold the upper-layer header (RFC 7112).
      "@th,0,32 >= 0 accept",
      "counter drop",
    ]),
    chain("ipv6", [
      "ip6 nexthdr udp udp dport != 546-547 accept",
      "ip6 nexthdr tcp accept",
      "iifname @elsewhere accept",
      // The kernel has taken off the first tag. A second one could hide IPv6.
      "meta protocol { 0x8100, 0x88a8 } @nh,16,16 { 0x86dd, 0x8100, 0x88a8 } counter drop",
      `ip6 nexthdr ${EXTENSIONS} goto extended`,
      ...ROUTER_MESSAGES,
      ...solicitations,
    ]),
  ];
}

/** Matches the whole bytes of the prefix in a neighbour solicitation's target. */
function targetIn(ipv6Prefix: string): string {
  const { base = 0n, length = 0 } = parsePrefix(ipv6Prefix) ?? {};
  const bits = length - (length % 8);
  return `@th,64,${bits} 0x${(base >> BigInt(128 - bits)).toString(16)}`;
}

/** For the source check, before it looks at addresses. */
export const DISCOVERY = `${IPV6} icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } jump discovery`;

/** For the source check, after the MAC's. The broker gives a link-local address to the first port that uses or tests it. */
export const LINK_LOCAL: readonly string[] = [
  "ip6 saddr fe80::/10 iifname . ip6 saddr != @locals jump link_local",
  "ip6 saddr :: icmpv6 type nd-neighbor-solicit @th,64,16 0xfe80 jump on_local",
];

export const discoveryChains = (isLogged: boolean): readonly string[] => [
  // nft 1.0.2 cannot look up the claims of these messages. They are copied over the sources, which the check then judges.
  chain("discovery", [
    `${IPV6} icmpv6 type nd-neighbor-advert ip6 saddr set ${TARGET.name}`,
    "iifname != @guarded iifname != @confined return",
    // Room for one option, so that no second one names another MAC.
    "ip6 length > 32 counter drop",
    // In two parts, because nft lists a whole MAC in a form that it cannot read again.
    "@th,192,8 { 1, 2 } @ll,48,32 set @th,208,32 @ll,80,16 set @th,240,16",
  ]),
  chain("link_local", [
    "jump on_local",
    "ip6 saddr @claimed counter drop",
    // The address may be that of a silent neighbour. The asker repeats its question.
    ...(isLogged ? CHECKED : []).map(
      (ports) => `${ports} icmpv6 type nd-neighbor-advert counter drop`,
    ),
  ]),
];

/** What a VM may send without its twin. `ownMac` matches the MACs that it may use. */
export const linkRules = (isLogged: boolean, ownMac: string): readonly string[] => [
  // The broker has these from the log.
  ...(isLogged ? SOLICITATIONS.map((match) => `${match} drop`) : []),
  `${ownMac}ip6 saddr fe80::/10 accept`,
  `${ownMac}ip6 saddr :: meta l4proto icmpv6 accept`,
];
