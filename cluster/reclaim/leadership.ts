// What a leader has, and what it has seen.

import type { MachineState } from "#core/cluster/reclaim.ts";
import type { ReclaimEvent } from "#core/events.ts";
import type { Clock } from "#core/ports.ts";
import type { Millis } from "#core/time.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import type { Condition } from "#cluster/store.ts";
import type { CloudHands } from "./cloud-hands.ts";

export interface Leadership {
  readonly central: CentralStore;
  /** That this one leads still. */
  readonly token: Condition;
  readonly hands: CloudHands;
  readonly clock: Pick<Clock, "boottime">;
  readonly tell: (event: ReclaimEvent) => void;
  /** Between two looks when nothing is to be done. */
  readonly period: Millis;
}

export interface DueStep {
  /** Of what: no two of one name at a time. */
  readonly name: string;
  readonly step: (signal: AbortSignal) => Promise<void>;
}

/** What this leader has seen of a node, on its own clock: another one begins anew, and waits anew. */
export interface Memory {
  silentSince?: Millis | undefined;
  /** The step that its saga is at, as the revision that wrote it. */
  saga?: { readonly revision: bigint; readonly since: Millis } | undefined;
  heirSilentSince?: Millis | undefined;
  cloud?:
    | { readonly said: MachineState; readonly epoch: number | undefined; readonly at: Millis }
    | undefined;
  /** The last event of each kind, and its time. */
  told?: Partial<Record<ReclaimEvent["event"], { text: string; at: Millis }>> | undefined;
  /** Its last step ended then; what was read before does not know of it. Or it is not to be tried before. */
  rests?: Millis;
}
