// The one way to make an error of provisioning: its code, what happened to which thing and why, and the next step.

import { BrokerError, type ErrorCode } from "#core/errors.ts";

export const failure = (
  code: ErrorCode,
  text: string,
  hint: string,
  cause?: unknown,
): BrokerError => new BrokerError(code, text, { hint, cause });

export const reasonOf = (thrown: unknown): string =>
  thrown instanceof Error ? thrown.message.trim() : String(thrown);

/** The cloud's range for all nodes does not contain this node's subnet. */
export class RangeTooSmall extends BrokerError {}
