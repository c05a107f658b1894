// cocoon-net delete and release: objects by name, or all of some manifests.

import type { Command } from "commander";
import type { Named, ObjectsClient } from "#api/objects-client.ts";
import { claims, kindNamed, kindOfManifest } from "#api/served-kinds.ts";
import type { ServedObject } from "#api/object-answers.ts";
import { BrokerError } from "#core/errors.ts";
import type { Context } from "#cli/context.ts";
import { showAnswer } from "#cli/output.ts";
import { DRY_RUN } from "#cli/plan-text.ts";
import type { ManifestOptions } from "./apply-manifests.ts";
import { connect } from "./connect.ts";
import { inDeletionOrder } from "./dependency-order.ts";
import { blockOf, listOf, refOf } from "./object-text.ts";
import { readManifests } from "./read-manifests.ts";
import { Refusals } from "./refusals.ts";

type DeleteOptions = Omit<ManifestOptions, "filename"> & Partial<ManifestOptions>;

export async function deleteObjects(
  context: Context,
  command: Command,
  word: string | undefined,
  names: readonly string[],
): Promise<void> {
  const { filename = [], namespace } = command.opts<DeleteOptions>();
  if (filename.length > 0 ? word !== undefined : names.length === 0)
    throw new BrokerError("invalid-request", "delete needs either object names or manifests", {
      hint: "name a kind and its objects, or manifests with -f, not both",
    });
  const manifests = filename.length > 0 ? await readManifests(filename) : [];
  const client = await connect(context, command);
  const kinds = await client.kinds();
  const named: readonly Named[] =
    word === undefined
      ? manifests.toReversed().map(({ place, object }) => ({
          kind: kindOfManifest(kinds, object, place),
          namespace: object.metadata.namespace || namespace,
          name: object.metadata.name,
        }))
      : names.map((name) => ({ kind: kindNamed(kinds, word), namespace, name }));
  await removeAll(context, command, client, named, "deleted");
}

export async function releaseClaims(
  context: Context,
  command: Command,
  names: readonly string[],
): Promise<void> {
  const { namespace } = command.opts<DeleteOptions>();
  const named = names.map((name) => ({ kind: claims, namespace, name }));
  await removeAll(context, command, await connect(context, command), named, "released");
}

/** One that cannot go does not keep the others. */
async function removeAll(
  context: Context,
  command: Command,
  client: ObjectsClient,
  all: readonly Named[],
  done: string,
): Promise<void> {
  const { dryRun } = command.opts<DeleteOptions>();
  const removed: ServedObject[] = [];
  const keptBy = new Map<ServedObject, readonly string[]>();
  const refusals = new Refusals();
  const attempt = <Result>({ kind, name }: Named, work: () => Promise<Result>) => {
    const ref = `${kind.singular}/${name}`;
    return refusals.trying(ref, () => context.terminal.progress(`deleting ${ref}`, work));
  };
  const found: { readonly named: Named; readonly object: ServedObject }[] = [];
  for (const named of all)
    await attempt(named, async () => found.push({ named, object: await client.find(named) }));
  for (const { named, object } of inDeletionOrder(found))
    await attempt(named, async () => {
      const { finalizers } = await client.remove(named, object.metadata.uid, { dryRun });
      keptBy.set(object, finalizers);
      removed.push(object);
    });
  if (removed.length > 0)
    await showAnswer(context, command, listOf(removed), () => {
      const lines = removed.map((object) => {
        const finalizers = keptBy.get(object) ?? [];
        if (finalizers.length > 0)
          return `${refOf(object)} marked for deletion; it keeps its addresses until these finalizers are removed: ${finalizers.join(", ")}\n`;
        const block = blockOf(object);
        return `${refOf(object)} ${done}${block === undefined ? "" : `: ${block}`}\n`;
      });
      return `${dryRun === true ? DRY_RUN : ""}${lines.join("")}`;
    });
  refusals.tell();
}
