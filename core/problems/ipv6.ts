// Problems of the node's IPv6 set-up.

import { RELOAD, RESTART, type Rows } from "./row.ts";

/** Each gap's cause ends with the way to keep it. */
const KEEP = "; --ipv6-allow-gap {gap} ends this warning";
const INBOUND = {
  what: "Outside hosts can connect to every VM and pod over IPv6",
  why: `{prefix} is not behind NAT, and {cause}${KEEP}`,
} as const;
const PAST_DROP_CIDR = {
  what: "VMs and pods can pass drop-cidr over IPv6",
  why: `it drops {ranges}, but not the IPv6 addresses of those hosts${KEEP}`,
} as const;
const PAST_RULE = {
  what: "{traffic} can pass a firewall rule over IPv6",
  why: `only IPv4 has this rule: {rule}${KEEP}`,
  advice:
    "give the rule an IPv6 form, or refuse these connections; then save the rules for the next boot",
} as const;
const REFUSE = "-m conntrack --ctstate NEW -j REJECT";
const NO_DISCOVERY = {
  severity: "problem",
  what: "IPv6 does not work for VMs and pods",
  why: "the host's firewall drops neighbour discovery on {bridge}: {rule}",
  advice: "accept it, and save the rules for the next boot",
} as const;

export const IPV6_PROBLEMS = {
  "ipv6/prefix": {
    severity: "problem",
    what: "pods and VMs get no IPv6 address",
    advice: "{hint}",
  },
  "ipv6 gaps/inbound": { ...INBOUND, run: "cocoon-net {setUp} --ipv6-drop-inbound" },
  "ipv6 gaps/inbound-unmanaged": {
    ...INBOUND,
    advice: "refuse these connections, and save the rule for the next boot",
    run: `ip6tables -I FORWARD -o {bridge} ! -s {prefix} ${REFUSE}`,
  },
  "ipv6 gaps/inbound-accepted": {
    ...INBOUND,
    advice: "limit that rule to the addresses and ports that you want open",
  },
  "ipv6 gaps/router": {
    severity: "problem",
    what: "A VM or pod may get the IPv6 address of this node's router",
    why: "{prefix} contains {router}",
    advice: "choose a free part of that network as the prefix",
  },
  "ipv6 gaps/drop-all": {
    ...PAST_DROP_CIDR,
    run: `cocoon-net {setUp} --drop-cidr {all},::/0 && ${RELOAD}`,
  },
  "ipv6 gaps/drop-cidr": {
    ...PAST_DROP_CIDR,
    run: `cocoon-net {setUp} --drop-cidr {all} --drop-cidr <ipv6-cidr> && ${RELOAD}`,
  },
  "ipv6 gaps/drop-setting": {
    ...PAST_DROP_CIDR,
    advice: "add {needed} to the setting drop-cidr, then run",
    run: RESTART,
  },
  "ipv6 gaps/metadata": {
    what: "VMs can reach the metadata server if it has an IPv6 address",
    why: `metadata-address lists only {addresses}${KEEP}`,
    advice: "set metadata-address to {addresses} and the server's IPv6 address, then run",
    run: RESTART,
  },
  "ipv6 gaps/rule": { ...PAST_RULE, run: `{program} -I {match} ${REFUSE}` },
  "ipv6 gaps/rule-for-hosts": {
    ...PAST_RULE,
    run: `{program} -I {match} <ipv6-cidr> ${REFUSE}`,
  },
  "ipv6 gaps/nat": {
    what: "IPv6 connections of VMs and pods to other networks may get no reply",
    why: `{prefix} is private, no rule masquerades it, and the broker makes no iptables rules here${KEEP}`,
    advice: "masquerade the prefix, and save the rule for the next boot",
    run: "ip6tables -t nat -A POSTROUTING -s {prefix} ! -d {prefix} -j MASQUERADE",
  },
  "ipv6 discovery/ip6tables": {
    ...NO_DISCOVERY,
    run: "{insert} --icmpv6-type 135 -j ACCEPT && {insert} --icmpv6-type 136 -j ACCEPT",
  },
  "ipv6 discovery/nft": { ...NO_DISCOVERY, run: "nft {insert}" },
  "ipv6 firewall": {
    what: "The host's firewall cannot be checked for rules that only IPv4 has",
    advice: "remove that cause; the broker tries again by itself",
  },
  "ipv6 uplink": {
    severity: "problem",
    what: "Outside hosts may not reach VMs and pods over IPv6",
    advice: "remove that cause; the broker tries again by itself",
  },
  "ipv6 duplicates": {
    severity: "problem",
    what: "Another host on the uplink's network uses this node's IPv6 addresses",
    why: "{holders}",
    advice: "give this node or that host another part of the network",
  },
  "ipv6 old prefix": {
    what: "IPv6 connections from addresses of an earlier prefix hang",
    advice: "recreate the pods; VMs get their new address within ten minutes",
  },
  "ipv6 pods": {
    what: "Some pods have no working IPv6 address",
    why: "{names} started {when}",
    advice: "recreate these pods",
  },
  "cluster ipv6/refused": {
    severity: "problem",
    what: "This node does not use the cluster's IPv6 prefix",
    advice: "{hint}",
  },
  "cluster ipv6/differs": {
    severity: "problem",
    what: "IPv6 does not reach the VMs and pods of other nodes",
    why: "this node's IPv6 prefix is {own}, and the cluster's is {cluster}",
    advice:
      "set the prefix with --ipv6-prefix of cluster edit, and give the nodes none of their own",
  },
  "peer-routes/no-ipv6-address": {
    severity: "problem",
    what: "cocoon-net sets no route to {blocks}",
    why: "{node} has recorded no IPv6 address at which this node can reach it",
    advice:
      "upgrade the broker on {node}, and turn IPv6 on for its primary NIC; behind a router that NIC needs a routed IPv6 address",
  },
} as const satisfies Rows;
