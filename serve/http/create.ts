// POST: a new object; what it was given is in the answer.

import { createHash, randomUUID } from "node:crypto";
import type { Item } from "#serve/objects.ts";
import { isObjectName } from "#core/ipam/kinds/metadata.ts";
import { readBody } from "./body.ts";
import type { Call } from "./call.ts";
import { readManifest, validationOf } from "./manifest.ts";
import { isProxyPool } from "./resources.ts";
import { refuseStrangers } from "./scope.ts";
import { ownersAfterUpdate } from "./server-side-apply.ts";
import { StatusError, badRequest, forbidden } from "./status.ts";
import {
  type Draft,
  isDryRun,
  projectIn,
  refusalOf,
  sendItem,
  wantedOf,
  writerOf,
} from "./write.ts";

/** Names that are tried when the server is to end one, and somebody has it already. */
const MAX_NAMES = 8;
const SUFFIX = 5;
/** Without vowels, and what looks alike: as Kubernetes ends names. */
const LETTERS = "bcdfghjklmnpqrstvwxz2456789";
const MAX_REQUEST_ID = 128;

export async function create(call: Call): Promise<void> {
  refuseStrangers(call.scope, call.resource);
  const body = await readBody(call.request, {
    "application/json": "json",
    "application/yaml": "yaml",
  });
  if (body === undefined) throw badRequest("the body is empty");
  const warnings = new Set<string>();
  const manifest = readManifest(call.resource, body, {
    validation: validationOf(call.query.get("fieldValidation")),
    warn: (text) => warnings.add(text),
  });
  const owners = ownersAfterUpdate([], writerOf(call), undefined, manifest);
  sendItem(call, 201, await createFrom(call, { manifest, owners }), warnings);
}

export async function createFrom(call: Call, draft: Draft): Promise<Item> {
  const { name, generateName } = draft.manifest.metadata;
  if (name !== undefined) return createAs(call, name, draft);
  if (generateName === undefined || generateName === "")
    throw new StatusError(
      422,
      "Invalid",
      "metadata.name: Required value: name or generateName is required",
      {
        causes: [
          { reason: "FieldValueRequired", message: "name is required", field: "metadata.name" },
        ],
      },
    );
  // A request that is repeated ends names as it did before, and so gets the same answer.
  const seed = requestIdOf(call) ?? randomUUID();
  for (let attempt = 1; ; attempt++) {
    try {
      return await createAs(call, generateName + suffixOf(`${seed} ${attempt}`), draft);
    } catch (thrown) {
      if (!isTaken(thrown) || attempt === MAX_NAMES) throw thrown;
    }
  }
}

export const isTaken = (thrown: unknown): boolean =>
  thrown instanceof StatusError && thrown.reason === "AlreadyExists";

const suffixOf = (seed: string): string =>
  [...createHash("sha256").update(seed).digest().subarray(0, SUFFIX)]
    .map((byte) => LETTERS[byte % LETTERS.length])
    .join("");

async function createAs(call: Call, name: string, draft: Draft): Promise<Item> {
  const { scope, resource, query } = call;
  const project = scope.project ?? projectIn(draft.manifest.spec) ?? "";
  if (isProxyPool(resource) && project !== "")
    throw forbidden(
      "only the platform can own a ProxyIPPool; create an IPPool with cidrs or addresses",
    );
  const answer = await call.objects.submit({
    verb: "create",
    actor: scope.actor,
    identity: { kind: resource.source, project, namespace: namespaceOf(call, draft), name },
    wanted: wantedOf(call, project, draft),
    dryRun: isDryRun(query),
    requestId: requestIdOf(call),
  });
  if ("refused" in answer) throw refusalOf(call, name, answer);
  return answer.item;
}

function namespaceOf({ resource, namespace }: Call, { manifest }: Draft): string {
  const said = manifest.metadata.namespace ?? namespace;
  if (said !== namespace)
    throw badRequest(
      "the namespace of the provided object does not match the namespace sent on the request",
    );
  if (resource.namespaced && !isObjectName(namespace))
    throw badRequest(`${resource.plural} need a valid namespace in the URL`);
  return namespace;
}

function requestIdOf({ request }: Call): string | undefined {
  const id = request.headers["x-request-id"];
  if (id === undefined || id === "") return undefined;
  if (typeof id === "string" && id.length <= MAX_REQUEST_ID) return id;
  throw badRequest(`X-Request-Id has more than ${MAX_REQUEST_ID} characters`);
}
