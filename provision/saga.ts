// Makes a plan's steps in order: intent to the journal, call, result to the journal. A later run goes on from there.

import {
  type JournalEntry,
  type NodeIdentity,
  type Provisioning,
  entryOf,
  withEntry,
} from "#state/provisioning-journal.ts";
import { clientToken } from "./client-token.ts";
import type { CloudAccess, Run } from "./cloud.ts";
import { failure } from "./errors.ts";
import { type CloudPlan, type CloudStep, pendingSteps } from "./plan.ts";

/** Requests of one step in one run that differ from each other; a cloud that wants more is not going to be satisfied. */
const MAX_RENEWALS = 16;

/** Where a saga's progress is kept: `save` resolves when it is durable. */
export interface Journal {
  readonly current: Provisioning;
  save(next: Provisioning): Promise<void>;
}

/** What a person sees. */
export interface SagaReport {
  began(step: CloudStep, number: number, total: number): void;
  waiting(step: CloudStep, text: string): void;
  ended(
    step: CloudStep,
    milliseconds: number,
    outcome: "done" | "short" | "skipped",
    reason: string,
  ): void;
}

export interface SagaInput<Work> {
  readonly steps: readonly CloudStep<Work>[];
  readonly access: Pick<CloudAccess<never, Work>, "perform">;
  readonly identity: NodeIdentity;
  readonly journal: Journal;
  readonly report: SagaReport;
  readonly now: () => number;
  readonly signal: AbortSignal;
}

/** Why units were left out; empty when every step was made. Throws what a step threw, the journal being up to date. */
export async function runSaga<Work>(input: SagaInput<Work>): Promise<readonly string[]> {
  const { report, signal, now } = input;
  const short: string[] = [];
  const steps = input.steps.flatMap((step) =>
    step.work === undefined ? [] : [{ step, work: step.work }],
  );
  for (const [index, { step, work }] of steps.entries()) {
    signal.throwIfAborted();
    report.began(step, index + 1, steps.length);
    const began = now();
    if (short.length > 0 && step.unit !== undefined) {
      report.ended(step, 0, "skipped", "a limit was reached before");
      continue;
    }
    const reason = await runStep(step, work, input);
    if (reason !== undefined) short.push(`${step.target}: ${reason}`);
    report.ended(step, now() - began, reason === undefined ? "done" : "short", reason ?? "");
  }
  return short;
}

/** Throws when reading the cloud again shows that steps are left. */
export function refuseUnfinished(plan: CloudPlan): void {
  const left = pendingSteps(plan).map(({ action, target }) => `${action} ${target}`);
  if (left.length === 0) return;
  throw failure(
    "cloud-unavailable",
    `all steps succeeded, but the cloud still differs: ${left.join("; ")}`,
    OTHERS,
  );
}

const OTHERS = "find out what else changes this node in the cloud, then run the command again";

async function runStep<Work>(
  step: CloudStep,
  work: Work,
  input: SagaInput<Work>,
): Promise<string | undefined> {
  const { journal, identity, signal } = input;
  // A check changes nothing, so that there is nothing to find out about it later.
  const isCheck = step.action === "check";
  const before = entryOf(journal.current, step.id);
  // A run that ended in the middle may have been served: what this one is told does not change that.
  const doubt = before?.state === "intended" && before.refused !== true;
  let entry = intentOf(step, before, input);
  let renewals = 0;
  const keep = async (change: Partial<JournalEntry>) => {
    entry = { ...entry, ...change };
    if (!isCheck) await journal.save(withEntry(journal.current, entry));
  };
  await keep({});
  const run: Run = {
    identity,
    get token() {
      return entry.token;
    },
    before: entry.notes,
    result: (id) => {
      const found = entryOf(journal.current, id);
      return found?.state === "done" ? found.notes : undefined;
    },
    note: (notes) => keep({ notes: { ...entry.notes, ...notes } }),
    renewToken: async () => {
      if (++renewals > MAX_RENEWALS)
        throw failure(
          "cloud-unavailable",
          `${step.action} ${step.target}: the cloud asked for another request ${MAX_RENEWALS} times`,
          OTHERS,
        );
      const attempt = entry.attempt + 1;
      await keep({ attempt, token: clientToken(journal.current.generation, step.id, attempt) });
      return entry.token;
    },
    refused: async () => {
      if (!doubt) await keep({ refused: true });
    },
    progress: (text) => input.report.waiting(step, text),
    signal,
  };
  const outcome = await input.access.perform(work, run);
  if (outcome.kind === "short") return `${outcome.reason}; ${outcome.hint}`;
  const notes = { ...entry.notes, ...outcome.notes };
  await keep({ state: "done", refused: undefined, at: timeOf(input), notes });
  return undefined;
}

/** A step that was intended before keeps its token; one that was done and is wanted again is a new attempt. */
function intentOf(
  { id }: CloudStep,
  before: JournalEntry | undefined,
  input: Pick<SagaInput<never>, "journal" | "now">,
): JournalEntry {
  // The time is that of the last try: how long ago it was tells whether the cloud may not show it yet.
  const at = timeOf(input);
  if (before?.state === "intended") return { ...before, refused: undefined, at };
  const attempt = (before?.attempt ?? 0) + 1;
  const token = clientToken(input.journal.current.generation, id, attempt);
  return { step: id, attempt, token, state: "intended", at, notes: {} };
}

const timeOf = ({ now }: Pick<SagaInput<never>, "now">): string => new Date(now()).toISOString();
