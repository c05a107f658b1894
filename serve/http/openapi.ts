// OpenAPI v3, made of the schemas that requests are read by: `kubectl explain` shows it, and kubectl learns from it what we validate.

import { createHash } from "node:crypto";
import * as z from "zod/mini";
import { writtenMetadata } from "#core/ipam/kinds/metadata.ts";
import { fieldOf, isRecord } from "./field-path.ts";
import { type Resource, VERSION, resources } from "./resources.ts";

const METADATA = "io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta";

/** By group, as text; made when somebody asks first, and never changed. */
let documents: ReadonlyMap<string, string> | undefined;

const allDocuments = (): ReadonlyMap<string, string> =>
  (documents ??= new Map(
    [...new Set(resources.map(({ group }) => group))].map((group) => [group, documentText(group)]),
  ));

export const openApiDocument = (group: string): string => allDocuments().get(group) ?? "{}";

/** Clients keep a document as long as its address stays the same. */
export const openApiIndex = (): object => ({
  paths: Object.fromEntries(
    [...allDocuments()].map(([group, text]) => {
      const hash = createHash("sha256").update(text).digest("hex").slice(0, 32);
      const path = `apis/${group}/${VERSION}`;
      return [path, { serverRelativeURL: `/openapi/v3/${path}?hash=${hash}` }];
    }),
  ),
});

function documentText(group: string): string {
  const own = resources.filter((resource) => resource.group === group);
  return JSON.stringify({
    openapi: "3.0.0",
    info: { title: `cocoon-net: ${group}`, version: VERSION },
    paths: Object.assign({}, ...own.map(pathsOf)),
    components: {
      schemas: {
        [METADATA]: schemaOf(writtenMetadata),
        ...Object.fromEntries(own.map((resource) => [nameOf(resource), objectSchema(resource)])),
      },
    },
  });
}

const nameOf = ({ group, kind }: Resource): string =>
  `${group.split(".").toReversed().join(".")}.${VERSION}.${kind}`;

const kindOf = ({ group, kind }: Resource) => ({ group, version: VERSION, kind });

const objectSchema = (resource: Resource): object => ({
  type: "object",
  description: resource.description,
  properties: {
    apiVersion: { type: "string", description: `${resource.group}/${VERSION}` },
    kind: { type: "string", description: resource.kind },
    metadata: { allOf: [{ $ref: `#/components/schemas/${METADATA}` }], default: {} },
    spec: schemaOf(resource.spec),
    status: schemaOf(resource.status),
  },
  "x-kubernetes-group-version-kind": [kindOf(resource)],
});

function schemaOf(schema: z.ZodMiniType): unknown {
  const { $schema: _, ...json } = z.toJSONSchema(schema, { target: "openapi-3.0", io: "input" });
  return structural(json, "");
}

/** Kubernetes' structural form, which `kubectl explain` needs: every schema has one type, and none is a boolean. */
function structural(schema: unknown, name: string): object {
  if (!isRecord(schema)) return {};
  const { properties, items, additionalProperties: rest, anyOf, propertyNames: _, ...own } = schema;
  const type = own["type"] ?? (Array.isArray(anyOf) ? fieldOf(anyOf[0], "type") : undefined);
  const isMap = fieldOf(rest, "type") !== undefined;
  const fields = Object.entries(properties ?? {}).map(([field, one]) => [
    field,
    structural(one, field),
  ]);
  return {
    ...own,
    type: type ?? "object",
    ...(fields.length > 0 && { properties: Object.fromEntries(fields) }),
    ...(isMap && { additionalProperties: structural(rest, "") }),
    ...((type === undefined || (isRecord(rest) && !isMap)) && {
      "x-kubernetes-preserve-unknown-fields": true,
    }),
    ...(type === "array" && {
      items: structural(items, ""),
      "x-kubernetes-list-type": name === "finalizers" ? "set" : "atomic",
    }),
  };
}

const actions = {
  list: ["get", "list"],
  create: ["post", "post"],
  deletecollection: ["delete", "deletecollection"],
  get: ["get", "get"],
  update: ["put", "put"],
  patch: ["patch", "patch"],
  delete: ["delete", "delete"],
} as const;
const ofAll = ["list", "create", "deletecollection"] as const;
const ofOne = ["get", "update", "patch", "delete"] as const;

function pathsOf(resource: Resource): object {
  const { group, plural, namespaced } = resource;
  const root = `/apis/${group}/${VERSION}${namespaced ? "/namespaces/{namespace}" : ""}/${plural}`;
  return {
    [root]: operations(resource, ofAll),
    [`${root}/{name}`]: operations(resource, ofOne),
  };
}

const operations = (resource: Resource, verbs: readonly (keyof typeof actions)[]): object =>
  Object.fromEntries(
    verbs
      .filter((verb) => resource.verbs.includes(verb))
      .map((verb) => [actions[verb][0], operation(resource, verb)]),
  );

const operation = (resource: Resource, verb: keyof typeof actions): object => ({
  operationId: `${verb}${resource.kind}`,
  "x-kubernetes-action": actions[verb][1],
  "x-kubernetes-group-version-kind": kindOf(resource),
  parameters: parametersOf(verb),
  responses: {
    "200": {
      description: "OK",
      content: {
        "application/json": { schema: { $ref: `#/components/schemas/${nameOf(resource)}` } },
      },
    },
  },
});

function parametersOf(verb: keyof typeof actions): readonly object[] {
  const named = (names: readonly string[]) =>
    names.map((name) => ({ name, in: "query", schema: { type: "string" } }));
  if (verb === "get") return [];
  if (verb === "list") return named(["labelSelector", "fieldSelector", "limit", "continue"]);
  if (verb === "delete" || verb === "deletecollection") return named(["dryRun"]);
  return named(["dryRun", "fieldManager", "fieldValidation"]);
}
