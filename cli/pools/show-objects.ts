// cocoon-net get, pools, claims and allocations: the server's own table of some objects, or the objects themselves.

import type { Command } from "commander";
import type { ObjectsClient, Selection } from "#api/objects-client.ts";
import { type ServedKind, kindNamed } from "#api/served-kinds.ts";
import type { Context } from "#cli/context.ts";
import { isForPrograms, isWide, showAnswer } from "#cli/output.ts";
import { formatTable } from "#cli/text-table.ts";
import { connect } from "./connect.ts";
import { followObjects } from "./follow-objects.ts";
import { forPrograms, listOf } from "./object-text.ts";
import { tableText } from "./served-table.ts";

interface SelectOptions {
  /** Without one, those of all. */
  readonly namespace?: string;
  readonly allNamespaces?: true;
  readonly selector?: string;
  readonly watch?: true;
}

/** `what` is a kind, or a word for it. */
export async function showObjects(
  context: Context,
  command: Command,
  what: ServedKind | string,
  name?: string,
): Promise<void> {
  const options = command.opts<SelectOptions>();
  const client = await connect(context, command);
  const kind = typeof what === "string" ? kindNamed(await client.kinds(), what) : what;
  const selection: Selection = {
    kind,
    name,
    namespace: options.allNamespaces === true ? undefined : options.namespace,
    labels: options.selector,
  };
  if (options.watch === true) return followObjects(context, command, client, selection);
  const reading = `reading ${kind.plural}`;
  if (isForPrograms(command)) {
    const data = await context.terminal.progress(reading, () => readObjects(client, selection));
    return showAnswer(context, command, data, () => "");
  }
  const table = await context.terminal.progress(reading, () => client.table(selection));
  const { header, rows } = tableText(table, selection, isWide(command));
  context.terminal.out(formatTable(header, rows));
}

async function readObjects(client: ObjectsClient, selection: Selection): Promise<object> {
  const { kind, namespace = "", name } = selection;
  return name === undefined
    ? listOf(await client.list(selection))
    : forPrograms(await client.find({ kind, namespace, name }));
}
