// Makes one change of a list that others change too: read, decide, send with the fingerprint that was read, wait, read again.

import type { Run, StepOutcome } from "#provision/cloud.ts";
import { failure } from "#provision/errors.ts";
import { type CallFault, type FaultKind, isDefinite, isFault } from "#provision/fault.ts";
import { Backoff, type Patience, type Timing } from "#provision/retry.ts";
import type { Change, ComputeApi, OperationScope } from "./api.ts";
import { failureOf } from "./operation.ts";
import type { Operation } from "./resources.ts";

/** Others that were quicker, and operations that failed for a passing reason. */
const MAX_RACES = 10;
const RACES: Patience = { budget: 120_000, firstPause: 400, longestPause: 10_000 };
/** A range that was taken from an instance can be had after up to a minute. */
const TRANSFER: Patience = { budget: 120_000, firstPause: 20_000, longestPause: 20_000 };
/** Refusals after which the list is read anew. */
const raced: readonly FaultKind[] = ["stale", "in-use"];
/** Failures of operations that another one may get over. */
const passing: readonly FaultKind[] = [...raced, "busy", "uncertain", "throttled"];

/** What was read, and the request that would make it as wanted; no `send`: it already is. */
export interface ListState {
  readonly fingerprint: string;
  readonly send: ((change: Change) => Promise<Operation>) | undefined;
}

export interface ListChange {
  readonly api: ComputeApi;
  readonly timing: Timing;
  readonly scope: OperationScope;
  /** For messages. */
  readonly target: string;
  readonly run: Run;
  /** Always reads anew: an old list sent again would undo what others did. */
  read(): Promise<ListState>;
  /** Throws when the range that is in use has an owner; otherwise it may be free soon. */
  checkOwner?(): Promise<void>;
}

/** Whether any request of this run may have been carried out, or may be still. */
interface Asked {
  doubt: boolean;
}

/** Ends when reading shows what is wanted. When nothing of it was made, that is kept: what shows later is not ours. */
export async function makeChange(input: ListChange): Promise<StepOutcome> {
  const asked: Asked = { doubt: false };
  try {
    return await changed(input, asked);
  } catch (thrown) {
    if (!asked.doubt) await input.run.refused();
    throw thrown;
  }
}

async function changed(input: ListChange, asked: Asked): Promise<StepOutcome> {
  const { run, timing } = input;
  const races = new Backoff(RACES, timing, run.signal);
  const transfer = new Backoff(TRANSFER, timing, run.signal);
  let noted = run.before["fingerprint"];
  for (let race = 0; race < MAX_RACES;) {
    const { fingerprint, send } = await input.read();
    if (send === undefined) return { kind: "done", notes: {} };
    // The ID of a request is never used for another one: the cloud would answer with what the first one did.
    if (noted !== undefined && noted !== fingerprint) await run.renewToken();
    const repeated = noted === fingerprint;
    await run.note({ fingerprint, operation: "" });
    const change = { fingerprint, requestId: run.token };
    const fault = await attempt(input, () => send(change), asked);
    noted = "";
    if (fault?.kind === "in-use") {
      await input.checkOwner?.();
      run.progress(
        "the range is still in use; a released range can take a minute to become available",
      );
      if (!(await transfer.pause())) throw fault;
      continue;
    }
    race++;
    if (fault === undefined) continue;
    // A repeated request is answered with the operation that an earlier run began: why that one failed may be over by now.
    if (!repeated && !passing.includes(fault.kind)) throw fault;
    run.progress(`the change failed (${fault.message}); trying again`);
    await races.pause();
  }
  throw failure(
    "cloud-conflict",
    `${input.target}: another client changed it ${MAX_RACES} times in a row`,
    "find out what else changes it in the cloud, then run the command again",
  );
}

/** What made it fail; throws what another request cannot get over. */
async function attempt(
  { api, timing, scope, run }: ListChange,
  send: () => Promise<Operation>,
  asked: Asked,
): Promise<CallFault | undefined> {
  let operation: Operation;
  try {
    operation = await send();
  } catch (thrown) {
    asked.doubt ||= !isDefinite(thrown);
    if (isFault(thrown, ...raced)) return thrown;
    throw thrown;
  }
  const { doubt } = asked;
  // Until its end is known it may be carried out.
  asked.doubt = true;
  await run.note({ operation: operation.name });
  const fault = await failureOf({ api, timing, scope, run }, operation.name);
  asked.doubt = doubt || fault?.definite !== true;
  return fault;
}
