// Finds out by ICMP whether the network delivers other nodes' blocks.

import { type Ip, ipFromNumber } from "#core/address/address.ts";
import { type Prefix, containsIp, formatPrefix, prefixLast } from "#core/address/prefix.ts";
import type { IndirectBlock } from "#core/cluster/peer-routes.ts";
import { type Millis, SECOND } from "#core/time.ts";

/** Blocks in one round, however many nodes there are. Each takes at most five packets. */
const ROUND_SIZE = 4;
/** Linux sends a host one ICMP error a second, so rounds must not come faster. */
const [WHILE_FAILING, WHILE_WORKING] = [5 * SECOND, 30 * SECOND];
/** One lost packet is no finding. */
const FAILURES = 2;
export const DEFAULT_TTL = 64;

export interface Echo {
  /** The kernel chooses where it is absent. */
  readonly from?: Ip | undefined;
  readonly to: Ip;
  /** The neighbour that gets the packet, in place of the route to `to`. */
  readonly via?: Ip;
  readonly ttl: number;
}
export interface EchoAnswer {
  /** Otherwise the TTL ran out. */
  readonly isReply: boolean;
  readonly from: Ip;
  readonly ttl: number;
}
export type SendEchoes = (echoes: readonly Echo[]) => Promise<readonly (EchoAnswer | undefined)[]>;

/** A block of this node, and its gateway. */
export interface OwnBlock {
  readonly block: Prefix;
  readonly gateway: Ip;
}

/** `silent`: the node itself does not answer. `lost`: its block is not delivered. `no-return`: this node's block is not. */
type Outcome = "works" | "silent" | "lost" | "no-return";

export interface Probed {
  readonly target: IndirectBlock;
  readonly outcome: Outcome;
  /** The block from which the probe was sent. */
  readonly own: OwnBlock | undefined;
}
interface Finding extends Probed {
  readonly round: number;
  readonly failures: number;
}

export interface RouteProbes {
  /** Returns whether a block is new. */
  set(targets: readonly IndirectBlock[], own: readonly OwnBlock[]): boolean;
  /** Probes a few blocks. Returns the time until the next round. */
  round(): Promise<Millis>;
  /** The blocks that failed repeatedly, or whose node has never answered. */
  findings(): readonly Probed[];
}

const keyOf = ({ block, address, isDiverted }: IndirectBlock): string =>
  `${formatPrefix(block)} ${address} ${isDiverted}`;

export function createRouteProbes(send: SendEchoes): RouteProbes {
  let targets = new Map<string, IndirectBlock>();
  let ownBlocks: readonly OwnBlock[] = [];
  const known = new Map<string, Finding>();
  let round = 0;
  const last = (target: IndirectBlock): Finding | undefined => known.get(keyOf(target));
  const isFailing = (target: IndirectBlock): boolean => (last(target)?.failures ?? 0) > 0;
  const isConfirmed = (target: IndirectBlock): boolean => (last(target)?.failures ?? 0) >= FAILURES;

  /** A failed return is tried again from the same block. Otherwise this node's blocks take turns. */
  function ownFor(target: IndirectBlock, place: number): OwnBlock | undefined {
    // A node that serves an address of a block has that block's gateway too, and would answer itself.
    const usable = ownBlocks.filter(
      ({ block }) => !target.moved.some((ip) => containsIp(block, ip)),
    );
    const failed = last(target)?.outcome === "no-return" ? last(target)?.own?.gateway : undefined;
    const again = usable.find(({ gateway }) => gateway === failed);
    return again ?? usable[(round + place) % usable.length];
  }

  function note(probed: Probed): void {
    const { target, outcome } = probed;
    const before = last(target);
    const hasFailed = outcome === "lost" || outcome === "no-return";
    const failures = hasFailed ? (before?.failures ?? 0) + 1 : 0;
    const stillWorks = outcome === "silent" && before?.outcome === "works";
    known.set(keyOf(target), { ...(stillWorks ? before : probed), round, failures });
  }

  return {
    set(next, own) {
      const hasNew = next.some((target) => !targets.has(keyOf(target)));
      [targets, ownBlocks] = [new Map(next.map((target) => [keyOf(target), target])), own];
      for (const key of known.keys()) if (!targets.has(key)) known.delete(key);
      return hasNew;
    },
    async round() {
      round += 1;
      const due = [...targets.values()].toSorted(
        (a, b) => (last(a)?.round ?? 0) - (last(b)?.round ?? 0),
      );
      // One finding and one suspect come first.
      const failing = [true, false].flatMap(
        (wanted) => due.find((target) => isFailing(target) && isConfirmed(target) === wanted) ?? [],
      );
      const chosen = [...new Set([...failing, ...due])].slice(0, ROUND_SIZE);
      const results = await Promise.all(
        chosen.map((target, place) => probe(send, target, ownFor(target, place))),
      );
      const isMended = results.some(
        ({ target, outcome }) => outcome === "works" && isConfirmed(target),
      );
      for (const result of results) if (targets.has(keyOf(result.target))) note(result);
      // The router has new routes, so older failures are out of date. Those blocks are probed next.
      for (const [key, one] of known)
        if (isMended && one.failures > 0 && one.round < round) known.delete(key);
      return isMended || due.some(isFailing) ? WHILE_FAILING : WHILE_WORKING;
    },
    findings: () =>
      [...known].flatMap(([key, finding]) => {
        const target = targets.get(key);
        const counts = finding.failures >= FAILURES || finding.outcome === "silent";
        return counts && target !== undefined ? [{ ...finding, target }] : [];
      }),
  };
}

/**
 * The node's own reply shows that ICMP passes, and how many routers lie between. A request whose TTL runs out at that node proves
 * the route even where nothing in the block answers. The same requests from this node's gateway prove the way back.
 */
async function probe(
  send: SendEchoes,
  target: IndirectBlock,
  own: OwnBlock | undefined,
): Promise<Probed> {
  const [control] = await send([{ to: target.address, ttl: DEFAULT_TTL }]);
  if (control?.isReply !== true) return { target, own, outcome: "silent" };
  if (target.isOnLink === true) return { target, own, outcome: await probeLink(send, target, own) };
  const hops = ((256 - control.ttl) % DEFAULT_TTL) + 1;
  const isDelivered = async (from?: Ip): Promise<boolean> => {
    const answers = await send([hops, DEFAULT_TTL].map((ttl) => ({ from, to: target.probe, ttl })));
    return answers.some((answer) => answer?.isReply === true || answer?.from === target.address);
  };
  if (!(await isDelivered())) return { target, own, outcome: "lost" };
  return {
    target,
    own,
    outcome: own === undefined || (await isDelivered(own.gateway)) ? "works" : "no-return",
  };
}

/** A link with a source check carries only the nodes' own addresses. A node whose broker has not started yet is no finding. */
async function probeLink(
  send: SendEchoes,
  { probe: to, block }: IndirectBlock,
  own: OwnBlock | undefined,
): Promise<Outcome> {
  const [answer] = await send([{ to, ttl: 1 }]);
  if (answer === undefined) return "lost";
  if (!answer.isReply) return "silent";
  if (own === undefined) return "works";
  // A node may admit pings only from other nodes. It still reports a TTL that runs out.
  const guest = ipFromNumber(4, prefixLast(block) - 1n);
  for (const next of [to, guest]) {
    const [back] = await send([{ from: own.gateway, to: next, ttl: 1 }]);
    if (back !== undefined) return "works";
  }
  return "no-return";
}
