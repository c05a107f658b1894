// Task: keeps leases.json in step with the ledger, a little later and never in front of it.

import type { Verb } from "#core/decide/effects.ts";
import { unchanged } from "#core/decide/effects.ts";
import { mirrorSteps } from "#core/ledger/mirror-entries.ts";
import type { Mirror } from "#core/ports.ts";
import type { Change } from "#core/ledger/record.ts";
import { inSteps } from "#core/in-steps.ts";
import { sharedRun } from "#core/shared-run.ts";
import type { Effects } from "./effect-handlers.ts";
import type { Leasing } from "./writer.ts";
import { type Task, runTasks } from "#broker/task.ts";
import { createKeeper } from "#broker/keeper.ts";
import { type ReportTrouble, whileItLasts } from "#broker/problems.ts";
import { MINUTE, SECOND } from "#core/time.ts";
import { pause } from "#io/wait.ts";

/** vk-cocoon waits for a VM's row. Changes by these verbs are written after {@link PROMPT_SETTLE}, others after a second. */
const PROMPT_VERBS: ReadonlySet<Verb> = new Set(["REQUEST", "RELEASE", "REUSE", "FORGET"]);
/** Milliseconds in which VMs that boot together share one write. */
const PROMPT_SETTLE = 30;
/** Further changes within this many milliseconds restart that wait, because the write would delay their VMs. */
const PROMPT_EXTENSION = 40;
/** Milliseconds between prompt writes for each row. The rest follows the processor time, not a slow disk's latency. */
const REST_PER_ROW = 0.1;

/** What the ledger knows of the mirror: the digests the file may have, and when it was last known to be up to date. */
export interface MirrorMemory {
  readonly digests: readonly string[];
  readonly writtenAt: number;
}

export interface Mirroring extends Task {
  /** Something changed; the file is rewritten soon. */
  touch(verbs: readonly Verb[]): void;
  /** Somebody else changed the file: it is read before the next rewrite, which is due soon. */
  renew(): void;
  /** Brings the file up to date now; also the last thing before the broker ends. */
  flush(): Promise<void>;
}

export interface MirroringOptions {
  readonly leasing: Leasing;
  readonly effects: Effects;
  readonly mirror: Mirror;
  readonly trouble: ReportTrouble;
}

export function readMemory(text: string | undefined): MirrorMemory {
  if (text === undefined) return { digests: [], writtenAt: 0 };
  const [writtenAt, ...digests] = text.split(" ");
  return { digests, writtenAt: Number(writtenAt) };
}

/** The change that makes the ledger remember this of the mirror. */
export const rememberMirror = ({ digests, writtenAt }: MirrorMemory): Change => ({
  op: "put",
  record: { kind: "meta", meta: { name: "mirror", value: [writtenAt, ...digests].join(" ") } },
});

/** Guests and containers are answered between two steps. */
const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

export function createMirroring({
  leasing,
  effects,
  mirror,
  trouble,
}: MirroringOptions): Mirroring {
  let dirty: Verb[] = [];
  let rows = 0;
  let settling: { readonly since: number; readonly timer: NodeJS.Timeout } | undefined;
  /** What the file holds; undefined, and read again, after a start and after a write that may have failed. */
  let inFile: MirrorMemory | undefined;

  /**
   * Before the file changes, the ledger remembers the digest that it has and the one that it will have: whichever of the two
   * a crash leaves behind is known as ours, and not taken for a change by the Go version. `writtenAt` is the older file's
   * until the newer one is in its place. One at a time: fsck asks for it while the task may be at it.
   */
  const flush = sharedRun(async () => {
    if (dirty.length === 0) return;
    const cause = [...new Set(dirty)];
    dirty = [];
    try {
      const before = inFile ?? (await look());
      inFile = undefined;
      const { now } = leasing.moment();
      // The leases of this moment: none of them changes, however long their rows take.
      const leases = [...leasing.ledger.leases()];
      const entries = await inSteps(mirrorSteps(leases), nextTurn);
      rows = entries.length;
      const digest = await mirror.digest(entries);
      if (before.digests.length === 1 && before.digests[0] === digest) {
        // The file says it already, as after most restarts: 65,536 rows are not written for nothing.
        inFile = { digests: [digest], writtenAt: now };
        await remember(inFile);
        return;
      }
      await remember({ digests: [...before.digests, digest], writtenAt: before.writtenAt });
      await effects.mirror(cause, entries);
      inFile = { digests: [digest], writtenAt: now };
      await remember(inFile);
    } catch (thrown) {
      dirty.push(...cause);
      throw thrown;
    }
  });

  /** A write that failed may have changed the file or not: only the file itself tells which digest it has. */
  async function look(): Promise<MirrorMemory> {
    const found = await mirror.read();
    const { writtenAt } = readMemory(leasing.ledger.meta("mirror"));
    return { digests: found === undefined ? [] : [found.digest], writtenAt };
  }

  const remember = (memory: MirrorMemory): Promise<void> =>
    leasing.submit("SWEEP", () => ({ ...unchanged(undefined), changes: [rememberMirror(memory)] }));

  function touch(verbs: readonly Verb[]): void {
    for (const verb of verbs) if (!dirty.includes(verb)) dirty.push(verb);
    if (!verbs.some((verb) => PROMPT_VERBS.has(verb))) return keeper.touch();
    const now = performance.now();
    if (settling === undefined)
      settling = { since: now, timer: setTimeout(settled, PROMPT_SETTLE).unref() };
    else if (now - settling.since <= PROMPT_EXTENSION) settling.timer.refresh();
  }

  function settled(): void {
    settling = undefined;
    keeper.touch();
    prompt.touch();
  }

  const prompt = createKeeper({
    name: "prompt mirroring",
    async look(signal) {
      try {
        await flush();
        await pause(rows * REST_PER_ROW, signal);
      } catch {
        // The other loop retries, and reports a failure that lasts.
        keeper.touch();
        await pause(SECOND, signal);
      }
    },
  });

  const keeper = createKeeper({
    name: "mirroring",
    settle: SECOND,
    // Large pools are mirrored more rarely.
    longestRest: MINUTE,
    ...whileItLasts(trouble, "mirror"),
    look: flush,
  });
  return {
    name: keeper.name,
    run: (signal) => runTasks([keeper, prompt], signal),
    touch,
    renew() {
      inFile = undefined;
      touch(["SWEEP"]);
    },
    flush,
  };
}
