// One request for objects, with all that is known of it before anything is done.

import type { IncomingMessage, ServerResponse } from "node:http";
import type { MayCreate } from "#serve/access/access-review.ts";
import type { Item, Objects } from "#serve/objects.ts";
import type { Form } from "./accept.ts";
import type { AllTexts, ObjectTexts } from "./object-text.ts";
import { type Presenter, createPresenter } from "./presenter.ts";
import type { Place } from "./route.ts";
import type { Scope } from "./scope.ts";
import { isForeign } from "./shared-view.ts";
import { badRequest } from "./status.ts";
import type { Included } from "./table.ts";

/** What all calls share. */
export interface Server {
  readonly objects: Objects;
  readonly texts: AllTexts;
  readonly mayCreate: MayCreate;
  /** Milliseconds since 1970. */
  readonly now: () => number;
  /** Aborted when the server closes: watches end then. */
  readonly signal: AbortSignal;
}

export interface Call extends Server, Place {
  readonly scope: Scope;
  readonly query: URLSearchParams;
  readonly form: Form;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

export function presenterOf(
  { texts, scope, resource, form, query, now }: Call,
  { cache = true } = {},
): Presenter {
  const { project } = scope.caller;
  const of = (item: Item): ObjectTexts => (isForeign(project, item) ? texts.forOthers : texts);
  return createPresenter(
    {
      shown: (_, item) => of(item).shown(resource, item),
      text: (_, item) =>
        cache ? of(item).text(resource, item) : JSON.stringify(of(item).shown(resource, item)),
    },
    resource,
    { form, now, included: includedOf(query.get("includeObject")) },
  );
}

function includedOf(text: string | null): Included {
  if (text === null || text === "") return "Metadata";
  if (text === "None" || text === "Metadata" || text === "Object") return text;
  throw badRequest("includeObject must be None, Metadata or Object");
}

/** As Go reads truth, in which most clients are written. */
export function isTrue(query: URLSearchParams, name: string): boolean {
  const text = query.get(name) ?? "";
  if (["true", "1", "t", "T", "True", "TRUE"].includes(text)) return true;
  if (["", "false", "0", "f", "F", "False", "FALSE"].includes(text)) return false;
  throw badRequest(`${name} is neither true nor false`);
}

/** Undefined: not given, or empty. */
export function numberOf(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name) ?? "";
  if (text === "") return undefined;
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw badRequest(`${name} is not a number`);
}

export function versionOf(text: string | null | undefined): bigint | undefined {
  if (text === null || text === undefined || text === "") return undefined;
  if (/^\d{1,30}$/.test(text)) return BigInt(text);
  throw badRequest("the resource version is not a number");
}
