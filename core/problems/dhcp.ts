// The table's rows for the DHCP server, its settings, and clients that got no address.

import { RELOAD, RETRIES, type Rows } from "./row.ts";

const REFUSED = "{client} got no address";
const FIX_CLIENT = "check the VM's DHCP client";

export const DHCP_PROBLEMS = {
  "dhcp socket": {
    what: "The DHCP server cannot listen",
    advice: "stop the program that has the port; to find it",
    run: "ss -lunp sport = :67",
  },
  "watch for DHCP servers": { what: "Other DHCP servers are not detected", advice: RETRIES },
  "other DHCP servers": {
    what: "another DHCP server answers on the bridge: {server} ({mac}, port {port})",
    why: "VMs may get addresses from it that are not routed",
    advice: "stop that server, or take its port off the bridge",
  },
  "dhcp settings/no-resolver": {
    what: "VMs get no DNS server of the host",
    why: "dns is host, but neither /etc/resolv.conf nor systemd-resolved nor NetworkManager lists an IPv4 server beyond loopback",
    advice: "set dns to the servers' addresses, then run",
    run: RELOAD,
  },
  "dhcp settings/route": {
    what: "VMs get no route to {destination}",
    why: "its router {router} is in none of this node's subnets",
    advice: "correct dhcp.routes, then run",
    run: RELOAD,
  },
  "ipv6 for VMs": {
    what: "VMs get no IPv6 address",
    why: "the nftables rule that passes their router solicitations and DHCPv6 requests to the broker is not in force",
    advice: "use a kernel with nftables for bridges and with nfnetlink_log",
  },
  "hosts-file": { what: "{path} is out of date", advice: "check the disk" },
  "cluster-names": {
    what: "{path} is out of date",
    advice: "turn cluster-names off, and let your DNS server ask each node's",
  },
  "vm-names": {
    what: "the hosts file leaves out {names}",
    why: "several VMs have that host name, and at most one of them is listed",
    advice: "give each of these VMs its own name",
  },
  "offer-unaccepted": {
    what: REFUSED,
    why: "it was offered {ip} and has not requested it",
    advice: `${FIX_CLIENT} and its firewall; to check the host's`,
    run: "cocoon-net doctor",
  },
  "client-refused/closed": {
    what: REFUSED,
    why: "the node accepts no new pods or VMs{detail}",
    advice: "solve the node's problem in this list; the client retries by itself",
  },
  "client-refused/unbound": {
    what: REFUSED,
    why: "its lease could not be granted{detail}",
    run: "journalctl -u cocoon-net -p warning",
  },
  "client-refused/relay": {
    what: REFUSED,
    why: "its request came through a DHCP relay{detail}",
    advice: "connect the VM to the bridge, or set dhcp.allowRelay",
  },
  "client-refused/foreign-subnet": {
    what: REFUSED,
    why: "its relay asks for a subnet that this node does not serve{detail}",
    advice: "correct the relay's link selection",
  },
  "client-refused/other-server": {
    what: REFUSED,
    why: "it chose another DHCP server{detail}",
    advice: "stop the other server, which has its own entry in this list",
  },
  "client-refused/server-id": {
    what: REFUSED,
    why: "its DISCOVER names a server, which RFC 2131 forbids{detail}",
    advice: FIX_CLIENT,
  },
  "client-refused/not-authoritative": {
    what: REFUSED,
    why: "it asks for an address that it does not hold{detail}",
    advice: FIX_CLIENT,
  },
  "client-refused/reply-too-long": {
    what: REFUSED,
    why: "the reply is longer than the client accepts{detail}",
    advice: "shorten the node's DHCP options",
  },
  "client-refused/node-pool": {
    what: REFUSED,
    why: "the node's pool was full",
    advice: "enlarge the pool or free an address; the client retries by itself",
  },
  "client-refused/pool": {
    what: REFUSED,
    why: "the pool {pool} was full",
    advice: "widen the ranges in the network's CNI configuration",
  },
  "client-refused/limit": {
    what: REFUSED,
    why: "its port may take no more addresses (limit {limit}; cooling and quarantined ones count)",
    advice: "give the VM its own port; to see the addresses of each port",
    run: "cocoon-net leases -o wide",
  },
  "client-refused/nak": {
    what: REFUSED,
    advice: "restart the VM's DHCP client; to see its requests",
    run: "cocoon-net why {mac}",
  },
} as const satisfies Rows;
