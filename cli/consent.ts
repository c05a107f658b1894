// Consent to what cannot be taken back: a person is asked, a script gives it by a flag.

import { BrokerError } from "#core/errors.ts";
import { firstFew } from "#core/first-few.ts";
import type { Context } from "./context.ts";

/** The flag of init and adopt, and what they ask where a person can answer. */
export const YES = "do not ask before the pool loses addresses, or its name or gateway changes";
export const LOSING = "Pods and VMs on this node may lose their network. Continue?";

/** Holders of addresses that are named. */
export const SHOWN = 16;
export const shown = (holders: readonly string[]): readonly string[] => firstFew(holders, SHOWN);

export interface Consent {
  /** `--yes` was given. */
  readonly yes: boolean;
  /** Why consent is needed: clauses such as `10.0.0.5 is in use`. Without one nobody is asked. */
  readonly because: readonly string[];
  readonly question: string;
  /** By which consent is given; `--yes` when absent. */
  readonly flag?: string;
}

/** Throws `not-confirmed` unless there is consent. */
export async function requireConsent({ terminal }: Context, consent: Consent): Promise<void> {
  if (consent.yes || consent.because.length === 0) return;
  const answer = await terminal.ask(`${consent.because.join("\n")}\n${consent.question} [y/N] `);
  if (answer !== undefined && /^y(es)?$/i.test(answer.trim())) return;
  const { flag = "--yes" } = consent;
  throw new BrokerError("not-confirmed", `nothing was changed: ${consent.because.join("; ")}`, {
    hint:
      answer === undefined
        ? `there is no terminal to ask on: give ${flag} to confirm`
        : `run the same command again and answer y, or give ${flag}`,
  });
}
