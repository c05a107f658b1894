// cocoon-net describe: one object with all that is known of it, for people; of a pool also who has addresses of it.

import type { Command } from "commander";
import * as z from "zod/mini";
import { type ServedObject, understood } from "#api/object-answers.ts";
import type { ObjectsClient } from "#api/objects-client.ts";
import { allocations, kindNamed, pools } from "#api/served-kinds.ts";
import type { Context } from "#cli/context.ts";
import { formatPairs, formatTable } from "#cli/text-table.ts";
import { relative } from "#cli/time-text.ts";
import { connect } from "./connect.ts";
import { leaves } from "./object-text.ts";
import { tableText } from "./served-table.ts";

const described = z.object({
  metadata: z.looseObject({
    name: z.string(),
    creationTimestamp: z.optional(z.string()),
    labels: z.optional(z.record(z.string(), z.string())),
  }),
  spec: z.optional(z.looseObject({})),
  status: z.optional(z.looseObject({ conditions: z.optional(z.array(z.unknown())) })),
});
const condition = z.object({
  type: z.string(),
  status: z.string(),
  reason: z.string(),
  message: z.string(),
  lastTransitionTime: z.string(),
});

export async function describeObject(
  context: Context,
  command: Command,
  word: string,
  name: string,
): Promise<void> {
  const { namespace } = command.opts<{ namespace: string }>();
  const client = await connect(context, command);
  const kind = kindNamed(await client.kinds(), word);
  const text = await context.terminal.progress(`reading ${word} ${name}`, async () => {
    const object = await client.find({ kind, namespace, name });
    const more = kind.kind === pools.kind ? await usersOf(client, name) : "";
    return `${inWords(object, context.now())}${more}`;
  });
  context.terminal.out(text);
}

function inWords(object: ServedObject, now: number): string {
  const { metadata, spec = {}, status = {} } = understood(described, object);
  const { conditions = [], ...rest } = status;
  const made = Date.parse(metadata.creationTimestamp ?? "");
  return formatPairs([
    ["name", metadata.name],
    ["kind", `${object.kind} of ${object.apiVersion}`],
    ...(object.metadata.namespace === undefined
      ? []
      : [["namespace", object.metadata.namespace] as const]),
    ...(Number.isNaN(made) ? [] : [["made", relative(made, now)] as const]),
    ...leaves("labels", metadata.labels),
    ...leaves("finalizers", metadata["finalizers"]),
    ...leaves("deleted", metadata["deletionTimestamp"]),
    ...leaves("spec", spec),
    ...leaves("status", rest),
    ...conditions.map((one) => {
      const { type, status: is, reason, message, lastTransitionTime } = understood(condition, one);
      const since = relative(Date.parse(lastTransitionTime), now);
      return [
        type,
        `${is === "True" ? "yes" : "no"}, since ${since}: ${reason}: ${message}`,
      ] as const;
    }),
  ]);
}

/** Child pools and allocations, as their own lists show them. */
async function usersOf(client: ObjectsClient, pool: string): Promise<string> {
  const selections = [
    { kind: pools, fields: `spec.parentPoolRef.name=${pool}` },
    { kind: allocations, fields: `spec.poolRef.name=${pool}` },
  ];
  const texts = selections.map(async (selection) => {
    const { header, rows } = tableText(await client.table(selection), selection, false);
    return rows.length === 0 ? "" : `\n${formatTable(header, rows)}`;
  });
  return (await Promise.all(texts)).join("");
}
