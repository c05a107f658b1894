// One call of a cloud's API, repeated while that may help; the doubt that any of its tries left stays with what it throws.

import { CallFault, type FaultKind } from "./fault.ts";
import { DeadlineError, type RetryLimits, type Timing, retried } from "./retry.ts";

export interface RepeatedCall<Result> {
  readonly limits: RetryLimits;
  readonly timing: Timing;
  readonly signal: AbortSignal;
  /** Faults after which the same request is sent again; those that are `throttled` always are. */
  readonly passing: readonly FaultKind[];
  /** Sends the request once. */
  once(signal: AbortSignal): Promise<Result>;
  /** The fault of an answer that did not come in time. */
  late(message: string): CallFault;
  /** Forgets credentials that the cloud has refused; false when no others can be had. */
  renew(): boolean;
  /** The cloud was asked too often. */
  throttled?(): void;
}

/** Throws a CallFault, or what stood in the way of calling at all. */
export async function repeatCall<Result>(input: RepeatedCall<Result>): Promise<Result> {
  const { limits, timing, signal, passing } = input;
  let doubt = false;
  let renewed = false;
  return retried({
    limits,
    timing,
    signal,
    call: (limited) => input.once(limited),
    classify(thrown) {
      const fault = thrown instanceof DeadlineError ? input.late(thrown.message) : thrown;
      if (!(fault instanceof CallFault)) return { retry: false };
      doubt ||= !fault.definite;
      if (fault.kind === "throttled") {
        input.throttled?.();
        return { retry: true, after: fault.after, free: true };
      }
      if (fault.kind === "processing") return { retry: true, after: fault.after, free: true };
      if (fault.kind === "credentials" && !renewed) {
        renewed = true;
        return { retry: input.renew() };
      }
      return passing.includes(fault.kind) ? { retry: true, after: fault.after } : { retry: false };
    },
  }).catch((thrown: unknown) => {
    const fault = thrown instanceof DeadlineError ? input.late(thrown.message) : thrown;
    // An earlier try may have been served, whatever the last one was told.
    if (fault instanceof CallFault && doubt) fault.definite = false;
    throw fault;
  });
}
