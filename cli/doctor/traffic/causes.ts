// Finds why a request got no reply: the rule that the trace shows, or else the fault that explains the last step seen.

import type { Path as FilterPath } from "#broker/firewall/paths.ts";
import {
  type Route,
  arpOff,
  conntrackFull,
  lookUpRoute,
  pingIgnored,
  routeFault,
  untracked,
} from "#broker/linux/host-settings.ts";
import { type LinkFacts, linesFrom } from "#broker/linux/link-facts.ts";
import { filters, linkState, queues, stalled } from "#broker/linux/link-faults.ts";
import { silentRouter } from "#broker/linux/uplink.ts";
import { ipFamily, parseIp } from "#core/address/address.ts";
import type { Report } from "#core/problems/row.ts";
import { problemOf } from "#core/problems/table.ts";
import { silentGuest } from "./ask-guest.ts";
import { ipv6Suspects } from "./ipv6-suspects.ts";
import { type Flow, type Journey, type Observation, journeyOf, stepsOf } from "./journey.ts";
import type { PeerGateway } from "./paths.ts";
import {
  type Suspect,
  coveringBridge,
  ipsecPolicy,
  misdirected,
  mtu,
  ownAddress,
  portState,
  unresolved,
  untracedRule,
  wrongRoute,
} from "./suspects.ts";
import type { TracedRule } from "./trace.ts";

export interface Cause extends Report {
  /** False if the kernel reported the drop. */
  readonly isInferred: boolean;
  /** A rule that our settings made dropped the packet. */
  readonly isOurs: boolean;
  /** The network policy that refused the packet. */
  readonly policy?: string;
}

/** Our tables and chains that hold only the drops that settings ask for. The source check is not among them. */
const SETTING_RULES = /table (?:inet cocoon-net\S*|[^,]+, chain COCOON-NET)/;
/** Statements that change where a packet or its reply goes. */
const CHANGES = /\b(?:[sd]nat|redirect|tproxy|set|TTL|NETMAP|NFQUEUE|fwd|dup)\b/i;

const ruleText = ({ table, chain, rule }: TracedRule): string =>
  `table ${table}, chain ${chain}: ${rule}`;

/** The policy whose chain of that kind holds the rule. */
export const policyOf = (
  { table, chain }: TracedRule,
  kind: "refuse" | "resolve",
): string | undefined =>
  table === "inet cocoon-net-policy" && chain.startsWith(`${kind}_`)
    ? chain.slice(kind.length + 1)
    : undefined;

const foreignRules = ({ rules }: Journey): readonly TracedRule[] =>
  rules.filter(({ chain, table }) => !/cocoon-net/i.test(table + chain));

export async function findCause(flow: Flow, seen: Observation, peer?: PeerGateway): Promise<Cause> {
  const [request, reply] = [journeyOf(seen, flow, false), journeyOf(seen, flow, true)];
  const isReset = reply.seen.some(({ headers }) => headers.isReset === true);
  // A rule that rejects with a TCP reset answers in the target's name. A held request can get no other reply.
  const isRejected =
    (isReset || flow.isHeld === true) && request.drop !== undefined && !request.isDelivered;
  if (reply.isDelivered && isReset && !isRejected)
    return { ...refusal(request), isInferred: false, isOurs: false };
  const hasReply = reply.seen.length > 0 && !isRejected;
  // The node's own reply may fail before its first step.
  const isAnswerMissing = request.isDelivered && !hasReply;
  const lost = hasReply ? reply : request;
  const { drop } = lost;
  const policy = drop && policyOf(drop, "refuse");
  if (policy !== undefined)
    return { ...problemOf("path/policy", { policy }), policy, isInferred: false, isOurs: true };
  const route = await routeOf(lost, seen.bridge);
  // The owner of that bridge often has a rule that drops the packet, but the route is the cause.
  const covered =
    lost.to.kind === "remote" &&
    ipFamily(flow.to.ip) === 4 &&
    (await coveringBridge(route, seen.links));
  if (covered)
    return { ...covered, why: `inferred: ${covered.why}`, isInferred: true, isOurs: false };
  // Our guards drop a frame that the host has misdirected.
  const misled =
    drop?.table.startsWith("bridge cocoon-net") === true &&
    (await misdirected(lost.to, seen.bridge));
  if (drop !== undefined && !isAnswerMissing && !misled) {
    const [family = "", table = ""] = drop.table.split(" ");
    const isGuard = drop.table === "bridge cocoon-net" && drop.chain === "on_source";
    const report = problemOf(isGuard ? "path/guard" : "path/rule", { ...drop, family, table });
    return { ...report, isInferred: false, isOurs: SETTING_RULES.test(report.why) };
  }
  const suspects =
    ipFamily(flow.from.ip) === 6
      ? ipv6Suspects(lost, route, seen)
      : [
          ...(isAnswerMissing ? [] : suspectsOf(lost, route, seen)),
          ...(isAnswerMissing || peer !== undefined
            ? await silence(request, reply, route, seen, peer)
            : []),
        ];
  const guest = [flow.from, flow.to].find(({ kind }) => kind === "guest");
  let found = misled || (guest && (await ownAddress(guest.ip)));
  for (const suspect of suspects) found ??= await suspect();
  found ??= misaddressed(lost) ?? problemOf("path/unexplained");
  const last = stepsOf(lost).at(-1)?.replace(/ \(.*/, "");
  const where =
    last === undefined
      ? "no step was seen"
      : `the ${lost.isReply ? "reply" : "request"} was last seen at "${last}"`;
  const changed = foreignRules(lost).findLast(({ rule }) => CHANGES.test(rule));
  const why = `${where}; inferred: ${found.why}${changed === undefined ? "" : `; it was changed in ${ruleText(changed)}`}`;
  return { ...found, why, isInferred: true, isOurs: SETTING_RULES.test(found.why) };
}

/** Only a guest's own frames have a destination MAC that the guest chose. */
function misaddressed({ isReply, from, to, seen }: Journey): Report | undefined {
  const reached = (hook: string): boolean => seen.some(({ place }) => place === `bridge ${hook}`);
  const isOwn = isReply && from.kind === "guest" && to.kind === "node" && ipFamily(to.ip) === 4;
  return isOwn && reached("prerouting") && !reached("input")
    ? problemOf("path/guest-neighbour", { gateway: to.ip })
    : undefined;
}

/** Who refused a connection: its target, or the server to which a rule sent it. */
function refusal(request: Journey): Report {
  const rule = foreignRules(request).findLast((one) => /\b(?:dnat|redirect)\b/i.test(one.rule));
  const { destination, destinationPort } = request.seen.at(-1)?.headers ?? {};
  return rule === undefined
    ? problemOf("path/refused", { target: request.to.ip })
    : problemOf("path/diverted", {
        server: `${destination}:${destinationPort}`,
        rule: ruleText(rule),
      });
}

/** The route of the packet as it was last seen, after NAT and marks. */
export function routeOf(
  { flow, from, to, seen, isReply }: Journey,
  bridge: string,
): Promise<Route> {
  const ports = isReply ? [flow.serverPort, flow.port] : [flow.port, flow.serverPort];
  const mark = seen.findLast((one) => one.mark !== undefined)?.mark;
  const entered = seen.find(({ kind }) => kind === "in")?.place ?? from.link ?? "";
  const translated = seen.findLast(({ kind }) => kind !== "out")?.headers.destination ?? "";
  return lookUpRoute({
    from: from.ip,
    to: (!isReply && parseIp(translated)) || to.ip,
    entry: { guest: bridge, node: "", remote: entered }[from.kind],
    selectors: [
      ...(mark === undefined ? [] : ["mark", mark]),
      ...(flow.protocol === "arp" ? [] : ["ipproto", flow.protocol]),
      ...(flow.serverPort === 0 ? [] : ["sport", String(ports[0]), "dport", String(ports[1])]),
    ],
  });
}

/** What lies between the last step that was seen and the next. Where steps are not traced, everything does. */
function suspectsOf(
  lost: Journey,
  route: Route,
  { bridge, links, families }: Observation,
): readonly Suspect[] {
  const { from, to, flow } = lost;
  const link = (name: string | undefined): LinkFacts | undefined =>
    links.find(({ ifname }) => ifname === name);
  const [host, exit] = [link(bridge), link(route.exit)];
  if (host === undefined) return [];
  const entry = link(from.link ?? lost.seen[0]?.place);
  const port = to.kind === "guest" ? link(to.link) : undefined;
  const isTraced = families.includes("ip");
  const arriving: Suspect[] = [() => filters(entry, "ingress")];
  const bridging: Suspect[] = [
    () => (from.kind === "guest" ? portState(entry, host) : linkState(entry)),
    () => portState(port, host),
    () => misdirected(to, bridge),
    () => mtu(port, flow.size),
  ];
  const inHook: Suspect[] = [() => untracedRule(filterPath(lost, route), isTraced), conntrackFull];
  const routing: Suspect[] = [
    () => (flow.protocol === "arp" ? arpOff(host) : undefined),
    () => wrongRoute(route, lost, bridge),
    () => (from.kind === "guest" ? filters(host, "ingress") : undefined),
    () => mtu(exit, flow.size),
    ipsecPolicy,
  ];
  const sending = (by: LinkFacts | undefined): Suspect[] => [
    () => filters(by, "egress"),
    () => queues(by),
  ];
  const leaving: Suspect[] = [
    () => wrongRoute(route, lost, bridge),
    () => linkState(exit),
    () => (port === undefined ? undefined : arpOff(host)),
    () => stalled(exit),
    async () => {
      const fault = await unresolved(route);
      return fault && port ? silentGuest(port.ifname, to.ip) : fault;
    },
    ...sending(exit),
  ];
  const last = lost.seen.findLast(({ kind }) => kind !== "table" && kind !== "out");
  const step = `${last?.kind} ${last?.place}`;
  const all = [...bridging, ...inHook, ...routing, ...leaving, ...arriving, ...sending(port)];
  if (!isTraced || !families.includes("bridge") || last === undefined) return all;
  if (last.kind === "in" || lost.missedBridge) return [...arriving, ...bridging];
  if (step.startsWith("enter ip")) return inHook;
  if (step === "pass bridge postrouting") return [...sending(port ?? link(lost.exit)), ...bridging];
  if (/^pass (ip postrouting|arp output)/.test(step)) return [...bridging.slice(1), ...leaving];
  if (/^pass (ip|bridge input)/.test(step)) return routing;
  return step === "enter netdev ingress" || last.kind === "pass" ? bridging : [];
}

/** Why a request that was delivered has no reply. The last suspect always answers. */
async function silence(
  request: Journey,
  reply: Journey,
  route: Route,
  seen: Observation,
  peer: PeerGateway | undefined,
): Promise<readonly Suspect[]> {
  const { flow, exit, to } = request;
  const { bridge, links } = seen;
  const host = links.find(({ ifname }) => ifname === bridge);
  const source = request.seen.at(-1)?.headers.source ?? "";
  if (peer !== undefined) return [() => peerFault(peer, route)];
  const { report } = request;
  if (report !== undefined && report.mtu === undefined)
    return [() => problemOf("path/reported", { sender: report.sender, meaning: report.meaning })];
  if (to.kind === "guest")
    return [
      () => host && arpOff(host),
      () => problemOf("path/guest-silent", { port: to.link ?? "" }),
    ];
  if (exit === undefined && route.exit)
    return [() => unresolved(route), () => problemOf("path/routed", { link: route.exit ?? "" })];
  if (exit === undefined) {
    const own = { ...reply, from: { ...to, kind: "node" } } as const;
    const back = await routeOf(own, bridge);
    return [
      () =>
        flow.protocol === "arp"
          ? host && arpOff(host)
          : flow.protocol === "icmp"
            ? pingIgnored()
            : undefined,
      () => wrongRoute(route, request, bridge),
      () => wrongRoute(back, own, bridge),
      ipsecPolicy,
    ];
  }
  const isTranslated = source !== flow.from.ip;
  const uplink = links.find(({ ifname, flags }) => ifname === exit && !flags.includes("NOARP"));
  return [
    // The router needs the node's MAC for the reply.
    () => uplink && arpOff(uplink),
    () => (flow.size === undefined ? undefined : problemOf("path/path-mtu")),
    () => (isTranslated ? undefined : untracked([filterPath(request, route)])),
    () => (route.text.includes(" table ") ? routeFault(route) : undefined),
    () =>
      route.exit === exit
        ? undefined
        : filters(
            links.find(({ ifname }) => ifname === route.exit),
            "egress",
          ),
    () => uplink && silentRouter(uplink, route),
    () => problemOf(isTranslated ? "path/no-reply" : "path/no-nat", { link: exit, source }),
  ];
}

async function peerFault({ node, address, block }: PeerGateway, { text }: Route): Promise<Report> {
  if (text.includes(` via ${address} `)) return problemOf("path/peer-silent", { node, address });
  const [toNode = " via "] = await linesFrom("ip", "route", "get", address);
  const key = toNode.includes(" via ") ? "path/peer-elsewhere" : "path/peer-unrouted";
  return problemOf(key, { node, address, block, route: text });
}

/** The packet as the reader of firewall rules takes it. */
export function filterPath({ flow, isReply }: Journey, route: Route): FilterPath {
  const { entry, exit = "" } = route;
  const onward = exit === "" ? ["input"] : [...(entry === "" ? [] : ["forward"]), "postrouting"];
  const ports = [String(flow.port), String(flow.serverPort)];
  const [sourcePort = "", destinationPort = ""] = isReply ? ports.toReversed() : ports;
  const fixed = { family: "ip", status: "none", mark: "0", cast: "unicast" };
  const ends = { in: entry, out: exit, source: route.from, destination: route.to };
  const state = isReply ? "established" : "new";
  return {
    kind: "outbound",
    what: "",
    bridge: entry,
    hooks: [entry === "" ? "output" : "prerouting", ...onward],
    packet: { ...fixed, ...ends, protocol: flow.protocol, state, sourcePort, destinationPort },
  };
}
