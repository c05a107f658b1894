// What the server of pools and claims answers: Kubernetes' forms, as far as our commands read them.

import * as z from "zod/mini";
import { BrokerError } from "#core/errors.ts";

const metadata = z.looseObject({
  name: z.string(),
  namespace: z.optional(z.string()),
  uid: z.optional(z.string()),
  resourceVersion: z.optional(z.string()),
  finalizers: z.optional(z.array(z.string())),
  labels: z.optional(z.record(z.string(), z.string())),
});
/** Any object; whoever needs a field of its spec or status reads it with a schema of his own. */
export const servedObject = z.looseObject({
  apiVersion: z.string(),
  kind: z.string(),
  metadata,
});
export type ServedObject = z.infer<typeof servedObject>;

const listMetadata = z.object({
  resourceVersion: z.optional(z.string()),
  continue: z.optional(z.string()),
});
export const objectList = z.object({ metadata: listMetadata, items: z.array(servedObject) });

export const table = z.object({
  kind: z.literal("Table"),
  metadata: z.optional(listMetadata),
  columnDefinitions: z._default(
    z.nullable(z.array(z.object({ name: z.string(), priority: z._default(z.int(), 0) }))),
    null,
  ),
  rows: z._default(
    z.nullable(z.array(z.object({ cells: z.array(z.unknown()), object: z.object({ metadata }) }))),
    null,
  ),
});
export type Table = z.infer<typeof table>;

export const watchEvent = z.object({
  type: z.enum(["ADDED", "MODIFIED", "DELETED", "BOOKMARK", "ERROR"]),
  object: z.unknown(),
});

/** API group discovery in its aggregated form (apidiscovery.k8s.io/v2). */
export const discovery = z.object({
  kind: z.literal("APIGroupDiscoveryList"),
  items: z.array(
    z.object({
      metadata: z.object({ name: z.string() }),
      versions: z.array(
        z.object({
          version: z.string(),
          resources: z.array(
            z.object({
              resource: z.string(),
              responseKind: z.object({ kind: z.string() }),
              scope: z.enum(["Cluster", "Namespaced"]),
              singularResource: z._default(z.string(), ""),
              shortNames: z._default(z.array(z.string()), []),
            }),
          ),
        }),
      ),
    }),
  ),
});

export const checkAnswer = z.object({
  findings: z.array(
    z.object({
      check: z.string(),
      state: z.enum(["ok", "warning", "problem"]),
      detail: z.string(),
      remedy: z.string(),
    }),
  ),
});

export function understood<Schema extends z.ZodMiniType>(
  schema: Schema,
  answer: unknown,
): z.infer<Schema> {
  const parsed = z.safeParse(schema, answer);
  if (parsed.success) return parsed.data;
  const { path = [], message = "" } = parsed.error.issues[0] ?? {};
  throw new BrokerError(
    "unsupported-version",
    `the server's answer is invalid: ${path.join(".")} ${message}`,
    {
      hint: "compare the versions of command and server, and check that --server names a cocoon-net server",
    },
  );
}
