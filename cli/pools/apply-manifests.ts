// cocoon-net apply: makes objects as manifests have them, and says what became of each.

import type { Command } from "commander";
import type { ServedObject } from "#api/object-answers.ts";
import type { Named, ObjectsClient } from "#api/objects-client.ts";
import { kindOfManifest } from "#api/served-kinds.ts";
import { toBrokerError } from "#core/errors.ts";
import type { Context } from "#cli/context.ts";
import { showAnswer } from "#cli/output.ts";
import { DRY_RUN } from "#cli/plan-text.ts";
import { connect } from "./connect.ts";
import { inCreationOrder } from "./dependency-order.ts";
import { blockOf, changedFields, listOf, pendingText, refOf } from "./object-text.ts";
import { readManifests } from "./read-manifests.ts";
import { Refusals } from "./refusals.ts";

export interface ManifestOptions {
  readonly filename: readonly string[];
  readonly namespace: string;
  readonly dryRun?: true;
}

interface Applied {
  readonly before: ServedObject | undefined;
  readonly after: ServedObject;
}

/** One that is refused does not keep the others back. */
export async function applyManifests(context: Context, command: Command): Promise<void> {
  const { filename, namespace, dryRun } = command.opts<ManifestOptions>();
  const manifests = await readManifests(filename);
  const client = await connect(context, command);
  const kinds = await client.kinds();
  const applied: Applied[] = [];
  const refusals = new Refusals();
  for (const { place, object } of inCreationOrder(manifests)) {
    const named: () => Named = () => ({
      kind: kindOfManifest(kinds, object, place),
      namespace: object.metadata.namespace || namespace,
      name: object.metadata.name,
    });
    const ref = `${object.kind.toLowerCase()}/${object.metadata.name}`;
    const one = await refusals.trying(ref, () =>
      context.terminal.progress(`applying ${place}`, () =>
        applyOne(client, named(), object, dryRun),
      ),
    );
    if (one !== undefined) applied.push(one);
  }
  const objects = listOf(applied.map(({ after }) => after));
  if (applied.length > 0)
    await showAnswer(context, command, objects, () => {
      const lines = applied.map(inWords).join("");
      return dryRun === true ? `${DRY_RUN}${lines}` : lines;
    });
  refusals.tell();
}

async function applyOne(
  client: ObjectsClient,
  named: Named,
  object: object,
  dryRun: true | undefined,
): Promise<Applied> {
  const before = await client.find(named).catch((thrown: unknown) => {
    if (toBrokerError(thrown).code === "unknown-object") return undefined;
    throw thrown;
  });
  return { before, after: await client.apply(named, object, { dryRun }) };
}

function inWords({ before, after }: Applied): string {
  const changes = before === undefined ? [] : changedFields(before, after);
  const outcome = before === undefined ? "created" : changes.length > 0 ? "changed" : "unchanged";
  const block = blockOf(after) ?? pendingText(after);
  return [
    `${refOf(after)} ${outcome}${block === undefined ? "" : `: ${block}`}\n`,
    ...changes.map(({ field, from, to }) => `   ${field}: ${from} → ${to}\n`),
  ].join("");
}
