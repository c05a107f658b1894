// The part of the public surface that the sources declare, one line per entry.

import type { Command } from "commander";
import * as z from "zod/mini";
import * as contract from "#api/contract.ts";
import { routes } from "#broker/api/routes.ts";
import { cniCodes } from "#broker/cni/failure.ts";
import { ipamSchema, runtimeSchema } from "#broker/cni/netconf.ts";
import { processContext } from "#cli/context.ts";
import * as exitCodes from "#cli/exit-codes.ts";
import { buildProgram } from "#cli/program.ts";
import { settings } from "#config/schema.ts";
import { type Setting, variableOf } from "#config/value-kinds.ts";
import { openApiDocument } from "#serve/http/openapi.ts";
import { resources } from "#serve/http/resources.ts";

export function* declaredSurface(): Generator<string> {
  yield* commandEntries(buildProgram(processContext()), "cocoon-net");
  for (const setting of Object.values<Setting>(settings)) {
    yield `setting ${setting.key} ${variableOf(setting)}`;
    const fallback = z.parse(setting.schema, undefined);
    if (fallback !== undefined) yield `default ${setting.key} ${JSON.stringify(fallback)}`;
    for (const choice of setting.schema._zod.values ?? [])
      if (typeof choice === "string") yield `choice ${setting.key} ${choice}`;
  }
  for (const [name, code] of Object.entries({ ...exitCodes, ...exitCodes.exitCodeOf }))
    if (typeof code === "number") yield `exit ${name} ${code}`;
  for (const [name, code] of Object.entries(cniCodes)) yield `cni-error ${name} ${code}`;
  for (const { method, path } of routes) yield `route ${method} ${path}`;
  for (const [name, schema] of Object.entries({
    ...contract,
    ipam: ipamSchema,
    runtimeConfig: runtimeSchema,
  }))
    if (/(Answer|Request|^ipam|^runtimeConfig)$/.test(name) && schema instanceof z.ZodMiniType)
      yield* fieldEntries(z.toJSONSchema(schema, { io: "input" }) as Schema, name);
  for (const group of new Set(resources.map((resource) => resource.group))) {
    const { paths, components } = JSON.parse(openApiDocument(group));
    for (const [path, methods] of Object.entries<object>(paths))
      for (const method of Object.keys(methods))
        if (method !== "parameters") yield `route ${method.toUpperCase()} ${path}`;
    for (const [name, schema] of Object.entries<Schema>(components.schemas))
      yield* fieldEntries(schema, name.split(".").at(-1) ?? name);
  }
}

function* commandEntries(command: Command, name: string): Generator<string> {
  yield `command ${name}`;
  for (const alias of command.aliases()) yield `alias ${name} ${alias}`;
  for (const { long, short, required, defaultValue } of command.options) {
    yield `flag ${name} ${long}${required ? " VALUE" : ""}`;
    if (short) yield `flag ${name} ${long} ${short}`;
    // `install --from` defaults to the folder of the running command.
    if (defaultValue !== undefined && long !== "--from")
      yield `default ${name} ${long} ${JSON.stringify(defaultValue)}`;
  }
  for (const child of command.commands) yield* commandEntries(child, `${name} ${child.name()}`);
}

interface Schema {
  type?: string | string[];
  properties?: Record<string, Schema>;
  items?: Schema;
  anyOf?: Schema[];
  enum?: unknown[];
}

function* fieldEntries(schema: Schema, path: string): Generator<string> {
  for (const [key, child] of Object.entries(schema.properties ?? {}))
    yield* fieldEntries(child, `${path}.${key}`);
  for (const option of schema.anyOf ?? []) yield* fieldEntries(option, path);
  if (schema.items) yield* fieldEntries(schema.items, `${path}[]`);
  if (schema.properties ?? schema.items) return;
  for (const type of schema.enum?.map((value) => JSON.stringify(value)) ??
    [schema.type ?? []].flat())
    if (type !== "null" && type !== '""') yield `field ${path} ${type}`;
}
