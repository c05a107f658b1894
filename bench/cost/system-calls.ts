// Reads strace's log of the broker: the system calls and the bytes written to files between two marks.

import { CHANNEL } from "./orders.ts";

/** Waiting, memory, signals and threads: how often they occur depends on the scheduler. */
const UNCOUNTED =
  "futex,epoll_pwait,epoll_wait,mmap,munmap,mprotect,madvise,brk,rt_sigreturn,rt_sigprocmask,sched_yield";
/** The probe's channel and signal pipe, and the wake-ups between threads. */
const OWN_DESCRIPTOR = new RegExp(
  String.raw`^\w+\((${CHANNEL}<socket:|\d+<(pipe:|anon_inode:\[eventfd))`,
);
const FILE_WRITE = /^p?write(?:v|64)?\(\d+<\/.* = (\d+)$/;

export interface SystemCalls {
  /** By the call's name. */
  readonly calls: ReadonlyMap<string, number>;
  readonly bytesWritten: number;
}

export const straceInto = (log: string): string[] => [
  "strace",
  "--follow-forks",
  "--seccomp-bpf",
  "--quiet=all",
  "--decode-fds",
  "--string-limit=0",
  "--signal=none",
  // Each call is then printed whole, on one line.
  "--status=successful,failed",
  `--trace=!${UNCOUNTED.replaceAll(/\w+/g, "?$&")}`,
  `--output=${log}`,
];

/** One entry for each mark. The calls of programs that the broker starts are left out. */
export function readSystemCalls(log: string, threads: readonly string[]): SystemCalls[] {
  const parts = log.split(/^\d+ +getpriority\(.*\n/m).slice(0, -1);
  return parts
    .filter((_part, index) => index % 2 === 0)
    .map((part) => {
      const calls = new Map<string, number>();
      let bytesWritten = 0;
      for (const [, thread = "", line = "", name = ""] of part.matchAll(/^(\d+) +((\w+)\(.*)$/gm)) {
        if (!threads.includes(thread) || OWN_DESCRIPTOR.test(line)) continue;
        calls.set(name, (calls.get(name) ?? 0) + 1);
        bytesWritten += Number(FILE_WRITE.exec(line)?.[1] ?? 0);
      }
      return { calls, bytesWritten };
    });
}
