// Parses YAML as kubectl does: with the merge keys, booleans and integers of YAML 1.1, but without its dates and base-60 numbers.

import {
  type Document,
  type ParseOptions,
  type Scalar,
  isScalar,
  parseAllDocuments,
  visit,
} from "yaml";

const TRUE = /^(y|Y|yes|Yes|YES|on|On|ON)$/;
const FALSE = /^(n|N|no|No|NO|off|Off|OFF)$/;
/** These fields hold only strings. kubectl refuses an unquoted `yes` there; we have always read it as the word. */
const STRING_FIELDS: ReadonlySet<unknown> = new Set([
  "name",
  "generateName",
  "namespace",
  "labels",
  "annotations",
  "matchLabels",
  "project",
  "projectRef",
  "allowedProjects",
]);

/** Syntax errors are in each document's `errors`. */
export function parseManifestYaml(
  text: string,
  options: ParseOptions = {},
): readonly Document.Parsed[] {
  // Converting a key that is itself a nested collection takes exponential time.
  const documents = parseAllDocuments(text, {
    ...options,
    merge: true,
    stringKeys: true,
    logLevel: "error",
  });
  for (const document of documents)
    visit(document, {
      Pair: (_key, { key }) =>
        isScalar(key) && STRING_FIELDS.has(key.value) ? visit.SKIP : undefined,
      Scalar(role, scalar) {
        if (role !== "key" && scalar.type === "PLAIN" && scalar.tag === undefined)
          scalar.value = valueOf(scalar);
      },
    });
  return documents;
}

function valueOf({ source = "", value }: Scalar): unknown {
  if (TRUE.test(source)) return true;
  if (FALSE.test(source)) return false;
  if (!/^[-+]?\d[\d_]*$/.test(source)) return value;
  const digits = source.replaceAll("_", "");
  return Number.parseInt(digits, /^[-+]?0[0-7]+$/.test(digits) ? 8 : 10);
}
