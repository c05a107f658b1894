// Sessions as etcd's leases: each is renewed three times within its length, and ends on our clock when that fails for too long.

import { BrokerError, asError } from "#core/errors.ts";
import { type Millis, SECOND } from "#core/time.ts";
import type { Session, StoreSurroundings } from "#cluster/store.ts";
import { pause } from "#io/wait.ts";
import type { Keepalive } from "./keepalive.ts";

/** Renewals within a session's length. */
const RENEWALS = 3;
/** After a renewal that failed. */
const RETRY_REST: Millis = 200;
/** Of the time that etcd grants, what is certain: its clock may run a hundredth faster than ours. */
const CERTAIN = 0.99;

export interface Granted {
  readonly id: string;
  readonly seconds: number;
  /** When it was asked for, on our clock. */
  readonly asked: Millis;
  readonly renewWithin?: Millis;
  readonly revoke: () => Promise<void>;
}

export function keepSession(
  { id, seconds, asked, revoke, renewWithin = Infinity }: Granted,
  keepalive: Keepalive,
  { clock, trouble }: StoreSurroundings,
  closing: AbortSignal,
): Session {
  const ended = new AbortController();
  const stop = AbortSignal.any([ended.signal, closing]);
  const lasts = (ttl: number): Millis => ttl * SECOND * CERTAIN;
  let deadline = asked + lasts(seconds);
  let closedAt = Infinity;

  async function keep(): Promise<void> {
    const rest = Math.min((seconds * SECOND) / RENEWALS, renewWithin);
    let isTold = false;
    await pause(rest, stop);
    for (let left = rest; !stop.aborted && left > 0; left = deadline - clock.boottime()) {
      const begun = clock.boottime();
      try {
        const ttl = await keepalive.renew(id, Math.min(rest / 2, left));
        if (ttl <= 0) break;
        deadline = begun + lasts(ttl);
        isTold = false;
        await pause(rest, stop);
      } catch (thrown) {
        if (!isTold && !stop.aborted) trouble(notRenewed(thrown));
        isTold = true;
        await pause(RETRY_REST, stop);
      }
    }
    ended.abort();
  }
  void keep();

  return {
    id,
    deadline: () => Math.min(deadline, closedAt),
    ended: ended.signal,
    async close() {
      closedAt = clock.boottime();
      ended.abort();
      await revoke();
    },
  };
}

const notRenewed = (thrown: unknown): BrokerError =>
  new BrokerError("store-unavailable", `the session is not renewed: ${asError(thrown).message}`, {
    cause: thrown,
  });
