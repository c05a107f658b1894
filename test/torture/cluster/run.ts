// A life of the tortured cluster: rounds of trouble, and peace after each, in which every rule must hold.

import { setTimeout as delay } from "node:timers/promises";
import { resumeReclaim } from "#cluster/reclaim/pause.ts";
import { readBrake } from "#cluster/reclaim/saga-record.ts";
import { SECOND } from "#core/time.ts";
import { passDay } from "./calm.ts";
import { HELD } from "./event-kit.ts";
import { everyday } from "./everyday.ts";
import { carryOut } from "./nemesis.ts";
import { compareBooks, makePeace } from "./peace.ts";
import { type Step, isEveryday } from "./plan.ts";
import { violationsOf } from "./rules.ts";
import type { World } from "./world.ts";

/** A person says again and again that reclaim may go on: of six nodes two that are silent together suspend it. */
const RESUME_EVERY = 2 * SECOND;

/** What was broken; nothing as a rule. */
export async function runRound(world: World, plan: readonly Step[]): Promise<readonly string[]> {
  const resets = plan.filter(({ kind }) => kind === "store put back");
  const troubles = plan.filter((step) => !resets.includes(step) && !isEveryday(step.kind));
  const note = (step: Step): void =>
    world.history.note({ kind: "nemesis", what: JSON.stringify(step) });
  if (resets.length > 0) {
    // Short rounds have no time for that.
    await passDay(world);
    // The copy knows of each node what is needed to take its addresses back, should it be gone by then.
    await makePeace(world);
    const broken = violationsOf(world.history.events);
    if (broken.length > 0) return broken;
    await world.members.copy();
  }
  if (troubles.length > 0) {
    const stop = new AbortController();
    const resuming = keepResuming(world, stop.signal);
    const running: Promise<void>[] = [];
    const failed: unknown[] = [];
    for (const step of troubles) {
      await delay(step.after);
      note(step);
      running.push(carryOut(step, world).catch((thrown: unknown) => void failed.push(thrown)));
    }
    await Promise.all(running);
    stop.abort();
    await resuming;
    if (failed.length > 0) throw failed[0];
    // Who has broken a rule may never come to rest.
    const broken = violationsOf(world.history.events);
    if (broken.length > 0) return broken;
    await settleDown(world);
  }
  for (const step of plan) {
    if (!isEveryday(step.kind)) continue;
    note(step);
    const stop = new AbortController();
    const resuming = keepResuming(world, stop.signal);
    const broken = await everyday[step.kind](step, world).finally(() => stop.abort());
    await resuming;
    if (broken !== undefined) return [`${step.kind}: ${broken}`];
    await settleDown(world);
    const violations = violationsOf(world.history.events);
    if (violations.length > 0) return violations;
    process.stderr.write(`passed: ${step.kind}\n`);
  }
  if (resets.length > 0) {
    for (const step of resets) {
      note(step);
      await carryOut(step, world);
    }
    await settleDown(world);
  }
  return violationsOf(world.history.events);
}

async function settleDown(world: World): Promise<void> {
  world.history.note({ kind: "nemesis", what: "all is mended" });
  await makePeace(world);
  await compareBooks(world);
}

async function keepResuming({ observer }: World, signal: AbortSignal): Promise<void> {
  const { central, view } = observer;
  while (!signal.aborted) {
    await delay(RESUME_EVERY, undefined, { signal }).catch(() => undefined);
    const brake = readBrake(view.get(central.keys.brake)?.value ?? "");
    if ("fault" in brake || ["", HELD].includes(brake.value.suspended)) continue;
    // The store may be away, or somebody moved the brake: the next time will do.
    await resumeReclaim(central).catch(() => undefined);
  }
}
