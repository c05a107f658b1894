// Task: keeps on disk which VMs run or have just left. After a crash or a reboot, it shows which addresses may still follow their VMs.

import * as z from "zod/mini";
import { type Millis, SECOND } from "#core/time.ts";
import { type Departures, departuresIn } from "#cluster/moves/departures.ts";
import { readAs } from "#cluster/records.ts";
import { readBoundedSync } from "#state/read-bounded.ts";
import { writeJsonFile } from "#state/json-file.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";

/** The time in the file is at most this much older than the broker's end. */
const REFRESH: Millis = 30 * SECOND;
/** A migration that was under way at the broker's end has finished by then. */
const AFTER_END: Millis = 30 * SECOND;
const MAX_BYTES = 4 * 1024 * 1024;

const schema = z.object({ at: z.number(), vms: z.record(z.string(), z.string()) });

export interface RecentVms {
  readonly vms: Departures;
  /** Wall clock. A MAC that appeared on another node after this time was no live migration from this one. */
  readonly latest: Millis;
}

/** Undefined for a missing or damaged file. Its VMs then need `move`, which `status` names. */
export function readRecentVms(path: string): RecentVms | undefined {
  try {
    const read = readAs(schema, readBoundedSync(path, MAX_BYTES) ?? "");
    if ("fault" in read) return undefined;
    const latest = Math.min(Date.now(), read.value.at + REFRESH + AFTER_END);
    return { vms: departuresIn(read.value.vms), latest };
  } catch {
    return undefined;
  }
}

export function keepRecentVms(
  path: string,
  current: () => Departures,
  trouble: (error: Error) => void,
): Keeper {
  /** The number of VMs in this broker's last write. */
  let written: number | undefined;
  return createKeeper({
    name: "recent VMs",
    settle: SECOND / 10,
    longestRest: SECOND,
    flushesAtStop: true,
    trouble,
    async look(signal) {
      // A broker that stops during its start has told nobody of the VMs in its predecessor's file.
      if (signal.aborted && written === undefined) return undefined;
      const vms = current();
      if (vms.size === 0 && written === 0) return undefined;
      await writeJsonFile(path, { at: Date.now(), vms: Object.fromEntries(vms) });
      written = vms.size;
      return REFRESH;
    },
  });
}
