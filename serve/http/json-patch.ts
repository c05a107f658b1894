// JSON patch (RFC 6902) by hand: each step reaches own fields only, and what is copied has a limit.

import { isDeepStrictEqual } from "node:util";
import * as z from "zod/mini";
import { isRecord } from "./field-path.ts";
import { StatusError, badRequest } from "./status.ts";

const MAX_OPERATIONS = 1_000;
/** Characters of all that is put in: each `copy` could double the object. */
const MAX_COPIED = 256 * 1024;

const path = z.string();
const value = z.unknown();
const operation = z.discriminatedUnion("op", [
  z.object({ op: z.literal("add"), path, value }),
  z.object({ op: z.literal("replace"), path, value }),
  z.object({ op: z.literal("test"), path, value }),
  z.object({ op: z.literal("remove"), path }),
  z.object({ op: z.literal("move"), path, from: path }),
  z.object({ op: z.literal("copy"), path, from: path }),
]);
const operations = z.array(operation).check(z.maxLength(MAX_OPERATIONS));
type Operation = z.infer<typeof operation>;

export function jsonPatch(target: unknown, patch: unknown): unknown {
  const parsed = z.safeParse(operations, patch);
  if (!parsed.success)
    throw badRequest(`the patch is not a list of at most ${MAX_OPERATIONS} JSON patch operations`);
  // The whole document is a field like any other, so that it can be replaced.
  const root = { "": structuredClone(target) };
  let copied = 0;
  const copy = (source: unknown): unknown => {
    const text = JSON.stringify(source) ?? "null";
    copied += text.length;
    if (copied > MAX_COPIED)
      throw refused(`the patch copies too much: the limit is ${MAX_COPIED} characters`);
    return JSON.parse(text) as unknown;
  };
  for (const step of parsed.data) apply(root, step, copy);
  return root[""];
}

function apply(root: object, step: Operation, copy: (source: unknown) => unknown): void {
  const place = placeOf(root, step.path);
  switch (step.op) {
    case "add":
      return put(place, copy(step.value));
    case "remove":
      return void take(place);
    case "replace":
      take(place);
      return put(place, copy(step.value));
    case "test":
      if (isDeepStrictEqual(valueAt(place), step.value)) return;
      throw refused(`testing value ${place.path} failed`);
    case "copy":
      return put(place, copy(valueAt(placeOf(root, step.from))));
    case "move": {
      if (`${step.path}/`.startsWith(`${step.from}/`) && step.path !== step.from)
        throw refused(`${place.path} lies within what is moved`);
      const moved = take(placeOf(root, step.from));
      // A list is shorter by now.
      return put(placeOf(root, step.path), moved);
    }
    default:
      return step satisfies never;
  }
}

type Place = { readonly path: string } & (
  | { readonly list: unknown[]; readonly index: number }
  | { readonly record: Record<string, unknown>; readonly name: string }
);

/** Where the pointer leads: its last step need not exist. */
function placeOf(root: object, text: string): Place {
  const named = JSON.stringify(text.slice(0, 200));
  if (text !== "" && !text.startsWith("/")) throw badRequest(`${named} is not a JSON pointer`);
  const steps = text.split("/").map((step) => step.replaceAll("~1", "/").replaceAll("~0", "~"));
  let place = stepInto(root, "", named);
  for (const step of steps.slice(1)) place = stepInto(valueAt(place), step, named);
  return place;
}

function stepInto(parent: unknown, name: string, named: string): Place {
  if (Array.isArray(parent)) {
    const index =
      name === "-" ? parent.length : /^(0|[1-9]\d{0,6})$/.test(name) ? Number(name) : -1;
    if (index < 0 || index > parent.length) throw missing(named);
    return { path: named, list: parent as unknown[], index };
  }
  if (!isRecord(parent) || name === "__proto__") throw missing(named);
  return { path: named, record: parent, name };
}

function valueAt(place: Place): unknown {
  const there =
    "list" in place ? place.index < place.list.length : Object.hasOwn(place.record, place.name);
  if (!there) throw missing(place.path);
  return "list" in place ? place.list[place.index] : place.record[place.name];
}

function put(place: Place, added: unknown): void {
  if ("list" in place) place.list.splice(place.index, 0, added);
  else place.record[place.name] = added;
}

function take(place: Place): unknown {
  const taken = valueAt(place);
  if ("list" in place) place.list.splice(place.index, 1);
  else delete place.record[place.name];
  return taken;
}

const refused = (message: string): StatusError => new StatusError(422, "Invalid", message);
const missing = (path: string): StatusError =>
  refused(`the patch names ${path}, which is not there`);
