// What `status` and the log report about the node's membership.

import { type Prefix, formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import { type BrokerError, inWords } from "#core/errors.ts";
import { problemOf } from "#core/problems/table.ts";
import { isRefusal } from "#cluster/admission-error.ts";
import { type StoreUsage, judgeUsage } from "#cluster/store-usage.ts";
import type { readPromises } from "#state/member-file.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";

const CONFLICT = "cluster-conflict";
const SPACE = "store-space";
const SPACE_UNKNOWN = "store-usage-unknown";
const ABOUT = "cluster";
const NO_MEMBER = "not a member of the cluster";

const stopped = (blocks: readonly Prefix[]): string =>
  `this node allocates no new addresses${blocks.length === 0 ? "" : ` from ${blocks.map(formatPrefix).join(", ")}`}`;

interface ReportOptions {
  readonly health: Pick<Health, "warn" | "clear">;
  readonly log: Pick<Telemetry["log"], "warn">;
  /** A conflict outlasts a restart. */
  readonly promised: Awaited<ReturnType<typeof readPromises>>;
  readonly conflictChanged: () => void;
}

export function memberReports({ health, log, promised, conflictChanged }: ReportOptions) {
  let { conflict } = promised;
  let isRefused = false;
  const disputed = promised.disputed?.flatMap((block) => parsePrefix(block) ?? []) ?? [];
  if (conflict !== undefined) health.warn(CONFLICT, `${stopped(disputed)}: ${conflict}`);
  return {
    /** The store answers, and does not admit the node. */
    isRefused: (): boolean => isRefused,
    conflict(error: BrokerError | undefined, blocks: readonly Prefix[] = []): void {
      if (error !== undefined && error.message !== conflict)
        log.warn(`${stopped(blocks)}: ${inWords(error)}`);
      if (error?.message !== conflict) conflictChanged();
      conflict = error?.message;
      if (error === undefined) return health.clear(CONFLICT);
      const facts = { stopped: stopped(blocks), why: error.message, hint: error.hint };
      health.warn(CONFLICT, problemOf("cluster-conflict/found", facts));
    },
    usageUnknown({ message: why, hint }: BrokerError): void {
      health.warn(SPACE_UNKNOWN, problemOf(SPACE_UNKNOWN, { why, hint }));
    },
    usage(usage: StoreUsage | undefined): void {
      health.clear(SPACE_UNKNOWN);
      const { state, detail, remedy } = judgeUsage(usage);
      if (state === "ok") health.clear(SPACE);
      else health.warn(SPACE, problemOf(SPACE, { why: detail, hint: remedy }));
    },
    trouble(error: BrokerError | undefined): void {
      isRefused = error !== undefined && isRefusal(error);
      if (error === undefined) return health.clear(ABOUT);
      const text = `${NO_MEMBER}: ${inWords(error)}`;
      const refusal = { why: `${NO_MEMBER}: ${error.message}`, hint: error.hint };
      health.warn(ABOUT, isRefused ? problemOf("cluster/refused", refusal) : text);
      log.warn(text);
    },
  };
}
