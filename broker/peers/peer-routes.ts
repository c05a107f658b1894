// Task: keeps a route to each block of the other nodes. The central store or Kubernetes supplies the list of peers.

import { isDeepStrictEqual } from "node:util";
import type { Ip } from "#core/address/address.ts";
import { type Prefix, containsIp, isSingle } from "#core/address/prefix.ts";
import {
  type HostPath,
  type HostRouting,
  type PeerList,
  type RoutePlan,
  distantNodes,
  guestRanges,
  planPeerRoutes,
} from "#core/cluster/peer-routes.ts";
import { BrokerError, asError } from "#core/errors.ts";
import { MINUTE, type Millis, SECOND } from "#core/time.ts";
import { problemOf } from "#core/problems/table.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import { type Task, runTasks } from "#broker/task.ts";
import type { Health } from "#broker/telemetry/health.ts";
import { type Ipv6Nodes, apartFrom, ipv6Nodes, ipv6Peers, listOf, only } from "./families.ts";
import { peerFileText, readPeerFile, writePeerFile } from "./peer-file.ts";
import { isVirtual } from "./node-address.ts";
import { type SendEchoes, createRouteProbes } from "./route-probes.ts";
import { probeReports, unroutedReports } from "./unrouted-reports.ts";

/** Between two looks for one kind of cause. Migrated VMs wait for a new list, so it does not wait for the kernel's changes. */
const REST = { host: SECOND / 4, list: SECOND / 10 } as const;
/** The kernel reports every change, so this only repeats a failed write of the file. */
const PERIOD: Millis = 5 * MINUTE;
const NO_PEERS: PeerList = { ranges: [], peers: [] };
const [ROUTES, FAILED, FILE] = ["peer-routes", "peer-routes-failed", "peer-file"] as const;

export interface PeerRoutePort {
  observe(): Promise<HostRouting>;
  /** How the host reaches these addresses. Call it after `observe`. */
  paths(ips: readonly Ip[]): Promise<ReadonlyMap<Ip, HostPath>>;
  readonly echo: SendEchoes;
  /** Lists exactly these prefixes for a routing daemon. Call it after `observe`. Returns the kernel's refusals. */
  announce(prefixes: readonly Prefix[]): Promise<readonly Error[]>;
  /** Returns the kernel's refusals. */
  apply(plan: Pick<RoutePlan, "set" | "remove">): Promise<readonly Error[]>;
  /** Answers ARP for exactly these addresses on these interfaces. Returns the kernel's refusals. */
  proxy(ips: readonly Ip[], nics: readonly string[]): Promise<readonly Error[]>;
}

export interface PeerRouteOptions {
  readonly port: PeerRoutePort;
  readonly ipv6Port?: PeerRoutePort;
  /** Where the list is kept. */
  readonly path: string;
  /** The blocks and single addresses that this node serves, of both families. */
  readonly own: () => readonly Prefix[];
  /** Whether a routing daemon announces them. */
  readonly isAnnounced: boolean;
  readonly health: Pick<Health, "warn" | "clear">;
  readonly log: (line: string) => void;
}

export interface PeerRoutes extends Task {
  /** Takes a complete list. Undefined turns routing off and removes the routes. Until the first call, the stored list applies. */
  set(list: PeerList | undefined): void;
  /** The host's links, addresses or routes changed, or this node's blocks did. */
  touch(): void;
  /** Whether routing is turned off. */
  isOff(): boolean;
  /** The destinations that keep a guest's source address and pass the firewall. */
  ranges(): readonly Prefix[];
  /** The addresses through which the node routes to other nodes. */
  nextHops(): readonly Ip[];
  /** The source prefixes of the other nodes' VMs. */
  sources(): readonly Prefix[];
  /** The interfaces that lead to other nodes. */
  nics(): readonly string[];
  ipv6Nodes(): Ipv6Nodes;
  /** Sets the one listener for changes of the four above. */
  onRanges(listener: () => void): void;
}

/** Touches the keeper at once, and then at most once in `rest`. */
function throttled(keeper: Keeper, rest: Millis): () => void {
  let [isResting, isDue] = [false, false];
  return function touch() {
    isDue = isResting;
    if (isResting) return;
    isResting = true;
    keeper.touch();
    setTimeout(() => {
      isResting = false;
      if (isDue) touch();
    }, rest).unref();
  };
}

/** Restores the stored list's routes before it resolves. A node without a list reads nothing from the kernel. */
export async function openPeerRoutes(
  options: PeerRouteOptions,
  signal: AbortSignal,
): Promise<PeerRoutes> {
  const { port, path, health } = options;
  const fileTrouble = (verb: string, thrown: unknown): void =>
    health.warn(
      FILE,
      problemOf(FILE, { why: `cannot ${verb} ${path}: ${asError(thrown).message.slice(0, 200)}` }),
    );
  /** The file's text; empty for a damaged file, whose routes stay until a list arrives. */
  let stored: string | undefined;
  let list = await readPeerFile(path).catch((thrown: unknown) => {
    stored = "";
    fileTrouble("read", thrown);
    return undefined;
  });
  stored ??= list && peerFileText(list);
  let isKnown = stored !== "";
  let ranges: readonly Prefix[] = [];
  let sources: readonly Prefix[] = [];
  let nics: readonly string[] = [];
  let nodes = ipv6Nodes(NO_PEERS);
  const probes = createRouteProbes(port.echo);
  const prober = createKeeper({
    name: "route probes",
    // A new node needs a moment to set up its bridge.
    settle: SECOND,
    look: () => probes.round(),
    trouble: ({ message }) => options.log(`cannot probe the routes to other nodes: ${message}`),
  });
  let rangesChanged: (() => void) | undefined;
  let mayHaveRoutes = stored !== undefined;
  let mayHaveIpv6 = true;

  /** Undefined where IPv6 routes are neither wanted nor left. */
  async function planIpv6(all: PeerList, own: readonly Prefix[], ipv4: HostRouting) {
    const { ipv6Port } = options;
    const { list: peers, paths: onLink } = ipv6Peers(all, ipv4);
    const isWanted = peers.ranges.length + own.length > 0;
    if (ipv6Port === undefined || !(isWanted || mayHaveIpv6)) return undefined;
    const host = apartFrom(peers, await ipv6Port.observe());
    mayHaveIpv6 = isWanted || host.ours.length > 0;
    const distant = distantNodes(peers, host).filter((ip) => !onLink.has(ip));
    const paths = new Map([...onLink, ...(await ipv6Port.paths(distant))]);
    const plan = planPeerRoutes(peers, own, { ...host, paths });
    const apply = async (isAnnounced: boolean): Promise<readonly Error[]> => [
      ...(await ipv6Port.apply(plan)),
      ...(await ipv6Port.announce(isAnnounced ? [...own, ...(peers.sources ?? [])] : [])),
    ];
    return { ...plan, ranges: guestRanges(peers, host), apply };
  }

  async function persist(text: string | undefined): Promise<void> {
    if (text === stored) return;
    try {
      await writePeerFile(path, text);
      stored = text;
      health.clear(FILE);
    } catch (thrown) {
      fileTrouble("write", thrown);
    }
  }

  async function look(): Promise<void> {
    const wanted = list;
    if (!isKnown || (wanted === undefined && !mayHaveRoutes)) return;
    mayHaveRoutes = true;
    if (wanted !== undefined) await persist(peerFileText(wanted));
    const host = await port.observe();
    const [all, served] = [wanted ?? NO_PEERS, options.own()];
    const [peers, own] = [listOf(4, all), only(4, served)];
    const ipv6 = await planIpv6(all, only(6, served), host);
    const paths = await port.paths(distantNodes(peers, host));
    const plan = planPeerRoutes(peers, own, { ...host, paths });
    const before = [ranges, nics, nodes, sources];
    sources = all.peers.flatMap((peer) => peer.sources ?? []);
    nodes = ipv6Nodes(only(6, served).length > 0 ? all : NO_PEERS);
    ranges = [...guestRanges(peers, host), ...(ipv6?.ranges ?? [])];
    nics = [...new Set([...plan.nics, ...(ipv6?.nics ?? [])])];
    if (!isDeepStrictEqual(before, [ranges, nics, nodes, sources])) rangesChanged?.();
    const reports = [
      ...unroutedReports([...plan.unrouted, ...(ipv6?.unrouted ?? [])]),
      ...host.addresses
        .filter((one) => one.ip === peers.self && isVirtual(one, host.addresses))
        .map(({ ip }) => problemOf("peer-routes/virtual-address", { address: ip })),
    ];
    health.warn(ROUTES, () => [...reports, ...probeReports(probes.findings())]);
    const isAnnounced = wanted !== undefined && options.isAnnounced;
    const [refusal] = [
      ...(await port.apply(plan)),
      ...(await port.proxy(plan.hosted, plan.nics)),
      ...(await port.announce(isAnnounced ? [...own, ...(peers.sources ?? [])] : [])),
      ...((await ipv6?.apply(isAnnounced)) ?? []),
    ];
    const ownBlocks = own.flatMap((block) => {
      const gateway = host.gateways?.find((ip) => containsIp(block, ip));
      return gateway === undefined || isSingle(block) ? [] : { block, gateway };
    });
    if (probes.set(plan.indirect, ownBlocks)) prober.touch();
    if (refusal !== undefined) throw new BrokerError("system-failure", `cannot ${refusal.message}`);
    if (plan.set.length + plan.remove.length > 0)
      options.log(`routes to other nodes: ${plan.set.length} set, ${plan.remove.length} removed`);
    if (wanted !== undefined) return;
    // The file goes last: it tells the next start that routes may be left.
    await persist(undefined);
    mayHaveRoutes = stored !== undefined;
  }

  const keeper = createKeeper({
    name: "peer routes",
    first: PERIOD,
    period: PERIOD,
    look,
    trouble: ({ message }) => health.warn(FAILED, problemOf(FAILED, { why: message })),
    recovered: () => health.clear(FAILED),
  });
  const [onHostChange, onList] = [throttled(keeper, REST.host), throttled(keeper, REST.list)];
  await keeper.begin(signal);
  return {
    name: keeper.name,
    run: (until) => runTasks([keeper, prober], until),
    touch: () => void (mayHaveRoutes && onHostChange()),
    isOff: () => isKnown && list === undefined,
    ranges: () => ranges,
    nextHops: () =>
      (list?.peers ?? []).flatMap(({ address, ipv6Address }) =>
        [address ?? [], ipv6Address ?? []].flat(),
      ),
    sources: () => sources,
    nics: () => nics,
    ipv6Nodes: () => nodes,
    onRanges: (listener) => void (rangesChanged = listener),
    set(next) {
      [list, isKnown] = [next, true];
      onList();
    },
  };
}
