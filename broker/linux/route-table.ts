// The kernel's main routing table behind the core's RouteTable port.

import type { Ip } from "#core/address/address.ts";
import type { RouteChange } from "#core/decide/effects.ts";
import { BrokerError, asError } from "#core/errors.ts";
import type { HostRoute, RouteTable, Stranger } from "#core/ports.ts";
import { interfaceIndex } from "./libc.ts";
import { type NetlinkRequest, messageType } from "#broker/linux/netlink/netlink-codec.ts";
import { NetlinkError, errno } from "#broker/linux/netlink/netlink-error.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";
import {
  addNeighbour,
  addRoute,
  deleteNeighbour,
  deleteRoute,
  everyNeighbour,
  everyRoute,
  isHostRoute,
  loosenNeighbour,
  neighbourState,
  nothing,
  readNeighbour,
  readRoute,
  routeTowards,
} from "#broker/linux/netlink/route-codec.ts";
import { strangerNeighbour, strangerRoute } from "./strangers.ts";

/** Refused routes that are looked up one by one; for more of them the table is read once. */
const SINGLE_LOOKS = 16;

export interface RouteTableOptions {
  readonly netlink: Netlink;
  /** Name of the bridge; it may be made, deleted and made anew while the table is open. */
  readonly bridge: string;
}

/**
 * Each change is two requests: the route, and the neighbour beside it (removed where an added route has no MAC, so that
 * the last holder's never stays). Without the bridge nothing of ours stands: adding fails with `route-failed`, deleting
 * succeeds.
 */
export function openRouteTable({ netlink, bridge }: RouteTableOptions): RouteTable {
  /** For each address the latest call on its way that changes it: only that one may remove the address's neighbour. */
  const latest = new Map<Ip, readonly RouteChange[]>();
  let strangers: ReadonlyMap<Ip, Stranger> = new Map();
  /** Strangers' addresses on which a route of ours stands too: it came first, and stays until its lease ends. */
  let shared = new Set<Ip>();
  return {
    async list() {
      const link = interfaceIndex(bridge);
      if (link === undefined) return [];
      const read = await readTables(netlink, link);
      strangers = read.strangers;
      shared = new Set(read.routes.map(({ ip }) => ip).filter((ip) => strangers.has(ip)));
      return read.routes;
    },
    strangers: () => [...strangers.values()],
    async stands(ip) {
      const link = interfaceIndex(bridge);
      return link !== undefined && standsOn(netlink, ip, link);
    },
    async apply(changes) {
      const link = interfaceIndex(bridge);
      if (link === undefined) return changes.map((change) => withoutBridge(change, bridge));
      const requests: NetlinkRequest[] = [];
      const refusals = changes.map((change) => {
        const stranger = strangers.get(change.ip);
        if (stranger === undefined) return undefined;
        if (change.op === "add" && !shared.has(change.ip)) return taken(stranger);
        if (change.op === "delete") shared.delete(change.ip);
        return undefined;
      });
      for (const [index, change] of changes.entries()) {
        const isTheirs = strangers.get(change.ip)?.kind === "neighbour";
        if (refusals[index] !== undefined) requests.push(nothing, nothing);
        else if (isTheirs) requests.push(deleteRoute(change.ip, link), nothing);
        else addRequests(requests, change, link);
      }
      for (const { ip } of changes) latest.set(ip, changes);
      const isLatest = (ip: Ip) => latest.get(ip) === changes;
      let answers: readonly (Error | undefined)[];
      try {
        answers = await netlink.request(requests);
        answers = await removeOrphans(netlink, changes, answers, { link, isLatest });
      } finally {
        for (const { ip } of changes) if (isLatest(ip)) latest.delete(ip);
      }
      return changes.map((change, index) => {
        const refusal = refusals[index];
        if (refusal !== undefined) return refusal;
        const route = outcome(change, answers[index * 2], false);
        return route ?? outcome(change, answers[index * 2 + 1], true);
      });
    },
    async leave() {
      const link = interfaceIndex(bridge);
      if (link === undefined) return;
      const { routes } = await readTables(netlink, link);
      const answers = await netlink.request(
        routes.flatMap(({ ip, mac }) => (mac === undefined ? [] : loosenNeighbour(ip, mac, link))),
      );
      const failed = answers.find((error) => error !== undefined && !isGone(error));
      if (failed !== undefined) throw failed;
    },
  };
}

interface Tables {
  readonly routes: readonly HostRoute[];
  readonly strangers: ReadonlyMap<Ip, Stranger>;
}

async function readTables(netlink: Netlink, link: number): Promise<Tables> {
  const found = await netlink.dump(messageType.getRoute, everyRoute(), (message) => {
    const route = readRoute(message);
    if (route === undefined) return undefined;
    return isHostRoute(route, link) ? route.ip : strangerRoute(route, link);
  });
  const routes = found.filter((one) => typeof one === "string");
  const routed = new Set(routes);
  const neighbours = await netlink.dump(messageType.getNeighbour, everyNeighbour(), (message) => {
    const entry = readNeighbour(message);
    return entry?.link === link && (entry.state & neighbourState.permanent) !== 0
      ? entry
      : undefined;
  });
  const macs = new Map(neighbours.map(({ ip, mac }) => [ip, mac]));
  const strangers = [
    ...neighbours.flatMap((entry) => strangerNeighbour(entry, link, routed) ?? []),
    ...found.filter((one) => typeof one !== "string"),
  ];
  return {
    routes: routes.map((ip) => {
      const mac = macs.get(ip);
      return mac === undefined ? { ip } : { ip, mac };
    }),
    strangers: new Map(strangers.map((stranger) => [stranger.ip, stranger])),
  };
}

/** Two requests a change: tens of thousands of them are made at a start. */
function addRequests(requests: NetlinkRequest[], change: RouteChange, link: number): void {
  const { ip } = change;
  const mac = change.op === "add" ? change.mac : undefined;
  requests.push(change.op === "add" ? addRoute(ip, link) : deleteRoute(ip, link));
  if (change.op === "add" && mac === undefined && change.alone === true) {
    requests.push(nothing);
    return;
  }
  requests.push(mac === undefined ? deleteNeighbour(ip, link) : addNeighbour(ip, mac, link));
}

async function standsOn(netlink: Netlink, ip: Ip, link: number): Promise<boolean> {
  try {
    const found = await netlink.dump(messageType.getRoute, routeTowards(ip), readRoute, "entry");
    return found.some((route) => route.ip === ip && isHostRoute(route, link));
  } catch (thrown) {
    if (thrown instanceof NetlinkError && NO_ROUTE.has(thrown.errno)) return false;
    throw thrown;
  }
}

/**
 * A neighbour whose route was refused would stand for ever: nothing but its route tells that it is ours. What keeps it from
 * being removed is added to the answer of that one route: the others of the call stand as they are.
 */
async function removeOrphans(
  netlink: Netlink,
  changes: readonly RouteChange[],
  answers: readonly (Error | undefined)[],
  { link, isLatest }: { readonly link: number; readonly isLatest: (ip: Ip) => boolean },
): Promise<readonly (Error | undefined)[]> {
  const refused = changes.flatMap(({ op, ip }, index) => {
    const error = answers[index * 2];
    const isRefused = error instanceof NetlinkError && error.errno !== errno.noDevice;
    return op === "add" && isRefused ? [{ ip, at: index * 2, error }] : [];
  });
  if (refused.length === 0) return answers;
  const told = [...answers];
  try {
    const addresses = refused.map(({ ip }) => ip);
    // An older route may stand, with the holder that it is for.
    const standing = await standingOf(netlink, addresses, link);
    const orphans = refused.filter(({ ip }) => !standing.has(ip) && isLatest(ip));
    const removed = await netlink.request(orphans.map(({ ip }) => deleteNeighbour(ip, link)));
    for (const [index, { ip, at, error }] of orphans.entries()) {
      const left = outcome({ op: "delete", ip }, removed[index], true);
      if (left !== undefined) told[at] = withNeighbour(error, left);
    }
  } catch (thrown) {
    for (const { at, error } of refused) told[at] = withNeighbour(error, thrown);
  }
  return told;
}

/** Those of the addresses whose host routes stand: one look at each, or at the whole table where that is less. */
async function standingOf(
  netlink: Netlink,
  addresses: readonly Ip[],
  link: number,
): Promise<ReadonlySet<Ip>> {
  if (addresses.length > SINGLE_LOOKS)
    return new Set((await readTables(netlink, link)).routes.map(({ ip }) => ip));
  const standing = new Set<Ip>();
  for (const ip of addresses) if (await standsOn(netlink, ip, link)) standing.add(ip);
  return standing;
}

const withNeighbour = (error: NetlinkError, why: unknown): Error =>
  new Error(`${error.message}; its neighbour entry may be left: ${asError(why).message}`, {
    cause: error,
  });

/** What is gone already is no error when it was to be deleted, nor is a neighbour that never was. */
function outcome(
  change: RouteChange,
  error: Error | undefined,
  neighbour: boolean,
): Error | undefined {
  if (error === undefined) return undefined;
  const deleting = change.op === "delete" || (neighbour && change.mac === undefined);
  if (deleting && isGone(error)) return undefined;
  return new BrokerError("route-failed", error.message, {
    cause: error,
    hint: "check that the bridge exists and is up: ip -d link show",
  });
}

const isGone = (error: Error): boolean => error instanceof NetlinkError && GONE.has(error.errno);

/** No such entry, no such route, no such device: the bridge went between the look-up and the request. */
const GONE: ReadonlySet<number> = new Set([errno.notFound, errno.noProcess, errno.noDevice]);

/** No route leads there at all, or one that refuses. */
const NO_ROUTE: ReadonlySet<number> = new Set([
  errno.noProcess,
  errno.denied,
  errno.invalid,
  errno.networkUnreachable,
  errno.hostUnreachable,
]);

const taken = ({ ip, kind }: Stranger): BrokerError =>
  new BrokerError("route-failed", `cannot route ${ip}: ${kind} of another owner exists`, {
    hint: `ip route show table all ${ip}; ip neigh show ${ip}; the address is no longer allocated`,
  });

const withoutBridge = (change: RouteChange, bridge: string): BrokerError | undefined =>
  change.op === "delete"
    ? undefined
    : new BrokerError(
        "route-failed",
        `cannot route ${change.ip}: there is no interface ${bridge}`,
        {
          hint: "the broker recreates its bridge within seconds; try again",
        },
      );
