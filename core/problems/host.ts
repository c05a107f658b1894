// The table's rows for the broker's process, its disk, its settings and the host's network.

import { CHECK_DISK, RELOAD, RESTART, RETRIES, type Rows, START } from "./row.ts";

const FLUSHED = "the firewall was flushed, and the broker restores only its own rules";
const UNUSED = "if it is no longer in use, restart the broker; otherwise";
const NO_ADDRESSES = { severity: "problem", what: "Pods and VMs get no addresses" } as const;
const IDLE = "The setting {key} has no effect";

export const HOST_PROBLEMS = {
  "not-serving": { ...NO_ADDRESSES, run: "journalctl -u cocoon-net -p warning" },
  "not-serving/stopped": {
    ...NO_ADDRESSES,
    advice: "name the broker's socket with --socket, or start the broker",
    run: START,
  },
  "not-serving/hangs": { ...NO_ADDRESSES, run: RESTART },
  "disk-full": {
    severity: "problem",
    what: "The disk of the state folder is full",
    why: "{folder} has {mebibytes} MiB free; new leases fail when the ledger needs more space",
    advice: "free some space; to see how much is used",
    run: "df -h {folder}",
  },
  ledger: { what: "The ledger cannot be written", advice: CHECK_DISK },
  mirror: { what: "The lease file cannot be written", advice: CHECK_DISK },
  "node.json": { what: "The record of the node's set-up cannot be used", advice: CHECK_DISK },
  history: { what: "History entries were lost; leases are not affected", advice: CHECK_DISK },
  metrics: { what: "Metrics are not served", advice: "free the port, or change --metrics-addr" },
  "web page": { what: "The web page is not served", advice: "free the port, or change --web-addr" },
  "host lock": {
    what: "A second broker on this host would not be refused",
    advice: "stop the socket's process, and restart the broker; to find that process",
    run: "ss -xlp src {socket}",
  },
  reload: { what: "The settings were not reloaded", run: "cocoon-net config check" },
  config: {
    severity: "problem",
    what: "The broker will not start with this config file",
    advice: "correct the key, then run",
    run: "cocoon-net config check",
  },
  "settings/changed": {
    what: "A changed setting is not in force",
    advice: "restart the broker",
    run: RESTART,
  },
  "settings/needs": { what: IDLE, why: "it needs {other}", advice: "set {other}, or remove {key}" },
  "settings/unusable": { what: IDLE, advice: "remove {key}, then run", run: RELOAD },
  "settings/set-up": {
    what: IDLE,
    advice: "remove {key}, or apply it",
    run: `cocoon-net {setUp} && ${RESTART}`,
  },
  "settings/default": {
    what: IDLE,
    advice: "remove {key}, or apply it",
    run: `cocoon-net conflist --make-default && ${RESTART}`,
  },
  "settings/fixed": {
    what: IDLE,
    advice:
      "to apply it, the node needs teardown and {setUp}, which ends all leases; otherwise remove {key}, then run",
    run: RELOAD,
  },
  "settings/iptables": { what: IDLE, advice: "remove {key}, and set skip-iptables: true instead" },
  node: { what: "The node's network cannot be set up", advice: RETRIES },
  setup: { what: "Part of the node's network set-up is wrong", advice: RETRIES },
  "setup/contested": {
    what: "Another program keeps changing {items}",
    why: "the broker repairs each change, but guests may lose packets until it has",
    advice: "stop the job that keeps reloading the firewall or the network settings",
  },
  "setup/moved-uplink": {
    severity: "problem",
    what: "Other hosts may not reach this node's VMs and pods",
    why: "the primary NIC is {from}, but the node is now connected through {to}",
    run: `cocoon-net adopt --platform local --primary-nic {to} && ${RESTART}`,
  },
  uplinks: { what: "Routes to other hosts cannot be kept in place", advice: RETRIES },
  "route resync": { what: "Host routes cannot be repaired", advice: RETRIES },
  mtu: { what: "Containers have an outdated MTU", advice: "restart those containers" },
  conntrack: {
    what: "A reused address may receive its last holder's connections",
    advice: "the kernel needs CONFIG_NF_CT_NETLINK",
    run: "modprobe nf_conntrack_netlink",
  },
  "lost rules/service": {
    what: "{program} lost its iptables rules",
    why: FLUSHED,
    advice: UNUSED,
    run: "systemctl restart {unit}",
  },
  "lost rules/ufw": {
    what: "ufw lost its iptables rules",
    why: FLUSHED,
    advice: UNUSED,
    run: "ufw disable && sh -c {deleteChain} && ufw enable",
  },
  "lost rules/kube-proxy": {
    what: "kube-proxy lost its iptables rules",
    why: FLUSHED,
    advice: `${UNUSED} restart it if the rules are not back in two minutes`,
  },
  "lost rules/plugin": {
    what: "{program} lost its iptables rules",
    why: FLUSHED,
    advice: `${UNUSED} recreate the containers that use it`,
  },
  "lost rules/containers": {
    severity: "problem",
    what: "the host ports and other CNI rules (portmap) of {names} are lost",
    why: FLUSHED,
    advice: "recreate these containers",
  },
  "lost rules/unseen": {
    what: "{names} may have lost host ports (portmap)",
    why: "legacy iptables was flushed seconds after these containers started",
    advice: "recreate those that have host ports; restart the broker to clear this warning",
  },
  "peer-file": {
    what: "the routes to other nodes may not survive a reboot during an outage",
    advice: "check the disk; the broker writes the file again by itself",
  },
  "peer-routes-failed": {
    severity: "problem",
    what: "routes to other nodes are missing",
    advice: "check the link to the other nodes; the broker keeps trying",
  },
  "peer-routes/outside-ranges": {
    what: "cocoon-net sets no route to {blocks}",
    why: "only IPv4 blocks inside the cluster's ranges are routed",
    advice: "add a range that contains {block} to the cluster, or route it yourself",
  },
  "peer-routes/disputed": {
    severity: "problem",
    what: "cocoon-net sets no route to {blocks}",
    why: "more than one node claims these addresses",
    advice: "resolve the overlap (docs/node-conflicts.md)",
  },
  "peer-routes/host-network": {
    severity: "problem",
    what: "cocoon-net sets no route to {blocks}",
    why: "this node has an interface on a network that overlaps these addresses",
    advice: "give {node} another subnet, or renumber that network",
  },
  "peer-routes/no-address": {
    what: "cocoon-net sets no route to {blocks}",
    why: "{node} has recorded no address of its own",
    advice:
      "start or upgrade the broker on {node}; if the machine is gone, remove it from the cluster",
  },
  "peer-routes/bad-next-hop": {
    severity: "problem",
    what: "cocoon-net sets no route to {blocks}",
    why: "the address of {node}, {address}, lies in the cluster's ranges",
    advice: "keep the nodes' network out of the cluster's ranges",
  },
  "peer-routes/same-address": {
    severity: "problem",
    what: "cocoon-net sets no route to {blocks}",
    why: "the address of {node}, {address}, is also this node's",
    advice:
      "give each node its own address; if the nodes meet on another interface, name it on each node",
    run: `cocoon-net adopt --platform local --primary-nic <interface> && ${RESTART}`,
  },
  "peer-routes/unreachable": {
    severity: "problem",
    what: "cocoon-net sets no route to {blocks}",
    why: "this node has no route to {node} ({address})",
    advice:
      "add a route to that node; if the nodes meet on another interface, set --primary-nic there",
  },
  "peer-routes/foreign-route": {
    severity: "problem",
    what: "Packets for {blocks} may not arrive",
    why: "another program or an operator has a route there, and no probe along it reached {node}",
    advice: "delete that route to let the broker route the block; to see it",
    run: "ip route show {block}",
  },
  "peer-routes/router": {
    severity: "problem",
    what: "VMs and pods cannot reach those on {nodes}",
    why: "the nodes answer each other, but the router between them does not deliver their blocks",
    advice:
      "add these routes to the network: {routes}; if the nodes share another link, set --primary-nic on each (docs/routed-networks.md)",
  },
  "peer-routes/link": {
    severity: "problem",
    what: "VMs and pods cannot reach those on {nodes}",
    why: "the nodes answer each other on their link, but packets with guests' addresses get no answer",
    advice:
      "run doctor on {nodes}, where a stopped broker, a missing bridge or a firewall has this effect too; if it finds nothing, turn off the source and destination check or the port security of each node's NIC",
  },
  "peer-routes/virtual-address": {
    what: "Other nodes may route through {address}, which can move to another machine",
    why: "this Node's InternalIP is a virtual address, and only nodes that can ping it on the same link find its own address",
    advice: "set the kubelet's --node-ip to the node's own address",
  },
} as const satisfies Rows;
