// Makes one thing under a client token and waits until it shows; what somebody deletes meanwhile is made anew, once.

import type { Run } from "#provision/cloud.ts";
import { failure } from "#provision/errors.ts";
import { isDefinite, isFault } from "#provision/fault.ts";
import { Backoff, type Patience } from "#provision/retry.ts";
import { waitUntil } from "#provision/wait-until.ts";
import type { Api } from "./api.ts";
import { isSubnetGone } from "./faults.ts";
import { statusOf } from "./look.ts";
import { STALE_MS, VPC_TURN } from "./patience.ts";

export interface Shown<Observed> {
  readonly api: Api;
  readonly run: Run;
  readonly kind: "interface" | "subnet";
  readonly patience: Patience;
  readonly look: (id: string) => Promise<Observed | undefined>;
  /** States in which the next step can use it. */
  readonly ready: readonly string[];
}

export interface Made<Observed> extends Shown<Observed> {
  /** Under which its ID is noted. */
  readonly note: "eniID" | "subnetID";
  /** Sends the request; gives the ID of what it made. */
  readonly ask: (token: string) => Promise<string>;
  /** What an earlier run made by a request with this token and other parameters. */
  readonly earlier?: () => Promise<string | undefined>;
}

export async function makeAnew<Observed extends { readonly status: string }>(
  input: Made<Observed>,
): Promise<{ readonly id: string; readonly observed: Observed }> {
  const { run, note } = input;
  const known = run.before[note];
  let id = typeof known === "string" ? known : await request(input, false);
  for (const isAgain of [false, true]) {
    // The token would bring back the ID of what is gone.
    if (isAgain) {
      await run.renewToken();
      id = await request(input, true);
    }
    await run.note({ [note]: id });
    const observed = await untilShown(input, id);
    if (observed !== undefined) return { id, observed };
  }
  throw vanished(input.kind, id);
}

export const vanished = (kind: string, id: string): Error =>
  failure(
    "cloud-conflict",
    `${kind} ${id} disappeared after it was made`,
    `find out what else deletes ${kind}s in this account, then run the command again`,
  );

/** `undefined`: it cannot be seen although answers are no longer stale. */
export async function untilShown<Observed extends { readonly status: string }>(
  { api, run, kind, patience, look, ready }: Shown<Observed>,
  id: string,
): Promise<Observed | undefined> {
  const { found } = await waitUntil<Observed | undefined, { found: Observed | undefined }>({
    timing: api.timing,
    run,
    patience,
    what: `${kind} ${id}`,
    look: () => look(id),
    decide: (observed, waited) =>
      (observed === undefined ? waited > STALE_MS : ready.includes(observed.status))
        ? { found: observed }
        : undefined,
    say: statusOf,
  });
  return found;
}

/**
 * While a subnet is made its VPC refuses other changes: they wait for their turn. `before`: something may have been made
 * before, which a refusal does not undo.
 */
async function request<Observed>(
  { api, run, ask, earlier }: Made<Observed>,
  before: boolean,
): Promise<string> {
  const turns = new Backoff(VPC_TURN, api.timing, run.signal);
  let doubt = before;
  for (;;)
    try {
      return await ask(run.token);
    } catch (thrown) {
      doubt ||= !isDefinite(thrown);
      if (isFault(thrown, "token-reused")) {
        const id = await earlier?.();
        if (id !== undefined) return id;
        await run.renewToken();
      }
      if (isFault(thrown, "busy", "token-reused") || isSubnetGone(thrown)) {
        run.progress("waiting for another operation on the VPC");
        if (await turns.pause()) continue;
      }
      if (!doubt) await run.refused();
      throw thrown;
    }
}
