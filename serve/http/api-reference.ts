// Writes docs/reference/api.md from the schemas of what is served: node serve/http/api-reference.ts

import { writeFileSync } from "node:fs";
import * as z from "zod/mini";
import { type Resource, apiVersion, resources } from "./resources.ts";

/** JSON Schema, as far as our schemas use it. */
interface Schema {
  readonly type?: string;
  readonly description?: string;
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly anyOf?: readonly Schema[];
  readonly minimum?: number;
  readonly maximum?: number;
}

/** The reference of every kind and field, as Markdown. */
export const apiReference = (): string => `# Kinds and fields

<!-- Generated from core/ipam/kinds by \`node serve/http/api-reference.ts\`; do not edit. -->

The objects of \`cocoon-net serve\`. [pools.md](../pools.md) has examples. \`kubectl explain ippool.spec\` shows the same descriptions. Server-side apply replaces each list as a whole, except \`metadata.finalizers\`.
${resources.map(section).join("")}`;

function section(resource: Resource): string {
  const { kind, plural, shortNames, namespaced, verbs, description, fields, spec, status } =
    resource;
  const words = [plural, ...shortNames].map((word) => `\`${word}\``).join(", ");
  const selectors = ["metadata.name", ...(namespaced ? ["metadata.namespace"] : []), ...fields];
  return `
## ${kind}

${description} \`${apiVersion(resource)}\`, ${namespaced ? "in a namespace" : "in no namespace"}; ${words}.
Verbs: ${verbs.join(", ")}; \`--field-selector\` takes ${selectors.map((name) => `\`${name}\``).join(", ")}.

| field | value | meaning |
| --- | --- | --- |
${rowsOf("spec", schemaOf(spec))}${rowsOf("status", schemaOf(status))}`;
}

const schemaOf = (schema: z.ZodMiniType): Schema =>
  z.toJSONSchema(schema, { io: "input", reused: "inline" }) as Schema;

/** Fields that say all by their name stand with what holds them, if that is explained. */
function rowsOf(path: string, schema: Schema): string {
  const { items, description = "" } = schema;
  const inner = Object.entries(fieldsOf(schema));
  const row = `| \`${path}\` | ${valueOf(schema)} | ${description} |\n`;
  const below = inner
    .filter(([, field]) => description === "" || isExplained(field))
    .map(([name, field]) => rowsOf(`${path}${items === undefined ? "" : "[]"}.${name}`, field));
  return `${description === "" && inner.length > 0 ? "" : row}${below.join("")}`;
}

const fieldsOf = ({ properties, items }: Schema): Readonly<Record<string, Schema>> =>
  properties ?? items?.properties ?? {};

const isExplained = (field: Schema): boolean =>
  field.description !== undefined || Object.values(fieldsOf(field)).some(isExplained);

function valueOf(schema: Schema): string {
  const { type = "any", enum: words, const: only, items, anyOf, minimum, maximum } = schema;
  if (anyOf !== undefined) return [...new Set(anyOf.map(valueOf))].join(" or ");
  if (only !== undefined) return `\`${JSON.stringify(only)}\``;
  if (words !== undefined) return words.map((word) => `\`${String(word)}\``).join(", ");
  if (items !== undefined) return `list of ${valueOf(items)}`;
  const names = Object.keys(fieldsOf(schema));
  if (names.length > 0) return `{${names.join(", ")}}`;
  const isBounded = minimum !== undefined && maximum !== undefined && maximum < 2 ** 31;
  return isBounded ? `${type} from ${minimum} to ${maximum}` : type;
}

if (import.meta.main)
  writeFileSync(new URL("../../docs/reference/api.md", import.meta.url), apiReference());
