// The nftables tables and sets that guard the bridge's ports.

import type { SetName, TableName } from "./port-kernel.ts";

/** Limits and logs DHCP requests, and isolates ports. It also stores the state of ports, which must last exactly as long as the boot. */
export const REQUEST_TABLE: TableName = { family: "bridge", table: "cocoon-net-dhcp" };
/** The MAC and address check. */
export const SOURCE_TABLE: TableName = { family: "bridge", table: "cocoon-net" };
/** Strict isolation, and access to the node and the metadata server. */
export const ACCESS_TABLE: TableName = { family: "inet", table: "cocoon-net-guests" };
export const GUARD_TABLES: readonly TableName[] = [REQUEST_TABLE, SOURCE_TABLE, ACCESS_TABLE];

/** Ports are matched by name: nft cannot load a saved set of interface indexes once an interface is gone. */
const [PORT, MAC, NUMBER] = ["ifname", "ether_addr", "mark"] as const;
const [IP, IPV6] = ["ipv4_addr", "ipv6_addr"] as const;
const setIn = (table: TableName, set: string, ...type: SetName["type"]): SetName => ({
  ...table,
  set,
  type,
});

export const guardSets = {
  /** Ports of other bridges, once for each table. */
  unlimited: setIn(REQUEST_TABLE, "elsewhere", PORT),
  elsewhere: setIn(SOURCE_TABLE, "elsewhere", PORT),
  /** Identifies the boot and the namespace in which the tables were written. */
  boot: setIn(REQUEST_TABLE, "boot", NUMBER),
  /** Ports that the broker isolates, and ports that every other port may reach. */
  isolated: setIn(REQUEST_TABLE, "isolated", PORT),
  shared: setIn(REQUEST_TABLE, "shared", PORT),
  /** Holds the broadcast address while the bridge has a shared port. */
  flooded: setIn(REQUEST_TABLE, "flooded", IP),
  /** Ports that the broker has put into hairpin mode, each paired with itself. */
  hairpin: setIn(REQUEST_TABLE, "hairpin", PORT, PORT),
  /** Ports of partners, where a rule replaces the isolation flag, and the pairs between which frames pass. */
  floating: setIn(REQUEST_TABLE, "floating", PORT),
  partners: setIn(REQUEST_TABLE, "partners", PORT, PORT),
  /** The partners' addresses that a port resolves without the node. */
  onLink: setIn(REQUEST_TABLE, "onlink", PORT, IP),
  /** The routers of `dhcp.routes`: their addresses, and their ports once for each table. */
  nextHops: setIn(REQUEST_TABLE, "next_hops", IP),
  routers: setIn(REQUEST_TABLE, "routers", PORT),
  routerSources: setIn(SOURCE_TABLE, "routers", PORT),
  /** Floating addresses and, while there is a router, the addresses of running VMs. */
  vms: setIn(REQUEST_TABLE, "vms", IP),
  /** The VMs whose packets a router may forward. */
  clients: setIn(SOURCE_TABLE, "clients", IP),
  /** Port index, epoch and first MAC. */
  occupants: setIn(REQUEST_TABLE, "occupants", NUMBER, NUMBER, MAC),
  /** MAC, port index, the first MAC of its VM, and the second in which it departed or 0. */
  placements: setIn(REQUEST_TABLE, "placements", MAC, NUMBER, MAC, NUMBER),
  /** In a cluster, the second in which a broker last vouched for these sets. */
  alive: setIn(SOURCE_TABLE, "alive", NUMBER),
  /** VM ports, and those of them that have had their first MAC. */
  guarded: setIn(SOURCE_TABLE, "guarded", PORT),
  occupied: setIn(SOURCE_TABLE, "occupied", PORT),
  /** Ports of VMs that have their addresses from CNI. They are checked by address, under any MAC that is not another port's. */
  confined: setIn(SOURCE_TABLE, "confined", PORT),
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
  /** The addresses that CNI gave to the pod or VM behind a port. */
  podAddresses: setIn(SOURCE_TABLE, "pods", PORT, IP),
  /** Further source prefixes of a port, each as its first and last address. */
  prefixes: setIn(SOURCE_TABLE, "prefixes", PORT, IP, IP),
  /** Leases whose MAC is on no port now. */
  waiting: setIn(SOURCE_TABLE, "waiting", MAC, IP),
  /** Former holders of leases that were reused early. */
  blocked: setIn(SOURCE_TABLE, "blocked", MAC, IP),
  /** IPv6 link-local addresses that belong to one port, and those ports. */
  claimed: setIn(SOURCE_TABLE, "claimed", IPV6),
  locals: setIn(SOURCE_TABLE, "locals", PORT, IPV6),
  pods: setIn(ACCESS_TABLE, "pods", IP),
  /** VMs that strict isolation spares, because they were connected under the Go version. */
  plain: setIn(ACCESS_TABLE, "plain", IP),
  /** The MACs of routers, and the destinations that only bridged frames have: routers, partners and broadcast. */
  routerMacs: setIn(ACCESS_TABLE, "routers", MAC),
  directMacs: setIn(ACCESS_TABLE, "direct", MAC),
  /** All source prefixes, each as its first and last address. */
  behindVms: setIn(ACCESS_TABLE, "prefixes", IP, IP),
  /** The addresses of routers, and of partners in pairs. The node routes IPv6 between VMs even where it bridges IPv4. */
  routerIps: setIn(ACCESS_TABLE, "router_ips", IP),
  partnerIps: setIn(ACCESS_TABLE, "partner_ips", IP, IP),
} as const;

/** With an IPv6 prefix, each of these sets has a second one that holds the twins of its addresses. */
export const twinSets: ReadonlyMap<SetName, SetName> = new Map(
  (
    [
      "leased",
      "addresses",
      "podAddresses",
      "prefixes",
      "waiting",
      "blocked",
      "pods",
      "plain",
      "behindVms",
      "routerIps",
      "partnerIps",
    ] as const
  ).map((name) => {
    const set = guardSets[name];
    const type = set.type.map((field) => (field === IP ? IPV6 : field));
    return [set, { ...set, set: `${set.set}6`, type }];
  }),
);

/** The fields of an element's key. String.split calls into V8's runtime, which costs several times as much. */
export function fieldsOf(key: string): string[] {
  const fields: string[] = [];
  let from = 0;
  for (let to = key.indexOf(" . "); to >= 0; to = key.indexOf(" . ", from)) {
    fields.push(key.slice(from, to));
    from = to + " . ".length;
  }
  fields.push(key.slice(from));
  return fields;
}

export function setText({ set, type }: SetName, keys: readonly string[]): string {
  const quoted = keys.map((key) =>
    fieldsOf(key)
      .map((value, index) => (type[index] === "ifname" ? `"${value}"` : value))
      .join(" . "),
  );
  const elements = keys.length === 0 ? "" : ` elements = { ${quoted.join(", ")} };`;
  return `  set ${set} { type ${type.join(" . ")};${elements} }`;
}
