// Finds the host's firewall rules that stop guests' IPv4 connections and have no counterpart in IPv6.
// Each drop rule yields one sample packet. A rule is IPv4-only if the same packet passes in IPv6. No packet is sent.

import { type Ip, ip as toIp, ipFromNumber } from "#core/address/address.ts";
import {
  type Prefix,
  containsPrefix,
  formatPrefix,
  prefixLast,
  prefixOf,
} from "#core/address/prefix.ts";
import { twinOf, twinPrefix } from "#core/address/twin.ts";
import {
  type Chain,
  type Drop,
  type FilterTable,
  type Rule,
  findDrop,
} from "#broker/firewall/find-drop.ts";
import {
  type Condition,
  type Field,
  type Packet,
  holds,
  rangeOf,
} from "#broker/firewall/packet.ts";
import { FORWARD_CHAIN } from "#broker/node/desired.ts";

/** Each sample walks through all rules, so their number is limited. */
const MAX_SAMPLES = 128;
const MAX_DROP_RULES = 4_096;
/** Global addresses and a port that no rule is likely to name. */
const FAR_AWAY = { ip: "64.0.0.1", ip6: "3000::1" };
const ANY_PORT = "9";
/** These programs write rules for the families that they serve. */
const PROGRAM_CHAIN =
  /^(COCOON-NET-|KUBE-|CNI-|cali-|CILIUM|LIBVIRT_|NETAVARK|DOCKER(?!-USER)|ts-)/;
const PROGRAM_TABLE = / (cocoon-net|kube|calico|cilium|docker|libvirt|netavark)/;
/** Docker 28 guards each container in the raw table, outside its own chains. The rule excepts the container's bridge. */
const DOCKER_BRIDGE = /^(docker0|docker_gwbridge|br-[0-9a-f]{12})$/;
/** This network, loopback, multicast and broadcast. No connection of a guest has such an end. */
const NO_HOSTS = [
  prefixOf(toIp("0.0.0.0"), 8),
  prefixOf(toIp("127.0.0.0"), 8),
  prefixOf(toIp("224.0.0.0"), 3),
];

export interface GuestNetwork {
  readonly bridge: string;
  readonly primaryNic: string;
  /** The node's IPv4 blocks. */
  readonly subnets: readonly Prefix[];
  readonly gateway: Ip;
  readonly prefix: Prefix;
  /** The broker's ACCEPT rules then precede the default of iptables' FORWARD chain. */
  readonly manageIptables: boolean;
}

export type Firewalls = Readonly<Record<"ip" | "ip6", readonly FilterTable[]>>;

/** `out` includes connections to other guests. */
export type Direction = "out" | "in" | "node";

export interface Connection {
  readonly direction: Direction;
  /** Undefined: every guest. */
  readonly guests?: Prefix | undefined;
  /** The other end. Undefined: every host. */
  readonly peers?: Prefix | undefined;
  readonly protocol?: string | undefined;
  readonly ports?: readonly string[] | undefined;
}

export interface Ipv4OnlyRule {
  readonly drop: Drop;
  readonly direction: Direction;
  /** The chain and the matches of an ip6tables rule for the same connections. */
  readonly match: readonly string[];
  /** The rule names other hosts. `match` then ends with the flag for their IPv6 range, which only the operator knows. */
  readonly namesHosts: boolean;
}

/** A rule or policy that drops, with the conditions of all rules that lead to it. */
interface DropRule extends Pick<Drop, "table" | "hook" | "chain"> {
  readonly place: number | undefined;
  readonly conditions: readonly Condition[];
}

export function* ipv4OnlyRules(
  network: GuestNetwork,
  firewalls: Firewalls,
  directions: readonly Direction[],
): Generator<Ipv4OnlyRule> {
  const ipv4 = operatorRules(firewalls.ip, network);
  const ipv6 = operatorRules(firewalls.ip6, network);
  const ipv6Drops = dropRules(ipv6);
  const found = new Set<string>();
  for (const { rule, connection, sample } of samplesOf(dropRules(ipv4), network, directions)) {
    const certain = findDrop(ipv4, sample);
    const drop = certain ?? findDrop(ipv4, sample, true);
    if (drop?.table !== rule.table || drop.chain !== rule.chain || drop.place !== rule.place)
      continue;
    const { direction, peers } = connection;
    const namesHosts = direction !== "node" && peers !== undefined && !isOwn(network, peers);
    const hosts = namesHosts ? hostsNamedIn(ipv6Drops, direction) : [];
    const isClosed = [undefined, ...hosts].some((host) =>
      findDrop(ipv6, sampleOf(network, connection, "ip6", host), certain === undefined),
    );
    const match = matchOf(network, connection, namesHosts);
    if (isClosed || found.has(match.join())) continue;
    found.add(match.join());
    yield { drop, direction, match, namesHosts };
  }
}

/** Whether the operator's rules stop a connection from an outside host to any guest. */
export const refusesInbound = (network: GuestNetwork, { ip6 }: Firewalls): boolean =>
  findDrop(operatorRules(ip6, network), sampleOf(network, { direction: "in" }, "ip6")) !==
  undefined;

/** Whether a connection from an outside host to any guest passes, although the broker's rule against it stands. */
export function acceptsInbound(network: GuestNetwork, { ip6 }: Firewalls): boolean {
  const stands = ip6.some(({ chains }) =>
    chains.get(FORWARD_CHAIN)?.rules.some(({ verdict }) => verdict.kind === "drop"),
  );
  return stands && findDrop(ip6, sampleOf(network, { direction: "in" }, "ip6"), true) === undefined;
}

/** Leaves out other programs' rules, and the default of FORWARD where the broker overrides it. */
function operatorRules(
  tables: readonly FilterTable[],
  { manageIptables }: GuestNetwork,
): readonly FilterTable[] {
  return tables
    .filter(({ name }) => !PROGRAM_TABLE.test(name))
    .map((table) => {
      const chains = new Map([...table.chains].filter(([name]) => !PROGRAM_CHAIN.test(name)));
      const forward = table.name === "filter" ? chains.get("FORWARD") : undefined;
      if (manageIptables && forward?.base !== undefined)
        chains.set("FORWARD", {
          rules: forward.rules.filter((rule) => !dropsEverything(rule, chains)),
          base: { ...forward.base, policy: "accept" },
        });
      return { ...table, chains };
    });
}

function dropsEverything(rule: Rule | undefined, chains: ReadonlyMap<string, Chain>): boolean {
  if (rule === undefined || rule.conditions.length > 0) return false;
  const { verdict } = rule;
  if (!("chain" in verdict)) return verdict.kind === "drop";
  return (
    verdict.chain !== "DOCKER-USER" && dropsEverything(chains.get(verdict.chain)?.rules[0], chains)
  );
}

function dropRules(tables: readonly FilterTable[]): readonly DropRule[] {
  function* within(at: Omit<DropRule, "place">): Generator<DropRule> {
    for (const rule of at.table.chains.get(at.chain)?.rules ?? []) {
      const { verdict, place } = rule;
      const conditions = [...at.conditions, ...rule.conditions];
      if (verdict.kind === "drop") yield { ...at, conditions, place };
      else if ("chain" in verdict) yield* within({ ...at, conditions, chain: verdict.chain });
    }
  }
  function* all(): Generator<DropRule> {
    for (const table of tables)
      for (const [chain, { base }] of table.chains) {
        if (base === undefined) continue;
        const start = { table, hook: base.hook, chain, conditions: [] };
        yield* within(start);
        if (base.policy === "drop") yield { ...start, place: undefined };
      }
  }
  return all().take(MAX_DROP_RULES).toArray();
}

/** The values that a field must have. Undefined: any. */
const required = ({ conditions }: DropRule, field: Field): readonly string[] | undefined =>
  conditions.findLast((one) => one?.field === field && !one.negated)?.values;

const rangesIn = (rule: DropRule, field: Field): readonly Prefix[] | undefined =>
  required(rule, field)?.flatMap((value) => rangeOf(value.replace(/-.*/, "")) ?? []);

const isOwn = ({ subnets }: GuestNetwork, range: Prefix): boolean =>
  subnets.some((subnet) => containsPrefix(subnet, range));

const isOfDocker = ({ hook, conditions }: DropRule): boolean =>
  hook === "prerouting" &&
  conditions.some(
    (one) => one?.field === "in" && one.negated && DOCKER_BRIDGE.test(one.values[0] ?? ""),
  );

const peerField = (direction: Direction): Field => (direction === "in" ? "source" : "destination");

const hostsNamedIn = (rules: readonly DropRule[], direction: Direction): readonly Ip[] =>
  [
    ...new Set(rules.flatMap((rule) => rangesIn(rule, peerField(direction)) ?? []).map(addressIn)),
  ].slice(0, MAX_SAMPLES);

/** Rules that differ only in the hosts that they name, as in a block list, share one sample. */
function samplesOf(
  rules: readonly DropRule[],
  network: GuestNetwork,
  directions: readonly Direction[],
): readonly { rule: DropRule; connection: Connection; sample: Sample }[] {
  const samples = new Map<string, { rule: DropRule; connection: Connection; sample: Sample }>();
  for (const rule of rules)
    for (const connection of directions.flatMap((one) => connectionsOf(rule, one, network))) {
      const sample = sampleOf(network, connection, "ip");
      if (!sample.hooks.includes(rule.hook) || holds(rule.conditions, sample.packet) === false)
        continue;
      const { peers } = connection;
      const match = matchOf(network, connection, peers !== undefined && !isOwn(network, peers));
      const key = [rule.table.name, rule.chain, ...match].join();
      if (!samples.has(key)) samples.set(key, { rule, connection, sample });
      if (samples.size === MAX_SAMPLES) return [...samples.values()];
    }
  return [...samples.values()];
}

function connectionsOf(
  rule: DropRule,
  direction: Direction,
  network: GuestNetwork,
): readonly Connection[] {
  const named = rangesIn(rule, direction === "in" ? "destination" : "source");
  const coversAll = named?.some((range) =>
    network.subnets.some((subnet) => containsPrefix(range, subnet)),
  );
  const guests = coversAll === false ? named?.filter((range) => isOwn(network, range)) : undefined;
  const isBetweenGuests = direction === "out" && required(rule, "out")?.[0] === network.bridge;
  const ends = rangesIn(rule, peerField(direction)) ?? [];
  const hosts = ends.find((range) => !NO_HOSTS.some((none) => containsPrefix(none, range)));
  if ((ends.length > 0 && hosts === undefined) || isOfDocker(rule)) return [];
  const peers = hosts ?? (isBetweenGuests ? network.subnets[0] : undefined);
  if (direction === "in" && peers !== undefined && isOwn(network, peers)) return [];
  // Before routing, the destination may be any host. The direction `out` reports that rule.
  const isElsewhere = peers !== undefined && peers.length > 0 && !isOwn(network, peers);
  if (direction === "node" && rule.hook === "prerouting" && isElsewhere) return [];
  const ports = required(rule, "destinationPort");
  const protocol = required(rule, "protocol")?.[0] ?? (ports && "tcp");
  return (guests ?? [undefined]).map((some) => ({
    direction,
    guests: some,
    peers: peers?.length === 0 ? undefined : peers,
    protocol,
    ports,
  }));
}

/** Near the end of the range, where a rule for a single host is least likely. */
const addressIn = (range: Prefix): Ip =>
  ipFromNumber(range.family, prefixLast(range) - (prefixLast(range) > range.base ? 1n : 0n));

interface Sample {
  readonly hooks: readonly string[];
  readonly packet: Packet;
}

/** `host` replaces the other end. */
function sampleOf(
  network: GuestNetwork,
  { direction, guests, peers, protocol = "tcp", ports }: Connection,
  family: "ip" | "ip6",
  host?: Ip,
): Sample {
  const { bridge, primaryNic, subnets, gateway, prefix } = network;
  const own = (ip: Ip): Ip => (family === "ip" ? ip : twinOf(prefix, ip));
  const range = guests ?? subnets[0];
  const guest = own(range === undefined ? gateway : addressIn(range));
  const isLocal = peers !== undefined && isOwn(network, peers);
  const other = direction === "node" ? own(gateway) : FAR_AWAY[family];
  const peer = host ?? (peers && (isLocal || family === "ip") ? own(addressIn(peers)) : other);
  const link = direction === "node" ? "" : isLocal ? bridge : primaryNic;
  return {
    hooks: ["prerouting", direction === "node" ? "input" : "forward"],
    packet: {
      ...(direction === "in"
        ? { in: link, out: bridge, source: peer, destination: guest }
        : { in: bridge, out: link, source: guest, destination: peer }),
      family,
      protocol: family === "ip" ? protocol : inIpv6(protocol),
      sourcePort: "40000",
      destinationPort: ports?.[0]?.replace(/-.*/, "") ?? ANY_PORT,
      state: "new",
      status: "none",
      mark: "0",
      cast: direction === "node" ? "local" : "unicast",
    },
  };
}

const inIpv6 = (protocol: string): string => (protocol === "icmp" ? "ipv6-icmp" : protocol);

function matchOf(
  network: GuestNetwork,
  { direction, guests, peers, protocol, ports }: Connection,
  namesHosts: boolean,
): readonly string[] {
  const [guestFlag, peerFlag] = direction === "in" ? ["-d", "-s"] : ["-s", "-d"];
  const twins = (range: Prefix): string => formatPrefix(twinPrefix(network.prefix, range));
  const isLocal = direction !== "node" && peers !== undefined && isOwn(network, peers);
  return [
    direction === "node" ? "INPUT" : "FORWARD",
    direction === "in" ? "-o" : "-i",
    network.bridge,
    ...(guests ? [guestFlag, twins(guests)] : []),
    ...(protocol === undefined ? [] : ["-p", inIpv6(protocol)]),
    ...(ports ? ["-m", "multiport", "--dports", ports.join().replaceAll("-", ":")] : []),
    ...(isLocal ? [peerFlag, twins(peers)] : namesHosts ? [peerFlag] : []),
  ];
}
