// Reads a request's body and query by its route's keys. A route without dry runs refuses a request for one.

import type { IncomingMessage, ServerResponse } from "node:http";
import { asksDryRun, entriesOfBody } from "#core/dry-run.ts";
import { BrokerError } from "#core/errors.ts";
import { isJsonObject } from "#core/written-values.ts";
import { addWarnings, readBytes, readJson } from "./exchange.ts";
import { readBodyKeys, readKeys } from "./request-keys.ts";
import { type RouteMatch, keysOf } from "./routes.ts";

/** The JSON body of a route that has no dry run. */
export async function readAction(
  request: IncomingMessage,
  query: URLSearchParams,
): Promise<unknown> {
  const body = await readJson(request);
  refuseDryRun(query, isJsonObject(body) ? Object.entries(body) : []);
  return body;
}

function refuseDryRun(query: URLSearchParams, body: Iterable<readonly [string, unknown]>): void {
  if (asksDryRun(query) || asksDryRun(body))
    throw new BrokerError("invalid-request", "nothing was changed: this route has no dry run", {
      hint: "leave `dryRun` out to make the change",
    });
}

export async function inputOf(
  { name, query }: RouteMatch & { kind: "found" },
  request: IncomingMessage,
  response: ServerResponse,
): Promise<{ readonly body: unknown; readonly query: URLSearchParams }> {
  const keys = keysOf(name);
  if (keys.body !== undefined) {
    const { "content-length": length = "0", "transfer-encoding": encoding } = request.headers;
    const isLeftOut = keys.isBodyOptional && length === "0" && encoding === undefined;
    const body = isLeftOut
      ? {}
      : await (keys.body.includes("dryRun") ? readJson(request) : readAction(request, query));
    const { values, warnings } = readBodyKeys(body, query, keys.body);
    if (keys.isStrict && warnings.length > 0)
      throw new BrokerError("invalid-request", "the request has an unknown key", {
        details: warnings.map((warning) => warning.replace(/ was ignored;[^;]*$/, "")).join("; "),
        hint: `send only ${keys.body.join(", ")}`,
      });
    addWarnings(response, warnings);
    return { body: values, query };
  }
  if (request.method !== "GET")
    refuseDryRun(query, entriesOfBody(String(await readBytes(request))));
  const { values, warnings } = readKeys(query, keys.query ?? []);
  addWarnings(response, warnings);
  const entries = Object.entries(values).map(([key, value]): [string, string] => [
    key,
    String(value),
  ]);
  return { body: undefined, query: new URLSearchParams(entries) };
}
