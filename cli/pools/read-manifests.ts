// Manifests as people write them: files, folders or standard input, YAML of any number of documents, or JSON.

import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import type { Document } from "yaml";
import * as z from "zod/mini";
import { parseManifestYaml } from "#api/manifest-yaml.ts";
import { apiVersionOf, pools } from "#api/served-kinds.ts";
import { BrokerError, asError } from "#core/errors.ts";
import { decodeText } from "#state/decode-text.ts";
import { readBounded } from "#state/read-bounded.ts";
import { parseJsonStream } from "./json-stream.ts";

const MAX_BYTES = 64 * 1024 * 1024;
const MAX_ALIASES = 10_000;
/** The kinds of milo-os/ipam are read as ours. */
const MILO_VERSION = "ipam.miloapis.com/v1alpha1";

const manifest = z.looseObject({
  apiVersion: z.string(),
  kind: z.string(),
  metadata: z.looseObject({ name: z.string(), namespace: z.nullish(z.string()) }),
});
const list = z.object({ kind: z.string(), items: z.nullable(z.array(z.unknown())) });

export interface Manifest {
  /** Where it stands, for messages. */
  readonly place: string;
  readonly object: z.infer<typeof manifest>;
}

/** In the order in which they are written, files of a folder by name; `-` is standard input. */
export async function readManifests(paths: readonly string[]): Promise<readonly Manifest[]> {
  const found: Manifest[] = [];
  for (const path of paths)
    for (const file of await filesOf(path)) {
      const text = await readFileOrInput(file);
      for (const one of parseManifests(text, file === "-" ? "standard input" : file))
        found.push(one);
    }
  if (found.length > 0) return found;
  throw wrong(paths.join(" "), "there is no manifest");
}

async function filesOf(path: string): Promise<readonly string[]> {
  if (path === "-" || !(await stat(path).catch(() => undefined))?.isDirectory()) return [path];
  const names = await readdir(path);
  return names
    .filter((name) => /\.(ya?ml|json)$/.test(name))
    .toSorted()
    .map((name) => join(path, name));
}

export const readFileOrInput = (path: string): Promise<string> =>
  path === "-" ? readInput() : readFile(path);

async function readFile(path: string): Promise<string> {
  try {
    const text = await readBounded(path, MAX_BYTES);
    if (text !== undefined) return text;
    throw new Error("there is no such file");
  } catch (thrown) {
    throw wrong(path, asError(thrown).message);
  }
}

async function readInput(): Promise<string> {
  const parts: Buffer[] = [];
  let size = 0;
  for await (const part of process.stdin as AsyncIterable<Buffer>) {
    size += part.length;
    if (size > MAX_BYTES)
      throw wrong("standard input", `it exceeds the limit of ${MAX_BYTES} bytes`);
    parts.push(part);
  }
  return decodeText(Buffer.concat(parts));
}

export function parseManifests(text: string, file: string): readonly Manifest[] {
  const placeOf = (index: number, all: readonly unknown[]): string =>
    all.length === 1 ? file : `${file}, document ${index + 1}`;
  const values =
    parseJsonStream(text) ??
    parseManifestYaml(text).map((document, index, all) => valueOf(document, placeOf(index, all)));
  return values.flatMap((value, index) =>
    value === null ? [] : manifestsIn(value, placeOf(index, values)),
  );
}

function manifestsIn(value: unknown, place: string): readonly Manifest[] {
  const many = z.safeParse(list, value);
  return many.success && many.data.kind.endsWith("List")
    ? (many.data.items ?? []).flatMap((item, at) => manifestsIn(item, `${place}, item ${at + 1}`))
    : [manifestOf(value, place)];
}

/** A small text may stand for a huge value, by aliases of aliases. */
function valueOf(document: Document.Parsed, place: string): unknown {
  const [error] = document.errors;
  if (error !== undefined) throw wrong(place, error.message.split("\n")[0] ?? "");
  try {
    // The detour through JSON refuses an alias that contains itself.
    return JSON.parse(JSON.stringify(document.toJS({ maxAliasCount: MAX_ALIASES })));
  } catch (thrown) {
    throw wrong(place, asError(thrown).message);
  }
}

function manifestOf(value: unknown, place: string): Manifest {
  const parsed = z.safeParse(manifest, value);
  if (parsed.success) {
    const { apiVersion } = parsed.data;
    const own = apiVersion === MILO_VERSION ? apiVersionOf(pools) : apiVersion;
    return { place, object: { ...parsed.data, apiVersion: own } };
  }
  const path = parsed.error.issues[0]?.path.join(".") ?? "";
  if (path === "") throw wrong(place, "the document is not a YAML or JSON object");
  throw wrong(place, `${path} is missing or not ${path === "metadata" ? "an object" : "a string"}`);
}

const wrong = (place: string, what: string): BrokerError =>
  new BrokerError("invalid-request", `${place}: ${what}`, {
    hint: "write apiVersion, kind, metadata.name and spec, as docs/pools.md shows",
  });
