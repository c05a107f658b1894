// A YAML request body: one document of limited depth and size. Aliases are refused, because they can expand without bound.

import { CST, Lexer, type YAMLMap, visit } from "yaml";
import { parseManifestYaml } from "#api/manifest-yaml.ts";
import { MAX_DEPTH, type Parsed, parseJson } from "./json-text.ts";
import { StatusError, badRequest } from "./status.ts";

const NOT_YAML = "the body is not valid YAML";
const SEVERAL = "the body has several YAML documents: send one object per request";
/** Empty documents are allowed around the object, as templates produce them. */
const MAX_MARKERS = 8;
/** Parsing time grows with the tokens. A real manifest reaches the limit of 16 KiB before these. */
const MAX_TOKENS = 4_096;
const MAX_WHITESPACE = 6_144;

export function parseYaml(text: string): Parsed {
  checkStructure(text);
  // The parser creates an Error for each fault, and stack traces are most of their cost.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    return readDocument(text);
  } catch (thrown) {
    throw thrown instanceof StatusError ? thrown : badRequest(NOT_YAML);
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

function readDocument(text: string): Parsed {
  // The parser's own check for duplicate keys takes quadratic time.
  const documents = parseManifestYaml(text, { uniqueKeys: false, prettyErrors: false });
  if (documents.some(({ errors }) => errors.length > 0)) throw badRequest(NOT_YAML);
  const duplicates: string[][] = [];
  for (const document of documents)
    visit(document, { Map: (_key, map) => void duplicates.push(duplicateKeys(map)) });
  const values = documents
    .map((document): unknown => document.toJS({ maxAliasCount: 0 }))
    .filter((value) => value !== null);
  if (values.length > 1) throw badRequest(SEVERAL);
  // The detour through JSON applies its limits and removes the types that JSON lacks.
  return {
    value: parseJson(JSON.stringify(values[0] ?? null)).value,
    duplicates: duplicates.flat(),
  };
}

/** Runs only the lexer, and stops at the first token that exceeds a limit. */
function checkStructure(text: string): void {
  /** The columns at which the open block collections begin. */
  const indents: number[] = [];
  let [flowDepth, column, entryColumn, markers] = [0, 0, -1, 0];
  let [tokens, whitespace] = [0, 0];
  let isScalar = false;
  for (const token of new Lexer().lex(text)) {
    const type: string | null = isScalar ? "text" : CST.tokenType(token);
    isScalar = type === "scalar";
    if (isScalar || type === "doc-mode") continue;
    if (entryColumn < 0 && type !== "space") entryColumn = column;
    if (type === "alias") throw badRequest("the body has YAML aliases, which are not supported");
    if (type === "flow-map-start" || type === "flow-seq-start") flowDepth++;
    else if (type === "flow-map-end" || type === "flow-seq-end") flowDepth--;
    else if (type === "doc-start" || type === "doc-end") markers++;
    else if (flowDepth === 0 && BLOCK_ENTRIES.has(type)) {
      while ((indents.at(-1) ?? -1) >= entryColumn) indents.pop();
      indents.push(entryColumn);
      entryColumn = -1;
    }
    column += token.length;
    if (token.endsWith("\n")) [column, entryColumn] = [0, -1];
    if (flowDepth < 0 || type === "flow-error-end") throw badRequest(NOT_YAML);
    if (markers > MAX_MARKERS) throw badRequest(SEVERAL);
    if (indents.length + flowDepth > MAX_DEPTH)
      throw badRequest(`the body is nested more than ${MAX_DEPTH} deep`);
    if (
      type === "space" || type === "newline" ? ++whitespace > MAX_WHITESPACE : ++tokens > MAX_TOKENS
    )
      throw new StatusError(
        413,
        "RequestEntityTooLarge",
        `the body exceeds the YAML limit of ${MAX_TOKENS} tokens and ${MAX_WHITESPACE} spaces or line ends: send JSON`,
      );
  }
}

const BLOCK_ENTRIES: ReadonlySet<string | null> = new Set([
  "seq-item-ind",
  "explicit-key-ind",
  "map-value-ind",
]);

function duplicateKeys({ items }: YAMLMap): string[] {
  const seen = new Set<string>();
  return items.map(({ key }) => String(key)).filter((key) => seen.size === seen.add(key).size);
}
