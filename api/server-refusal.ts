// What the server of pools and claims refuses, as an error with its next step.

import * as z from "zod/mini";
import { BrokerError, type ErrorCode } from "#core/errors.ts";
import { parseJson } from "#core/parse-json.ts";

/** Kubernetes' Status, as far as people need it. */
const refusal = z.object({
  kind: z.literal("Status"),
  message: z.string(),
  reason: z.optional(z.string()),
  details: z.optional(
    z.object({ causes: z.optional(z.array(z.object({ reason: z.optional(z.string()) }))) }),
  ),
});

interface Meaning {
  readonly code: ErrorCode;
  readonly hint: string;
}

const CORRECT_IT: Meaning = {
  code: "invalid-request",
  hint: "correct what the message names; docs/reference/api.md has every field",
};
const IN_USE: Meaning = {
  code: "object-in-use",
  hint: "delete the conflicting objects first, or read the object again and retry",
};
const NOT_NOW: Meaning = {
  code: "store-unavailable",
  hint: "repeat after a moment; the server's log says more: journalctl -u cocoon-net-serve",
};

const meanings: Readonly<Record<number, Meaning>> = {
  400: CORRECT_IT,
  401: {
    code: "permission-denied",
    hint: "pass a valid token with --token-file",
  },
  403: { code: "permission-denied", hint: "use another pool, or ask an operator for access" },
  404: {
    code: "unknown-object",
    hint: "`cocoon-net get <kind> --all-namespaces` lists the existing objects",
  },
  405: IN_USE,
  409: IN_USE,
  413: CORRECT_IT,
  414: CORRECT_IT,
  415: CORRECT_IT,
  422: CORRECT_IT,
  429: { code: "overloaded", hint: "repeat after a moment" },
  431: CORRECT_IT,
  503: NOT_NOW,
  504: NOT_NOW,
  507: {
    code: "pool-exhausted",
    hint: "release an unused claim (`cocoon-net claims`), or ask for a smaller block or another pool",
  },
};

export function refusalOf(status: number, text: string): BrokerError {
  const parsed = z.safeParse(refusal, parseJson(text));
  // Server-side apply reports addresses in use as 422. The exit code is that of a conflict.
  const isInUse = parsed.data?.details?.causes?.[0]?.reason === "FieldValueDuplicate";
  const { code, hint }: Meaning = meanings[isInUse ? 409 : status] ?? {
    code: "internal",
    hint: "report this with the server's log: journalctl -u cocoon-net-serve",
  };
  const message = parsed.success
    ? parsed.data.message
    : `the server answered with status ${status} and no reason`;
  return new BrokerError(code, message, { hint });
}
