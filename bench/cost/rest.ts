// Tells from /proc whether a process and its descendants have nothing left to do.

import { readFileSync, readdirSync } from "node:fs";

/** A process and its descendants, each parent before its children. */
export function processTree(root: number): number[] {
  const parents = readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .map((name) => ({ pid: Number(name), parent: Number(field(statusOf(name), "PPid")) }));
  const tree = [root];
  for (const member of tree)
    tree.push(...parents.filter(({ parent }) => parent === member).map(({ pid }) => pid));
  return tree;
}

/**
 * Undefined unless every thread of these processes sleeps. Otherwise a text that changes whenever a thread has run.
 * Two equal texts in a row prove that all threads slept at the same moment.
 */
export function sleepingThreads(pids: readonly number[]): string | undefined {
  const threads = pids.flatMap((pid) =>
    threadsOf(pid).map((thread) => statusOf(`${pid}/task/${thread}`)),
  );
  if (threads.length === 0 || threads.some((status) => field(status, "State") !== "S"))
    return undefined;
  return threads.map((status) => field(status, "voluntary_ctxt_switches")).join();
}

export const threadsOf = (pid: number): string[] =>
  unlessEnded(() => readdirSync(`/proc/${pid}/task`), []);

const statusOf = (path: string): string =>
  unlessEnded(() => readFileSync(`/proc/${path}/status`, "latin1"), "");

const field = (status: string, name: string): string | undefined =>
  new RegExp(String.raw`^${name}:\s+(\w+)`, "m").exec(status)?.[1];

function unlessEnded<Value>(read: () => Value, ended: Value): Value {
  try {
    return read();
  } catch (thrown) {
    const code = thrown instanceof Error && "code" in thrown ? thrown.code : undefined;
    if (code === "ENOENT" || code === "ESRCH") return ended;
    throw thrown;
  }
}
