// A request's body: read up to a limit, as JSON or YAML.

import type { IncomingMessage } from "node:http";
import { asksDryRun } from "#core/dry-run.ts";
import { isJsonObject } from "#core/written-values.ts";
import { readRequest } from "#io/http.ts";
import { decodeText } from "#state/decode-text.ts";
import { type Parsed, parseJson } from "./json-text.ts";
import { StatusError, badRequest } from "./status.ts";
import { parseYaml } from "./yaml-text.ts";

/** A manifest has a few kilobytes; annotations may be large. */
export const MAX_BODY_BYTES = 256 * 1024;
/** YAML takes a hundred times as long to read as JSON, which is what most clients send. */
const MAX_YAML_BYTES = 16 * 1024;

/** The media type alone, in lower case; a body without one is taken for JSON. */
export const mediaType = (request: IncomingMessage): string =>
  (request.headers["content-type"] ?? "application/json").replace(/;.*/s, "").trim().toLowerCase();

/** The body as what its media type says. Undefined: there is none. */
export async function readBody(
  request: IncomingMessage,
  accepted: Readonly<Record<string, "json" | "yaml">>,
): Promise<Parsed | undefined> {
  const bytes = await readBytes(request);
  if (bytes.length === 0) return undefined;
  const type = mediaType(request);
  const form = Object.hasOwn(accepted, type) ? accepted[type] : undefined;
  const encoded = request.headers["content-encoding"] ?? "identity";
  if (form === undefined || encoded !== "identity")
    throw new StatusError(
      415,
      "UnsupportedMediaType",
      `the body of the request was in an unknown format - accepted media types include: ${Object.keys(accepted).join(", ")}`,
    );
  const parsed = parse(decodeText(bytes), form);
  // Only DeleteOptions have the key, and only in this spelling.
  const isRead = ([key]: [string, unknown]) => request.method === "DELETE" && key === "dryRun";
  if (
    isJsonObject(parsed.value) &&
    asksDryRun(Object.entries(parsed.value).filter((entry) => !isRead(entry)))
  )
    throw badRequest("nothing was changed: write a dry run as ?dryRun=All");
  return parsed;
}

function parse(text: string, form: "json" | "yaml"): Parsed {
  // Clients send JSON as YAML, which it is; reading it as JSON is quick.
  if (form === "json" || /^\s*\{\s*["}]/.test(text)) return parseJson(text);
  if (text.length > MAX_YAML_BYTES) throw tooLarge(MAX_YAML_BYTES);
  return parseYaml(text);
}

async function readBytes(request: IncomingMessage): Promise<Buffer> {
  const refuse = (): StatusError => {
    request.pause();
    return tooLarge(MAX_BODY_BYTES);
  };
  if (Number(request.headers["content-length"] ?? 0) > MAX_BODY_BYTES)
    throw tooLarge(MAX_BODY_BYTES);
  return readRequest(request, MAX_BODY_BYTES, refuse, () =>
    badRequest("the connection ended before the body was complete"),
  );
}

const tooLarge = (limit: number): StatusError =>
  new StatusError(
    413,
    "RequestEntityTooLarge",
    `the body has more than ${limit} bytes, which is the limit`,
  );
