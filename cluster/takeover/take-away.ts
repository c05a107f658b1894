// The heir's way until nothing reaches the dead machine any more: the reclaimer's own steps, but that nothing is deleted in the cloud.

import { type MachineState, nextStep } from "#core/cluster/reclaim.ts";
import { USUAL_RULES, fencedAfter } from "#core/cluster/reclaim-rules.ts";
import { BrokerError } from "#core/errors.ts";
import { isCloud } from "#core/platforms.ts";
import type { Clock } from "#core/ports.ts";
import { type Millis, SECOND } from "#core/time.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import type { CloudHands, NodeMachine } from "#cluster/reclaim/cloud-hands.ts";
import { type KnownNode, type KnownSaga, brakeIn } from "#cluster/reclaim/reclaim-view.ts";
import { readSaga } from "#cluster/reclaim/saga-record.ts";
import { Transitions } from "#cluster/reclaim/transitions.ts";
import { readNode, valueIn } from "#cluster/records.ts";
import type { Condition } from "#cluster/store.ts";
import { pause } from "#io/wait.ts";
import type { Estate } from "./estate.ts";

/** Between two looks at the store while time must pass. */
const PERIOD = SECOND;

export interface TakingAway {
  readonly central: CentralStore;
  readonly estate: Estate;
  /** That this machine is the heir still. */
  readonly token: Condition;
  /** `look` shows what still reaches the machine, and `take` detaches it. */
  readonly hands: Pick<CloudHands, "look" | "take">;
  readonly clock: Pick<Clock, "boottime">;
  /** Says what is being waited for, or done. */
  readonly progress: (text: string) => void;
  readonly signal: AbortSignal;
}

export interface TakenAway {
  readonly known: KnownSaga;
  /** Who has the name now. */
  readonly record: KnownNode | undefined;
}

/**
 * Resolves with what stands in the store then. Throws `not-confirmed` where the machine runs, `stale-call` where this one is the heir no
 * more, and what cloud and store throw: whoever begins again goes on from there, but waits anew.
 */
export async function takeAway(options: TakingAway): Promise<TakenAway> {
  const { estate, token, hands, clock, progress, signal } = options;
  const { node, terms } = estate;
  const transitions = new Transitions(options.central, [token]);
  let step: { readonly revision: bigint; readonly since: Millis } | undefined;
  let cloud: MachineState | undefined;
  for (;;) {
    signal.throwIfAborted();
    const { known, record, suspended } = await look(options);
    const { saga, entry } = known;
    const now = clock.boottime();
    if (step?.revision !== entry.revision) {
      step = { revision: entry.revision, since: now };
      cloud = undefined;
    }
    const lasted = now - step.since;
    // What a person or the node itself has said is not stopped by the brake.
    const isSuspended = saga.fence > 0 && suspended !== "";
    const about = { silent: lasted, fence: saga.fence, hasProof: true, cloud };
    const standing = { ...about, saga: { step: saga.step, lasted, rest: 0 } };
    const { action } = nextStep(standing, USUAL_RULES, isSuspended);
    switch (action) {
      case "look":
        if (isCloud(estate.saga.machine["platform"])) progress(`asking the cloud about ${node}`);
        cloud = await hands.look(deadMachine(estate), signal);
        if (terms.mayRun) cloud = { ...cloud, state: "stopped" };
        break;
      case "begin-taking":
        // What was not as it had been seen shows with the next look.
        await transitions.beginTaking(known);
        break;
      case "take":
        progress(`detaching ${cloud?.holds.join(" ")} from ${node}`);
        await hands.take(deadMachine(estate), signal);
        cloud = undefined;
        break;
      case "rest":
        return { known, record };
      case "call-off":
        await transitions.callOff(known, record);
        throw running(node);
      case "wait":
        if (cloud?.state === "running") throw running(node);
        progress(
          isSuspended
            ? `reclaim is suspended: ${suspended}`
            : `waiting ${Math.round(fencedAfter(saga.fence))} s, by when ${node} has stopped by itself`,
        );
        await pause(PERIOD, signal);
        break;
      case "fence":
      case "disinherit":
      case "free":
        throw new BrokerError("internal", `a takeover has no step ${action}`);
      default:
        return action satisfies never;
    }
  }
}

interface Look extends TakenAway {
  /** Why nothing is taken from any node now; empty when it may be. */
  readonly suspended: string;
}

async function look({ central, estate, token }: TakingAway): Promise<Look> {
  const { store, keys } = central;
  const { node: name } = estate;
  const [entry, heir, brake, pause, named] = await store.get([
    keys.reclaim(name),
    token.key,
    keys.brake,
    keys.pause,
    keys.nodes(name),
  ]);
  const saga = readSaga(entry?.value ?? "");
  if (entry === undefined || "fault" in saga || heir?.revision !== token.is)
    throw new BrokerError("stale-call", `this machine is no longer the replacement of ${name}`, {
      hint: "see cocoon-net reclaim list, then run this command again",
    });

  const record = valueIn(named, readNode);
  return {
    known: { saga: saga.value, entry, isClaimed: true },
    record: named && record && { name, record, entry: named, isAlive: false },
    suspended: brakeIn(brake, pause).suspended,
  };
}

const deadMachine = ({ node, saga }: Estate): NodeMachine => ({
  node,
  machine: saga.machine,
  eniIDs: saga.eniIDs,
  blocks: saga.blocks,
});

const running = (node: string): BrokerError =>
  new BrokerError(
    "not-confirmed",
    `the cloud reports that ${node} is running: nothing was taken from it`,
    {
      hint: `power it off; or run cocoon-net node drain ${node} and stop its broker`,
    },
  );
