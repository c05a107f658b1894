// What the everyday events share.

import { setTimeout as delay } from "node:timers/promises";
import { settle } from "#cluster/settle.ts";
import { type KeyChange, MAX_OPERATIONS } from "#cluster/store.ts";
import { statusOf } from "./peace.ts";
import type { Step } from "./plan.ts";
import type { Node, World } from "./world.ts";

/** Counted, not timed: a busy machine may stand still. Together they are far less than a node's periodic audit. */
const [MOST_LOOKS, LOOK_EVERY] = [240, 250];

export type Verdict = Promise<string | undefined>;

export async function unless(isSo: () => boolean | Promise<boolean>, fault: string): Verdict {
  for (let looks = 0; looks < MOST_LOOKS; looks++) {
    if (await isSo()) return undefined;
    await delay(LOOK_EVERY);
  }
  return fault;
}

export const nodeOf = (step: Step, { nodes }: World): Node => nodes[step.node % nodes.length]!;
export const isClosed = async ({ machine }: Pick<Node, "machine">, why: string) =>
  (await statusOf(machine)).cluster?.closed?.includes(why) === true;

export async function edit(
  { observer, history }: World,
  changes: readonly KeyChange[],
): Promise<void> {
  for (let first = 0; first < changes.length; first += MAX_OPERATIONS) {
    const outcome = await settle(
      observer.central.store,
      [],
      changes.slice(first, first + MAX_OPERATIONS),
    );
    if (outcome.made)
      history.note({ kind: "edited", era: observer.era, revision: outcome.revision });
  }
  await observer.catchUp();
}

/** The reason of a pause that lasts until its event is over. */
export const HELD = "held by an event";
