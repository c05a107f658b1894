// Refusals that the API never gets to see, in the form that Kubernetes' clients read.

import { type ServerResponse } from "node:http";
import { hasCode } from "#core/errors.ts";
import { SECOND } from "#core/time.ts";
import { BODY_LIMIT, HEADER_LIMIT, MAX_HEADER_BYTES } from "./limits.ts";

const reasons = {
  400: "BadRequest",
  401: "Unauthorized",
  403: "Forbidden",
  404: "NotFound",
  408: "Timeout",
  429: "TooManyRequests",
  431: "RequestEntityTooLarge",
  500: "InternalError",
  503: "ServiceUnavailable",
} as const;

export function refuse(
  response: ServerResponse,
  code: keyof typeof reasons,
  message: string,
  headers: Readonly<Record<string, string | number>> = {},
): void {
  const text = statusText(code, message);
  response.writeHead(code, {
    ...headers,
    "Content-Type": "application/json",
    "Content-Length": Buffer.byteLength(text),
    // What follows a body that nobody reads cannot be told apart from it.
    ...(response.req.complete ? {} : { Connection: "close" }),
  });
  response.end(text);
}

/** Answers a request that Node's HTTP parser gave up on. Node's own answer has no body, and so names no limit. */
export function unparsedStatus(error: Error): readonly [status: number, json: string] {
  const [code, message] = hasCode(error, "HPE_HEADER_OVERFLOW")
    ? ([431, `the request headers exceed the limit of ${MAX_HEADER_BYTES} bytes`] as const)
    : hasCode(error, "ERR_HTTP_REQUEST_TIMEOUT")
      ? ([
          408,
          `the request exceeded the time limit: ${HEADER_LIMIT / SECOND} s for the headers, ${BODY_LIMIT / SECOND} s in total`,
        ] as const)
      : ([400, "the request is not valid HTTP"] as const);
  return [code, statusText(code, message)];
}

function statusText(code: keyof typeof reasons, message: string): string {
  const status = { kind: "Status", apiVersion: "v1", metadata: {}, status: "Failure" };
  return JSON.stringify({ ...status, message, reason: reasons[code], code });
}
