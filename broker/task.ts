// Everything long-lived is a task; the first that fails stops all, and stopping waits for each to end.

import { asError } from "#core/errors.ts";

/** Runs until the signal aborts; resolves when it has released what it holds. */
export interface Task {
  readonly name: string;
  run(signal: AbortSignal): Promise<void>;
}

/** Runs all tasks. Resolves when the outer signal aborted and all ended; rejects with the first failure. */
export async function runTasks(tasks: readonly Task[], outer: AbortSignal): Promise<void> {
  const controller = new AbortController();
  const { signal } = controller;
  // A signal of AbortSignal.any looks at its sources whenever it is read, and tasks read theirs at every step.
  const stop = (): void => controller.abort(outer.reason);
  if (outer.aborted) stop();
  else outer.addEventListener("abort", stop, { once: true });
  const running = tasks.map(async (task) => {
    try {
      await task.run(signal);
    } catch (thrown) {
      controller.abort(thrown);
      throw new Error(`task ${task.name} failed: ${asError(thrown).message}`, { cause: thrown });
    }
  });
  const results = await Promise.allSettled(running);
  outer.removeEventListener("abort", stop);
  const failed = results.find((result) => result.status === "rejected");
  if (failed !== undefined) throw failed.reason;
}

/** The task, begun when `first` has resolved: what nobody waits for stays behind what somebody does. */
export const after = (first: Promise<void>, task: Task): Task => ({
  name: task.name,
  async run(signal) {
    const { promise: aborted, resolve } = Promise.withResolvers<void>();
    signal.addEventListener("abort", () => resolve(), { once: true });
    if (!signal.aborted) await Promise.race([first, aborted]);
    await task.run(signal);
  },
});

/** For work that nobody awaits, and after which nothing is sound: its error ends the process, whatever Node is told to do. */
export function endProcess(thrown: unknown): void {
  setImmediate(() => {
    throw asError(thrown);
  });
}
