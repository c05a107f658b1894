// Which objects a list or a watch is about.

import type { Item } from "#serve/objects.ts";
import type { Call } from "./call.ts";
import { fieldOf, textOf } from "./field-path.ts";
import { shows } from "./resources.ts";
import { parseFieldSelector, parseLabelSelector } from "./selectors.ts";
import { isForeign, sharedView } from "./shared-view.ts";

export function filterOf(call: Call): (item: Item) => boolean {
  const { resource, scope, namespace, name, query } = call;
  const fitsLabels = parseLabelSelector(query.get("labelSelector") ?? undefined);
  const fitsFields = parseFieldSelector(query.get("fieldSelector") ?? undefined, [
    "metadata.name",
    "metadata.namespace",
    ...resource.fields,
  ]);
  return (item) =>
    (namespace === "" || item.namespace === namespace) &&
    (name === undefined || item.name === name) &&
    shows(resource, item) &&
    scope.sees(item) &&
    fitsLabels((key) => labelOf(item.object.metadata.labels, key)) &&
    fitsFields((path) =>
      textAt(isForeign(scope.caller.project, item) ? sharedView(item) : item, path),
    );
}

const labelOf = (labels: Readonly<Record<string, string>> = {}, key: string): string | undefined =>
  Object.hasOwn(labels, key) ? labels[key] : undefined;

function textAt(item: Item, path: string): string | undefined {
  if (path === "metadata.name") return item.name;
  if (path === "metadata.namespace") return item.namespace;
  const value = fieldOf(item.object, path);
  return value === undefined ? undefined : textOf(value);
}
