// The table's rows for packets that do not arrive: firewalls, host settings and traced paths.

import { RELOAD, type Rows } from "./row.ts";

const CUT_OFF = { severity: "problem", what: "VMs and pods have no network" } as const;
export const NO_WAY_OUT = "VMs and pods reach no other host";
const UPLINK = { severity: "problem", what: NO_WAY_OUT } as const;
const FAILS = { severity: "problem" } as const;
const FIREWALLD = "firewall-cmd --permanent";
const ZONE = `${FIREWALLD} --zone=cocoon-net`;
const POLICY = `${FIREWALLD} --policy=cocoon-net-out`;
const NEW_ZONE = `${FIREWALLD} --new-zone=cocoon-net && ${ZONE} --change-interface {bridge} && ${ZONE} --add-service=dhcp`;
const NEW_POLICY = `${FIREWALLD} --new-policy=cocoon-net-out && ${POLICY} --add-ingress-zone=cocoon-net && ${POLICY} --add-egress-zone=ANY && ${POLICY} --set-target=ACCEPT`;

export const TRAFFIC_PROBLEMS = {
  "lost DHCP requests": {
    what: "DHCP requests do not reach the broker",
    advice: "look for a filter on the bridge that drops them, such as a tc or BPF program",
  },

  "detached ports/container": {
    severity: "problem",
    what: "{holder} on port {port} has no network",
    why: "another program took the port off {bridge}, or deleted the bridge",
    run: "ip link set {port} master {bridge}",
  },

  "other firewalls/accept": {
    advice: "add this rule where the host's rules are loaded from, and run",
    run: "{command}",
  },
  "other firewalls/accept-inbound": {
    advice:
      "only if other hosts should open connections to VMs, because this opens every port of every VM and pod to them; add it to the host's lasting rules",
    run: "{command}",
  },
  "other firewalls/rule": {
    advice:
      "narrow or delete that rule; to accept VMs' packets before it would lift the rules after it",
  },
  "other firewalls/ufw": { run: "ufw {words}" },
  "other firewalls/firewalld": {
    advice:
      "this opens only DHCP on the node, and lets VMs connect to other hosts; it reloads firewalld",
    run: `${NEW_ZONE} && ${NEW_POLICY} && firewall-cmd --reload`,
  },
  "other firewalls/firewalld-zone": {
    advice:
      "in firewalld, give the zone of {bridge} the service dhcp, and a policy to the zone ANY with the target ACCEPT",
  },
  "other firewalls/firewalld-inbound": {
    advice:
      "if other hosts should reach VMs, add a firewalld policy from their zone to the zone of {bridge}, with the ports that they need",
  },
  "other firewalls/relayed": {
    advice: "on your router, route each moved address to its VM's node, or turn on the setting bgp",
  },
  "other firewalls/same": { advice: "the remedy above ends this too" },

  "host settings/sysctl": {
    ...CUT_OFF,
    why: "{effect}: {key} is {found}",
    advice: "find the program or file that sets it, and run",
    run: "sysctl -w {key}={value}",
  },
  "host settings/no-arp": {
    ...CUT_OFF,
    why: "ARP is off on {link}",
    run: "ip link set {link} arp on",
  },
  "host settings/spanning-tree": {
    ...CUT_OFF,
    why: "spanning tree (STP) is on for {bridge}, so each new port is blocked at first, and any VM can block others",
    run: "ip link set {bridge} type bridge stp_state 0",
  },
  "host settings/conntrack-full": {
    ...CUT_OFF,
    why: "the conntrack table is full ({count} of {limit}), so new connections are dropped",
    advice: "raise net.netfilter.nf_conntrack_max, or stop the source of the connections",
  },
  "host settings/untracked": {
    ...CUT_OFF,
    why: "a NOTRACK rule keeps the packets from conntrack, so NAT skips them: {rule}",
    advice: "narrow or delete that rule",
  },
  "host settings/queue": {
    ...CUT_OFF,
    why: "the qdisc of {link} has sent no packet and dropped {dropped}: {text}",
    advice: "change or delete that qdisc",
  },
  "host settings/route": {
    ...CUT_OFF,
    why: "the node has {answer}",
    advice: "correct the node's routes and routing rules",
  },
  "uplink/no-carrier": {
    ...UPLINK,
    why: "the link {link} has no carrier",
    advice: "check its cable and its switch port, or the virtual network behind it",
  },
  "uplink/silent-router": {
    ...UPLINK,
    why: "the router {router} does not answer ARP on {link}",
    advice: "check that router, and the switch or VLAN between it and {link}",
  },
  "uplink/wrong-router": {
    ...UPLINK,
    why: "the router {router} has the MAC {mac}, but the node has a permanent neighbour entry with another",
    run: "ip neighbour del {router} dev {link}",
  },
  "uplink/nothing-beyond": {
    ...UPLINK,
    why: "{link} is up, but nothing beyond {router} answers: neither DNS queries nor pings to {servers}",
    advice:
      "check {router} and its way out; if only these servers are down or closed, set dns to servers that VMs can reach",
  },
  "guest dns": {
    what: "VMs resolve names slowly, or not at all",
    why: "VMs get the DNS server {server}, but {cause}",
    advice: "repair that, or set dns to host or to other servers and run",
    run: RELOAD,
  },

  "path/rule": {
    ...FAILS,
    why: "dropped in table {family} {table}, chain {chain}: {rule}",
    advice: "change that rule unless it is intended; to see its chain",
    run: "nft --handle list chain {family} {table} {chain}",
  },
  "path/guard": {
    ...FAILS,
    why: "dropped in table {family} {table}, chain {chain}: {rule}; the broker's source check refuses this MAC or address on the port",
    advice: "status names the sender and the remedy",
  },
  "path/untraced-rule": {
    ...FAILS,
    why: "these rules cannot be traced, so they were read: probably dropped at {rule}",
    advice: "change that rule unless it is intended",
  },
  "path/link-down": { ...FAILS, why: "the link {link} is down", run: "ip link set {link} up" },
  "path/no-carrier": {
    ...FAILS,
    why: "the link {link} has no carrier",
    advice: "check that the VM runs, and that the link's other end is up",
  },
  "path/off-bridge": {
    ...FAILS,
    why: "{port} is not a port of {bridge}",
    run: "ip link set {port} master {bridge}",
  },
  "path/port-state": {
    ...FAILS,
    why: "the port {port} is in the state {state}",
    run: "bridge link set dev {port} state 3",
  },
  "path/port-locked": {
    ...FAILS,
    why: "the port {port} is locked",
    run: "bridge link set dev {port} locked off",
  },
  "path/vlan": {
    ...FAILS,
    why: "VLAN filtering is on; the untagged VLAN of {port} is {own}, and that of {bridge} is {wanted}",
    advice: "put the port into the bridge's VLAN, or turn VLAN filtering off",
  },
  "path/filter": {
    ...FAILS,
    why: "{link} has the tc {direction} filter {filter}",
    advice: "delete that filter unless it is intended",
  },
  "path/xdp": {
    ...FAILS,
    why: "{link} has an XDP program",
    advice: "detach it unless it is intended",
  },
  "path/queue": {
    ...FAILS,
    why: "the qdisc of {link} has dropped {dropped} packets and holds {waiting}: {text}",
    advice: "change or delete that qdisc",
  },
  "path/mtu": {
    ...FAILS,
    why: "{link} has the MTU {mtu}, and the packet has {size} bytes",
    advice: "give the bridge and its ports the same MTU",
  },
  "path/path-mtu": {
    ...FAILS,
    why: "small packets pass, so a link on the way has a smaller MTU and does not report it",
    advice: "compare the MTUs of the bridge, its ports and the uplink with that of the network",
  },
  "path/neighbour": {
    ...FAILS,
    why: "the node's neighbour entry is {entry}, but the guest has {mac}",
    advice: "delete that entry",
  },
  "path/forwarding-entry": {
    ...FAILS,
    why: "the bridge's forwarding entry is {entry}, but the guest is on {port}",
    advice: "delete that entry",
  },
  "path/not-flooded": {
    ...FAILS,
    why: "the bridge has no forwarding entry for {mac}, and flooding is off on {port}",
    advice: "turn flooding on for that port",
  },
  "path/own-address": {
    ...FAILS,
    why: "the node itself has the address {ip}, on {link}",
    advice: "take that address off {link}",
  },
  "path/unresolved": {
    ...FAILS,
    why: "{hop} does not answer {question} on {link}",
    advice: "check that host, and the link to it",
  },
  "path/ipsec": {
    ...FAILS,
    why: "the node has the IPsec (xfrm) policy {policy}",
    advice: "exempt VMs' traffic from it",
  },
  "path/guest-silent": {
    ...FAILS,
    why: "the guest on {port} does not answer",
    advice: "check the guest's address and firewall",
  },
  "path/guest-dead": {
    ...FAILS,
    why: "the guest on {port} does not answer ARP for {ip}",
    advice: "look inside the guest: it hangs, its interface is down, or it does not have {ip}",
  },
  "path/guest-stalled": {
    ...FAILS,
    why: "no process reads the frames on {port}, so the VM is paused or its hypervisor hangs",
    advice: "resume or restart the VM",
  },
  "path/guest-route": {
    ...FAILS,
    why: "the guest answers its gateway but not {source}, so it has no route there through {gateway}",
    advice:
      "inside the guest, set the default route to {gateway}, and delete any other route that covers {source}; ignore this if the guest should use another network",
  },
  "path/guest-route-unsure": {
    why: "the guest answers its gateway but not {source}",
    advice:
      "check that the guest's default route leads to {gateway}; its firewall may also admit only its own subnet",
  },
  "path/guest-neighbour": {
    ...FAILS,
    why: "the bridge did not hand the guest's frame to the node, so the guest probably has a wrong MAC for {gateway}",
    advice: "inside the guest, delete the ARP entry of {gateway}",
  },
  "path/guest-inside": {
    ...FAILS,
    why: "its own connection ends with {error}, although the path from its port works",
    advice: "check the routes and firewall rules in the namespace {netns}",
  },
  "path/dns-error": {
    ...FAILS,
    why: "the server answers {code}",
    advice: "repair that server, or set dns to servers that resolve names for VMs",
  },
  "path/dns-loopback": {
    ...FAILS,
    why: "in a VM, that address is the VM itself",
    advice: "set dns to host or to other servers",
  },
  "path/reported": {
    ...FAILS,
    why: "{sender} reports that {meaning}",
    advice: "look for the fault on {sender}, or right behind it",
  },
  "path/covered": {
    ...FAILS,
    why: "the route {range} of {link} covers {to}, and no host on {link} has that address",
    advice:
      "give {link} a subnet that your network does not use (Docker: bip and default-address-pools), or add a narrower route to {to}",
  },
  "path/refused": {
    ...FAILS,
    why: "the path works, but {target} or a firewall on the way refused the connection",
    advice: "check that the server listens on that port",
  },
  "path/diverted": {
    ...FAILS,
    why: "it was refused by {server}, to which it was sent in {rule}",
    advice: "start that server, or change that rule",
  },
  "path/no-reply": {
    ...FAILS,
    why: "it left by {link} from {source}, and no reply came",
    advice:
      "try the target from the node; the fault is beyond it, unless that source address is wrong",
  },
  "path/routed": {
    ...FAILS,
    why: "it was routed to {link}, and no reply came",
    advice: "follow it further with --to",
  },
  "path/no-nat": {
    ...FAILS,
    why: "it left by {link} without NAT, and no reply came",
    advice:
      "try the target from the node. If that works, the node needs NAT, or your network needs a route to {source}",
  },
  "path/peer-silent": {
    ...FAILS,
    why: "the packet was routed to {node} ({address}), and no reply came",
    advice:
      "run doctor on {node}: it checks the route back and the firewall. If it finds nothing, the link drops guests' addresses, as a cloud's source check does",
  },
  "path/needs-overlay": {
    ...FAILS,
    why: "{address} answers, but the network does not carry the addresses of {block}",
    advice:
      "keep the overlay until this passes: turn off the source and destination check or the port security of both nodes; behind a router, route {block} via {address}",
  },
  "path/node-silent": {
    why: "{address} itself answers no ping, so its silence shows nothing",
    advice: "let the nodes ping each other, and run the test again",
  },
  "path/peer-elsewhere": {
    ...FAILS,
    why: "{node} ({address}) is not on the same link as this node, so the network must route between them",
    advice:
      "the network needs the route {block} via {address}, and a route to this node's blocks for the replies",
  },
  "path/peer-unrouted": {
    ...FAILS,
    why: "this node does not route {block} through {node} ({address}): its route is {route}",
    advice: "status says why; also check that the cluster's setting routes is on",
  },
  "path/ipv6": {
    ...FAILS,
    why: "no traced rule dropped it, and the node's route to {to} is: {route}",
    advice: "check that route, the bridge's IPv6 addresses, and the rules of legacy ip6tables",
  },
  "path/unexplained": {
    ...FAILS,
    why: "no rule, filter, route or setting that can be read explains it",
    advice: "look for a BPF program, legacy ebtables or legacy arptables at that step",
  },
  "path/leak": {
    ...FAILS,
    why: "{passed} passed despite {flag}",
    advice: "status shows a guard that could not be set up; also check the routing rules",
  },
  "path/lossy": {
    why: "{what} passed only when repeated",
    advice: "run the test again; the path may lose packets",
  },
  "path/unsent": {
    why: "the port and the rules were read instead, and show no fault",
    advice:
      "the test needs root, tc, nft, and a kernel with cls_u32 and act_mirred; --watch needs no tc",
  },
  "path/quiet": {
    why: "the guest sent nothing from its address",
    advice:
      "make it send, or check its address and routes; status names frames from another address",
  },
} as const satisfies Rows;
