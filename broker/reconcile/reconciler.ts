// Task: ends leases whose holder is gone, on evidence that lasted; looks when links or namespaces change, not by a clock.

import { dirname } from "node:path";
import type { Ip } from "#core/address/address.ts";
import { isJudged, judgedFrom, lastsFor, rivalsOf } from "#core/decide/liveness.ts";
import type { Lease } from "#core/ledger/lease.ts";
import type { Evidence } from "#core/ports.ts";
import { HOUR, type Millis, SECOND } from "#core/time.ts";
import { endAll } from "#broker/leasing/end-leases.ts";
import type { Leasing } from "#broker/leasing/writer.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import { runTasks } from "#broker/task.ts";
import { type ReportTrouble, whileItLasts } from "#broker/problems.ts";
import { type Against, findingsOf } from "./findings.ts";

/** A full look without any sign of a change. */
const PERIOD = HOUR;
/** Changes within this time share one look; and what waits for an address after a start comes before the first. */
const SETTLE_TIME = 2 * SECOND;
/** How often it is asked whether an unconfirmed lease has outlived its grace: a comparison. */
const GRACE_PERIOD = 30 * SECOND;
/** Leases that are judged by one reading of the evidence; the next ones follow with a fresh one. */
const SLICE = 4_096;

export interface ReconcilerOptions {
  readonly leasing: Leasing;
  readonly evidence: Evidence;
  /** Told of the folders in which the containers' namespaces lie, and whom to tell when a file in them goes. */
  readonly follow?: (folders: ReadonlySet<string>, changed: () => void) => void;
  readonly trouble: ReportTrouble;
}

export interface Reconciler extends Keeper {
  /** Looks at every lease once; answers when the next look is due, in milliseconds of the leasing's clock. */
  look(signal?: AbortSignal): Promise<number>;
}

/** A lease that a look spoke against: the very record; `asked` and `at` are of the first such look. */
interface Suspect extends Against {
  readonly at: Millis;
}

export function createReconciler(options: ReconcilerOptions): Reconciler {
  const { leasing } = options;
  let suspects: ReadonlyMap<Ip, Suspect> = new Map();
  let lastLook = 0;

  /**
   * The leases are read first and the evidence second, so that a lease made in between is not judged by older evidence; a
   * release is of the very record that was judged: one that was confirmed or answered again meanwhile has new evidence.
   */
  async function look(signal?: AbortSignal): Promise<number> {
    const { now, bootId } = leasing.moment();
    const all = [...leasing.ledger.leases()].filter(isJudged);
    options.follow?.(foldersOf(all), () => looks.touch());
    const rivals = rivalsOf(all, bootId);
    const judging = { ...options, moment: () => leasing.moment() };
    const found = new Map<Ip, Suspect>();
    const ended: Against[] = [];
    let next = now + PERIOD;
    for (let start = 0; start < all.length && signal?.aborted !== true; start += SLICE) {
      const slice = all.slice(start, start + SLICE);
      for (const one of await findingsOf(judging, slice, rivals)) {
        const { lease, finding } = one;
        if (finding === "silent" && leasing.ledger.holders.has(lease.ip)) continue;
        const known = suspects.get(lease.ip);
        const before = known?.lease === lease ? known : undefined;
        // Somebody has answered for the address since it was asked for: whoever it is, it is in use.
        if (before !== undefined && one.answered >= before.asked) continue;
        const at = before?.at ?? now;
        const due = Math.max(judgedFrom(lease), at + lastsFor(lease, finding));
        if (before !== undefined && due <= now) ended.push(one);
        else {
          found.set(lease.ip, { ...one, asked: before?.asked ?? one.asked, at });
          next = Math.min(next, due);
        }
      }
    }
    await endAll(leasing, ended);
    suspects = found;
    lastLook = now;
    return next;
  }

  /** Whether an unconfirmed lease has outlived its grace since the last look. */
  function outlivedGrace(): boolean {
    const { now } = leasing.moment();
    for (const lease of leasing.ledger.provisional()) {
      const from = judgedFrom(lease);
      if (from > now) return false;
      if (from > lastLook) return true;
    }
    return false;
  }

  const looks = createKeeper({
    name: "reconciler",
    first: SETTLE_TIME,
    settle: SETTLE_TIME,
    longestRest: 30 * SECOND,
    ...whileItLasts(options.trouble, "reconciler"),
    look: async (signal) => Math.max(0, (await look(signal)) - leasing.moment().now),
  });
  /** Nothing in the kernel tells of a lease that was never confirmed. */
  const unconfirmed = createKeeper({
    name: "unconfirmed leases",
    period: GRACE_PERIOD,
    async look() {
      if (outlivedGrace()) looks.touch();
    },
  });
  return {
    ...looks,
    look,
    run: (signal) => runTasks([looks, unconfirmed], signal),
  };
}

const foldersOf = (leases: readonly Lease[]): ReadonlySet<string> =>
  new Set(
    leases.flatMap(({ attachment }) =>
      attachment === undefined ? [] : [dirname(attachment.netns)],
    ),
  );
