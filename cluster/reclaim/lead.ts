// What the leader does: looks at all nodes again and again, and makes the next step of each that is silent or on its way back.

import { type ReclaimAction, nextStep } from "#core/cluster/reclaim.ts";
import { toBrokerError } from "#core/errors.ts";
import type { ReclaimEvent } from "#core/events.ts";
import { MINUTE, type Millis, SECOND } from "#core/time.ts";
import type { NodeRecord, Predecessor } from "#cluster/records.ts";
import { pause } from "#io/wait.ts";
import { holdBrake } from "./hold-brake.ts";
import type { NodeMachine } from "./cloud-hands.ts";
import type { DueStep, Leadership, Memory } from "./leadership.ts";
import { type SeenMoves, leftMoves } from "./left-moves.ts";
import {
  type KnownNode,
  type KnownSaga,
  type ReclaimView,
  type ReplacedNode,
  readReclaim,
} from "./reclaim-view.ts";
import type { Saga } from "./saga-record.ts";
import { Transitions } from "./transitions.ts";

/** Nodes whose steps are made side by side: the cloud's API is shared with those who want addresses now. */
const AT_ONCE = 8;
/** What a cloud said is believed for so long. */
const FRESH = MINUTE;
/** A running machine and a failing cloud need a person, and are reported again after this time. The alerts look back ten minutes. */
const REMINDER = 5 * MINUTE;
/** Looks that pass until a cloud that failed is asked again: half a minute, as a rule. */
const RETRY_LOOKS = 3;

/** Ends when `signal` aborts or the leadership is lost; throws what the store throws, and then nobody leads. */
export async function lead(leadership: Leadership, signal: AbortSignal): Promise<void> {
  const { central, clock, period } = leadership;
  const memories = new Map<string, Memory>();
  const moves: SeenMoves = new Map();
  const running = new Map<string, Promise<void>>();
  try {
    while (!signal.aborted) {
      const now = clock.boottime();
      const view = await readReclaim(central);
      // The key can go while the session lives. Every write would then be refused.
      if (view.leader?.revision !== leadership.token.is) return;
      remember(view, memories, now);
      const isSuspended = await holdBrake(leadership, view, memories, now);
      const due = [
        ...dueSteps(leadership, view, memories, { now, isSuspended }),
        ...(isSuspended ? [] : await leftMoves(leadership, moves)),
      ];
      for (const { name, step } of due) {
        if (running.size >= AT_ONCE) break;
        if (running.has(name)) continue;
        // One that failed stays, and is what the next race ends with.
        const done = step(signal).then(() => void running.delete(name));
        running.set(name, done);
      }
      const rest = pause(period, signal);
      await Promise.race([rest, ...running.values()]);
    }
  } finally {
    await Promise.allSettled(running.values());
  }
}

function remember(view: ReclaimView, memories: Map<string, Memory>, now: Millis): void {
  const names = [memories, view.nodes, view.replaced, view.sagas].flatMap((one) => [...one.keys()]);
  for (const name of new Set(names)) {
    const memory = memories.get(name) ?? {};
    memories.set(name, memory);
    const node = view.replaced.has(name) ? { isAlive: false } : view.nodes.get(name);
    const known = view.sagas.get(name);
    const revision = known?.entry.revision;
    if (revision !== memory.saga?.revision)
      memory.saga = revision === undefined ? undefined : { revision, since: now };
    if (known === undefined || known.saga.heir === "" || known.isClaimed)
      memory.heirSilentSince = undefined;
    else memory.heirSilentSince ??= now;
    if (node === undefined && revision === undefined) memories.delete(name);
    else if (node?.isAlive !== false) memory.silentSince = undefined;
    else memory.silentSince ??= now;
    if (memory.silentSince === undefined && revision === undefined) memory.told = undefined;
    if (memory.cloud !== undefined && now - memory.cloud.at > FRESH) memory.cloud = undefined;
  }
}

/** The oldest first. What a person should know is told on the way. */
function dueSteps(
  leadership: Leadership,
  view: ReclaimView,
  memories: ReadonlyMap<string, Memory>,
  { now, isSuspended }: { readonly now: Millis; readonly isSuspended: boolean },
): readonly DueStep[] {
  const ages = [...memories].flatMap(([name, memory]) => {
    const since = memory.saga?.since ?? memory.silentSince;
    return since === undefined || (memory.rests ?? -Infinity) > now
      ? []
      : [{ name, memory, since }];
  });
  return ages
    .toSorted((one, other) => one.since - other.since)
    .flatMap(({ name, memory }) => {
      const [node, known] = [view.nodes.get(name), view.sagas.get(name)];
      const replaced = view.replaced.get(name);
      // A name has one saga at a time, which runs under the plain name.
      if (replaced !== undefined && view.sagas.has(replaced.name)) return [];
      const about = { name, node, known, replaced, memory, view };
      const { fence = 0, machine = {}, epoch } = subjectOf(about) ?? {};
      const { action, notice } = nextStep(
        {
          silent: memory.silentSince === undefined ? 0 : now - memory.silentSince,
          fence,
          hasProof: Object.keys(machine).length > 0,
          saga: known && {
            step: known.saga.step,
            lasted: now - (memory.saga?.since ?? now),
            rest: known.saga.rest * SECOND,
            heirSilent: known.saga.heir === "" ? undefined : now - (memory.heirSilentSince ?? now),
          },
          cloud: memory.cloud?.epoch === epoch ? memory.cloud?.said : undefined,
        },
        view.rules,
        isSuspended,
      );
      if (notice !== undefined) remind(leadership, memory, { event: `node.${notice}`, node: name });
      if (action === "wait") return [];
      return [{ name, step: (signal) => make(leadership, action, about, signal) }];
    });
}

interface About {
  readonly name: string;
  readonly node: KnownNode | undefined;
  readonly known: KnownSaga | undefined;
  readonly replaced: ReplacedNode | undefined;
  readonly memory: Memory;
  readonly view: ReclaimView;
}

async function make(
  leadership: Leadership,
  action: Exclude<ReclaimAction, "wait">,
  about: About,
  signal: AbortSignal,
): Promise<void> {
  const { clock, hands, tell, period } = leadership;
  const { name, memory } = about;
  let rest = 0;
  try {
    if (action === "look") {
      const said = await hands.look(silentMachine(about), signal);
      memory.cloud = { said, epoch: subjectOf(about)?.epoch, at: clock.boottime() };
      return;
    }
    memory.cloud = undefined;
    if (action === "take") await hands.take(silentMachine(about), signal);
    else if (await change(leadership, action, about, signal))
      tell({ event: "reclaim.step", node: name, step: action });
    else rest = period;
  } catch (thrown) {
    const error = toBrokerError(thrown);
    if (!error.code.startsWith("cloud-")) throw thrown;
    remind(leadership, memory, { event: "reclaim.failed", node: name, reason: error.message });
    rest = RETRY_LOOKS * period;
  } finally {
    memory.rests = clock.boottime() + rest;
  }
}

function change(
  { central, token, hands }: Leadership,
  action: Exclude<ReclaimAction, "wait" | "look" | "take">,
  { name, node, known, replaced, view }: About,
  signal: AbortSignal,
): Promise<boolean> {
  const { keys } = central;
  // Nobody has suspended reclaim since the step was decided.
  const brake = { key: keys.brake, is: view.brakeEntry?.revision ?? "absent" } as const;
  const transitions = new Transitions(central, [token, brake, { key: keys.pause, is: "absent" }]);
  if (action === "fence" && replaced !== undefined) return transitions.fenceReplaced(replaced);
  if (action === "fence") return node === undefined ? no : transitions.fence(node);
  if (known === undefined) return no;
  switch (action) {
    case "call-off":
      return transitions.callOff(known, node);
    case "disinherit":
      return transitions.disinherit(name, known);
    case "begin-taking":
      return transitions.beginTaking(known);
    case "rest":
      return transitions.rest(known, view.rules.thresholds, Date.now());
    case "free":
      return transitions.free(name, known, hands, signal);
    default:
      return action satisfies never;
  }
}

const no = Promise.resolve(false);

/** The machine that the next step is about. */
const subjectOf = ({ node, known, replaced }: About): Saga | NodeRecord | Predecessor | undefined =>
  known?.saga ?? (node ?? replaced)?.record;

function silentMachine(about: About): NodeMachine {
  const { known, replaced } = about;
  const { name } = replaced ?? about;
  const { machine = {}, eniIDs = [] } = subjectOf(about) ?? {};
  return { node: name, machine, eniIDs, blocks: known?.saga.blocks ?? [] };
}

function remind({ tell, clock }: Leadership, memory: Memory, event: ReclaimEvent): void {
  const [text, at] = [JSON.stringify(event), clock.boottime()];
  const last = memory.told?.[event.event];
  if (last?.text === text && (event.event === "node.missing" || at - last.at < REMINDER)) return;
  tell(event);
  memory.told = { ...memory.told, [event.event]: { text, at } };
}
