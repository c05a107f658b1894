// The keys of the roll call after a restore: the marker, and each node's check. core/moves/restore.ts has the rule.

import * as z from "zod/mini";
import { formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import { coverWithin } from "#core/address/span.ts";
import type { Block } from "#core/cluster/membership.ts";
import type { Feature } from "#core/cluster/move.ts";
import { type RollCall, rollCall } from "#core/moves/restore.ts";
import type { CentralStore } from "./central-store.ts";
import { readNamed } from "./read-all.ts";
import { FORGOTTEN, MAX_NODES } from "./read-nodes.ts";
import { readAs, readNode, readSession, valueIn } from "./records.ts";
import { type Entry, MAX_VALUE } from "./store.ts";

type Central = Pick<CentralStore, "store" | "keys">;

/** `guards/rollback`. The store may lack some of its `nodes`. */
const markerSchema = z.object({ nodes: z.array(z.string()) });
/** `guards/rollback/<node>`. The operator's word and the check of an earlier release have no `lost`. */
const checkSchema = z.object({
  lost: z.array(z.object({ node: z.string(), epoch: z.number(), blocks: z.array(z.string()) })),
});

export const nodesInMarker = (marker: Entry | undefined): readonly string[] =>
  valueIn(marker, (text) => readAs(markerSchema, text))?.nodes ?? [];

/** Undefined unless a node has reported what it remembers. */
export function lostInCheck(check: Entry | undefined): readonly Block[] | undefined {
  return valueIn(check, (text) => readAs(checkSchema, text))?.lost.flatMap(({ blocks, ...owner }) =>
    blocks.flatMap((text) => parsePrefix(text) ?? []).map((prefix) => ({ ...owner, prefix })),
  );
}

/** Where the blocks do not fit into a value, larger ones stand for them. Only then are owners left out. */
export function checkText(lost: readonly Block[], fields: object = {}): string {
  const owners = [...Map.groupBy(lost, ({ node, epoch }) => `${node}@${epoch}`).values()];
  for (let most = lost.length; ; most = Math.ceil(most / 2)) {
    const listed = owners.map((own) => {
      const prefixes = own.map(({ prefix }) => prefix);
      const blocks = coverWithin(prefixes, most).map(formatPrefix);
      return { node: own[0]?.node, epoch: own[0]?.epoch, blocks };
    });
    const text = JSON.stringify({ ...fields, lost: listed });
    if (Buffer.byteLength(text) <= MAX_VALUE) return text;
    if (most === 1) owners.length = Math.floor(owners.length * 0.9);
  }
}

/** Empty while the store has no marker. */
export async function readRollCall(central: Central): Promise<RollCall> {
  const [marker] = await central.store.get([central.keys.rollback]);
  return rollCallAfter(central, marker);
}

export async function rollCallAfter(
  { store, keys }: Central,
  marker: Entry | undefined,
): Promise<RollCall> {
  if (marker === undefined) return { unchecked: [], withheld: [] };
  const [nodes, checks] = await Promise.all([
    readNamed(store, keys.nodes(), MAX_NODES),
    readNamed(store, keys.rollbackCheck(), MAX_NODES),
  ]);
  return rollCall({
    marker: { revision: marker.revision, nodes: nodesInMarker(marker) },
    nodes: new Map(
      nodes.map((entry) => {
        const { epoch = 0, status } = valueIn(entry, readNode) ?? {};
        return [entry.name, { epoch, isForgotten: status === FORGOTTEN }];
      }),
    ),
    checks: new Map(
      checks.map((entry) => [entry.name, { ...entry, lost: lostInCheck(entry) ?? [] }]),
    ),
  });
}

/** For a new marker. It names `more`, and those nodes of the last marker that are still awaited. */
export async function markerText(central: Central, more: readonly string[] = []): Promise<string> {
  const [marker] = await central.store.get([central.keys.rollback]);
  const { unchecked } = await rollCallAfter(central, marker);
  const awaited = nodesInMarker(marker).filter((node) => unchecked.includes(node));
  return JSON.stringify({ nodes: [...new Set([...awaited, ...more])] });
}

/** A running node that has yet to report what it remembers. No block is free until it has. */
export async function awaitedWitness(central: Central): Promise<string | undefined> {
  const { unchecked } = await readRollCall(central);
  if (unchecked.length === 0) return undefined;
  return (await runningWith(central, "lost-blocks")).find((node) => unchecked.includes(node));
}

/** The nodes whose sessions name the feature. */
export async function runningWith(
  { store, keys }: Central,
  feature: Feature,
): Promise<readonly string[]> {
  const sessions = await readNamed(store, keys.sessions(), MAX_NODES);
  return sessions.flatMap((session) =>
    valueIn(session, readSession)?.features?.includes(feature) === true ? session.name : [],
  );
}
