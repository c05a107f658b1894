// Finds why a path failed: the rule that a trace shows, else a route, else a rule that cannot be traced, else the MTU.

import { readFileSync } from "node:fs";
import { type Path as FilterPath, describeDrop, remedyFor } from "#broker/firewall/paths.ts";
import { blockedPaths } from "#broker/linux/packet-filters.ts";
import type { Ip } from "#core/address/address.ts";
import { asError } from "#core/errors.ts";
import { NO_ANSWER, type Outcome } from "./exchange.ts";
import { nodeNamespace, runIp } from "./namespace.ts";
import type { Path, PeerGateway } from "./paths.ts";
import { dropIn, isTraced } from "./trace.ts";

export interface Cause {
  readonly text: string;
  readonly remedy: string;
  /** A rule that our settings made dropped the packet. */
  readonly isOurs?: boolean;
}

/** Our tables and chains that hold only the drops that settings ask for. The source check is not among them. */
const SETTING_RULES = /^(?:inet cocoon-net\S* |ip \S+ COCOON-NET)/;

export async function findCause(
  path: Path,
  failed: Outcome,
  { bridge, trace }: { readonly bridge: string; readonly trace: string },
): Promise<Cause> {
  const drop = dropIn(trace, failed);
  if (drop !== undefined)
    return {
      text: `dropped in table ${drop.table}, chain ${drop.chain}: ${drop.rule}`,
      remedy: `accept traffic of ${bridge} there; \`nft list chain ${drop.table} ${drop.chain}\` shows the chain`,
      isOurs: SETTING_RULES.test(`${drop.table} ${drop.chain}`),
    };
  const routes = await routesOf(path, bridge);
  const wrong = routes.find(({ isRight }) => !isRight);
  const [request] = routes;
  const unrouted =
    path.peer && request && forwards(bridge) && (await peerCause(path.peer, request));
  if (unrouted) return unrouted;
  if (wrong !== undefined) return routeCause(wrong, bridge);
  if (failed.size !== undefined)
    return {
      text: "small packets pass, so a link on the way has a smaller MTU and does not report it",
      remedy: `compare the MTUs of ${bridge}, its ports and the uplink with \`ip link\``,
    };
  const hops = routes.map((route) => filterPath(route, failed));
  const rule = await untracedRule(hops, isTraced(trace, failed));
  return rule ?? unexplained(path, failed, routes[0]?.out ?? bridge);
}

/** Reads the rules where the kernel cannot trace them. With `isTraced`, only legacy iptables is left. */
export async function untracedRule(
  hops: readonly FilterPath[],
  wasTraced = false,
): Promise<Cause | undefined> {
  const found = (await blockedPaths(hops, true).catch(() => [])).find(
    ({ drop }) => !wasTraced || drop.table.program === "iptables-legacy",
  );
  if (found === undefined) return undefined;
  const { table, chain } = found.drop;
  const name = table.program === "nft" ? table.name : `ip ${table.name}`;
  return {
    text: `probably dropped at ${describeDrop(found.drop)}`,
    remedy: remedyFor(found),
    isOurs: SETTING_RULES.test(`${name} ${chain}`),
  };
}

interface Route {
  readonly from: Ip;
  readonly to: Ip;
  /** The links by which the packet enters and leaves the node. Empty where it starts or ends there. */
  readonly in: string;
  readonly out: string;
  /** The kernel's answer. */
  readonly text: string;
  readonly isRight: boolean;
  readonly isReply: boolean;
}

/** The node's routes for the request and for the reply. */
async function routesOf(
  { from, to, source, destination, peer }: Path,
  bridge: string,
): Promise<Route[]> {
  const entry = from === "node" ? "" : bridge;
  const exit = to === "target" || peer !== undefined ? undefined : to === "gateway" ? "" : bridge;
  const request = await lookUp(source.ip, destination.ip, entry, exit);
  if (!request.isRight) return [request];
  const reply = await lookUp(destination.ip, source.ip, request.out, entry);
  return [request, { ...reply, isReply: true }];
}

async function lookUp(from: Ip, to: Ip, entry: string, exit: string | undefined): Promise<Route> {
  const words = ["route", "get", to, "from", from, ...(entry === "" ? [] : ["iif", entry])];
  const route = { from, to, in: entry, isReply: false };
  try {
    const [text = ""] = (await runIp(nodeNamespace, ...words)).split("\n");
    const out = text.startsWith("local ") ? "" : (/ dev (\S+)/.exec(text)?.[1] ?? "");
    return {
      ...route,
      out,
      text: text.replace(/ uid \d+/, "").trim(),
      isRight: (exit ?? out) === out,
    };
  } catch (thrown) {
    return { ...route, out: "", text: asError(thrown).message.replace(/.*: /, ""), isRight: false };
  }
}

async function routeCause(route: Route, bridge: string): Promise<Cause> {
  const { from, to, text } = route;
  if (route.in !== "" && route.out === "" && !forwards(route.in))
    return {
      text: `the node does not forward packets from ${route.in}`,
      remedy: `sysctl -w net/ipv4/conf/${route.in}/forwarding=1, and find the program that turned it off`,
    };
  const table = / table (\S+)/.exec(text)?.[1];
  const lines = async (...words: string[]) =>
    (await runIp(nodeNamespace, "-4", ...words).catch(() => "")).split("\n");
  const isRefusal = (line: string) => /\b(?:blackhole|unreachable|prohibit)\b/.test(line);
  const culprits =
    route.out === ""
      ? [
          ...(await lines("route", "show", "table", "all", "match", to)),
          ...(await lines("rule")),
        ].filter(isRefusal)
      : (await lines("rule")).filter((line) => line.trim().endsWith(` lookup ${table}`));
  const because = culprits.slice(0, 3).map((line) => line.trim().replaceAll(/\s+/g, " "));
  const answer =
    route.out === "" ? `no route from ${from} to ${to} (${text})` : `the route ${text}`;
  return {
    text: `the node has ${answer}${because.length === 0 ? "" : `, by ${because.join("; ")}`}`,
    remedy: `check \`ip rule\` and \`ip route show table all\`; VMs' addresses must lead to ${bridge}`,
  };
}

/** Undefined where the node routes the gateway through its own node. */
async function peerCause(
  { node, address, block }: PeerGateway,
  { text, out }: Route,
): Promise<Cause | undefined> {
  if (text.includes(` via ${address} `)) return undefined;
  const toNode = await runIp(nodeNamespace, "route", "get", address).catch(() => undefined);
  if (toNode === undefined || toNode.includes(" via "))
    return {
      text: `${node} (${address}) is not on the same link as this node, so the network must route between them`,
      remedy: `the network needs the route ${block} via ${address}, and a route to this node's blocks for the replies`,
    };
  return {
    text: `this node does not route ${block} through ${node} (${address}): ${out === "" ? text : `its route is ${text}`}`,
    remedy:
      "cocoon-net status says why; if cocoon-net cluster show says that routes are off: cocoon-net cluster edit --routes on",
  };
}

const forwards = (link: string): boolean =>
  readFileSync(`/proc/sys/net/ipv4/conf/${link}/forwarding`, "utf8").trim() !== "0";

function filterPath(route: Route, { protocol, port, serverPort }: Outcome): FilterPath {
  const hooks = [
    route.in === "" ? "output" : "prerouting",
    ...(route.out === ""
      ? ["input"]
      : route.in === ""
        ? ["postrouting"]
        : ["forward", "postrouting"]),
  ];
  const ports = [String(port), String(serverPort)];
  const [sourcePort = "", destinationPort = ""] = route.isReply ? ports.toReversed() : ports;
  const state = route.isReply ? "established" : "new";
  const fixed = { family: "ip", status: "none", mark: "0", cast: "unicast" };
  const ends = { in: route.in, out: route.out, source: route.from, destination: route.to };
  const isOutbound = route.in !== "" && !route.isReply;
  return {
    kind: isOutbound ? "outbound" : "inbound",
    what: "",
    bridge: isOutbound ? route.in : route.out,
    hooks,
    packet: { ...fixed, ...ends, protocol, state, sourcePort, destinationPort },
  };
}

function unexplained({ to, destination, peer }: Path, { error }: Outcome, out: string): Cause {
  if (peer !== undefined)
    return {
      text: `the packet was routed to ${peer.node} (${peer.address}), and no reply came`,
      remedy: `on ${peer.node}, check the route back with cocoon-net status, and the firewall with cocoon-net doctor`,
    };
  if (to !== "target")
    return {
      text: "no rule or route of the node explains it",
      remedy:
        "check `cocoon-net status`, `bridge link`, ebtables, and tc or BPF programs on the bridge",
    };
  if (error !== NO_ANSWER && error !== "EHOSTUNREACH")
    return {
      text: `${destination.ip} or a firewall on the way rejected it`,
      remedy: "check that the server listens on that port",
    };
  return {
    text: `the packet was routed to ${out || "the node"}, and no reply came`,
    remedy:
      "try the target from the node. If that works, the node needs NAT, or your network needs a route to the pool and a firewall that admits it",
  };
}
