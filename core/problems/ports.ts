// The table's rows for the ports of VMs and their guards.

import { RESTART, type Rows } from "./row.ts";

const DROPPED = "frames from port {port} are dropped";
const NOT_LEASED = {
  what: DROPPED,
  why: "{mac} sends from {source}, which is not leased to it",
} as const;
const GUARD = { what: "the {guard} is not in force", advice: "{advice}" } as const;

export const PORT_PROBLEMS = {
  "detached ports": {
    severity: "problem",
    what: "the VM {mac} on port {port} has no network",
    why: "another program took the port off {bridge}, or deleted the bridge",
    run: "ip link set {port} master {bridge}",
  },
  "dropped frames/limit": {
    what: DROPPED,
    why: "the port has taken {limit} addresses, and {mac} asks for one more",
    advice: "raise dhcp.leasesPerPort if this port should serve more MACs",
  },
  "dropped frames/flood": {
    what: DROPPED,
    why: "the port sends more DHCP requests than its share",
    advice: "fix the VM's DHCP client, or raise dhcp.leasesPerPort",
  },
  "dropped frames/mac-in-use": {
    what: DROPPED,
    why: "the MAC {mac} is in use on {where}",
    advice: "give each VM its own MAC",
  },
  "dropped frames/mac-known": {
    what: DROPPED,
    why: "{mac} has the address of an absent VM, and is not the first MAC on this port",
    advice: "restart the VM with that MAC, or release the address; to see the address",
    run: "cocoon-net why {mac}",
  },
  "dropped frames/mac-foreign": {
    what: DROPPED,
    why: "the guest sends with the MAC {mac}, and the port is attached with {own}",
    advice: "give the guest that MAC, or detach the port and attach it with --mac {mac}",
  },
  "dropped frames/pool-reserve": {
    what: DROPPED,
    why: "{mac} is an additional MAC of the port, and the rest of the pool is kept for new VMs",
    advice: "release unused leases or enlarge the pool",
  },
  "dropped frames/vlan": {
    what: DROPPED,
    why: "{mac} sends in VLAN {number}, and only untagged frames pass",
    advice: "remove the VLAN from the VM's interface",
  },
  "dropped frames/protocol": {
    what: DROPPED,
    why: "{mac} sends EtherType 0x{type}, and only IPv4, ARP and IPv6 pass",
    advice: "ignore this if the VM works; otherwise tunnel that protocol through IP",
  },
  "dropped frames/leased": {
    what: DROPPED,
    why: "{mac} sends from {source}, which is leased to {lessee}",
    advice: "restart its DHCP client, or, if one VM has both MACs",
    run: "cocoon-net vm set {name} --mac {macs}",
  },
  "dropped frames/foreign": {
    what: DROPPED,
    why: "{mac} sends from {source}, which is {owner}",
    advice: "let the VM get an address of this node by DHCP",
  },
  "dropped frames/routed": {
    ...NOT_LEASED,
    advice:
      "let the VM get its address by DHCP, or, if it keeps that address and routes for others",
    run: "cocoon-net vm set {name} --mac {macs} --source {sources}",
  },
  "dropped frames/static": {
    ...NOT_LEASED,
    advice: "let the VM use DHCP, or reserve its static address",
    run: "cocoon-net reserve {ip} --mac {mac}",
  },
  "dropped frames/floating": {
    ...NOT_LEASED,
    advice: "to allow a second or shared address",
    run: "cocoon-net vm set {name} --mac {macs} && cocoon-net reserve {ip} --floating {members}",
  },
  "frame log": {
    what: "dropped frames are not reported, and ports with learning off have no limit",
    why: "the kernel module nfnetlink_log is not available (CONFIG_NETFILTER_NETLINK_LOG)",
    run: `modprobe nfnetlink_log && ${RESTART}`,
  },
  "node access": {
    what: "--allow-node-port has no effect",
    why: "VMs reach every port of the node without --drop-node-access",
    advice: "start the broker with --drop-node-access",
  },
  "metadata/open": {
    what: "VMs can read the node's cloud credentials",
    why: "this node was upgraded, so its VMs still reach the metadata server",
    advice:
      "restart the broker once with --allow-metadata=false, or with --allow-metadata=true if VMs need it",
  },
  "metadata/pod-address": {
    what: "a VM can reach the metadata server from a pod's address",
    why: "the metadata block exempts pods by address, and the MAC check of VMs is not in force",
    advice: "turn on --guest-mac-check, or run no pods on this node's bridge",
  },
  "guard tables": {
    what: "the guards of VM ports are interrupted again and again",
    why: "another program keeps changing the nftables tables of cocoon-net",
    advice: "remove 'flush ruleset' from that program's rules; to see its name",
    run: "nft monitor",
  },
  "guard settings": {
    what: "{path} could not be written",
    advice: "repair the disk, then restart the broker with {flags}",
  },
  "isolation rule": {
    ...GUARD,
    what: "VMs cannot reach each other through a Service or forwarded port",
  },
  "guest MAC check": GUARD,
  "limit of DHCP requests": GUARD,
  "exception for VRRP": {
    ...GUARD,
    what: "the exception for router VMs and partners is not in force",
  },
  "guard of IPv6 routing": {
    ...GUARD,
    what: "a VM's router advertisements and DHCPv6 replies are not dropped",
  },
  "block of IPv6 redirects": {
    ...GUARD,
    what: "isolated VMs lose IPv6 to each other, because the node's redirects are not dropped",
  },
  "strict guest isolation": GUARD,
  "block of node access": GUARD,
  "block of the metadata server": GUARD,
} as const satisfies Rows;
