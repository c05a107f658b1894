// Pools, claims and all other objects of a server, by Kubernetes' verbs.

import {
  type ServedObject,
  type Table,
  checkAnswer,
  objectList,
  servedObject,
  table,
  understood,
} from "./object-answers.ts";
import { DISCOVERY, type ServedKind, kindsOf } from "./served-kinds.ts";
import { type Question, type ServerPlace, createServerLink } from "./server-link.ts";
import { type WatchEvent, type Watching, watchObjects } from "./watch-objects.ts";

/** Objects that the server is asked for at once. */
const PAGE = 1_000;
export const AS_TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io,application/json";

/** Some objects of one kind; without a namespace those of all. */
export interface Selection {
  readonly kind: ServedKind;
  readonly namespace?: string | undefined;
  /** This one alone. */
  readonly name?: string | undefined;
  readonly labels?: string | undefined;
  readonly fields?: string | undefined;
}

export interface Named {
  readonly kind: ServedKind;
  /** Ignored where the kind has none. */
  readonly namespace: string;
  readonly name: string;
}

export interface Options {
  /** The server decides all, and changes nothing. */
  readonly dryRun?: boolean | undefined;
}

export interface ObjectsClient {
  kinds(): Promise<readonly ServedKind[]>;
  /** All pages of it in one. */
  list(selection: Selection): Promise<readonly ServedObject[]>;
  table(selection: Selection): Promise<Table>;
  find(named: Named): Promise<ServedObject>;
  create(named: Omit<Named, "name">, object: object): Promise<ServedObject>;
  /** Makes the object, or changes it to what is written here; what others wrote of it stays. */
  apply(named: Named, object: object, options: Options): Promise<ServedObject>;
  /** Only if it still is the object with this uid. */
  remove(
    named: Named,
    uid: string | undefined,
    options: Options,
  ): Promise<{ readonly finalizers: readonly string[] }>;
  /** What changes behind a list's version; ends with the signal, or when the server knows no more what changed since. */
  watch(selection: Selection, watching: Watching): AsyncGenerator<WatchEvent>;
  check(): Promise<readonly Finding[]>;
}

type Finding = ReturnType<typeof understoodCheck>[number];
const understoodCheck = (answer: unknown) => understood(checkAnswer, answer).findings;

const JSON_TYPE = "application/json";

/** `project` narrows everything to one project. */
export function createObjectsClient(place: ServerPlace, project?: string): ObjectsClient {
  const link = createServerLink(place);
  const send = (question: Question) =>
    link.ask({ ...question, path: below(project, question.path) });
  const pageOf = (selection: Selection, accept: string, after: string | undefined) =>
    send({
      method: "GET",
      path: pathOf(
        selection,
        selection.name === undefined ? { limit: `${PAGE}`, continue: after } : {},
      ),
      accept,
    });
  const change = async (question: Question) => understood(servedObject, await send(question));
  return {
    kinds: async () => kindsOf(await send({ method: "GET", path: "/apis", accept: DISCOVERY })),
    async list(selection) {
      const items: ServedObject[] = [];
      let after: string | undefined;
      do {
        const page = understood(objectList, await pageOf(selection, JSON_TYPE, after));
        items.push(...page.items);
        after = page.metadata.continue || undefined;
      } while (after !== undefined);
      return items;
    },
    async table(selection) {
      const first = understood(table, await pageOf(selection, AS_TABLE, undefined));
      const rows = [...(first.rows ?? [])];
      for (let after = first.metadata?.continue; after;) {
        const next = understood(table, await pageOf(selection, AS_TABLE, after));
        rows.push(...(next.rows ?? []));
        after = next.metadata?.continue;
      }
      return { ...first, rows };
    },
    find: (named) => change({ method: "GET", path: pathOf(named) }),
    create: (where, object) =>
      change({
        method: "POST",
        path: pathOf(where),
        body: { type: JSON_TYPE, text: JSON.stringify(object) },
      }),
    apply: (named, object, { dryRun }) =>
      change({
        method: "PATCH",
        path: pathOf(named, {
          fieldManager: "cocoon-net",
          force: "true",
          fieldValidation: "Strict",
          dryRun: dryRun === true ? "All" : undefined,
        }),
        // JSON is YAML too.
        body: { type: "application/apply-patch+yaml", text: JSON.stringify(object) },
      }),
    async remove(named, uid, { dryRun }) {
      const answer = await send({
        method: "DELETE",
        path: pathOf(named, { dryRun: dryRun === true ? "All" : undefined }),
        body: {
          type: JSON_TYPE,
          text: JSON.stringify({
            apiVersion: "v1",
            kind: "DeleteOptions",
            preconditions: { uid },
          }),
        },
        doneBefore: 404,
      });
      // The answer is a Status, unless finalizers keep the object.
      return { finalizers: servedObject.safeParse(answer).data?.metadata.finalizers ?? [] };
    },
    watch: (selection, watching) =>
      watchObjects(link, (parameters) => below(project, pathOf(selection, parameters)), watching),
    check: async () => understoodCheck(await send({ method: "GET", path: "/check" })),
  };
}

const below = (project: string | undefined, path: string): string =>
  project === undefined ? path : `/projects/${encodeURIComponent(project)}${path}`;

/** Parameters without a value are left out. */
function pathOf(
  { kind, namespace, name, labels, fields }: Selection,
  parameters: Readonly<Record<string, string | undefined>> = {},
): string {
  const parts = ["/apis", kind.group, kind.version];
  if (kind.isNamespaced && namespace !== undefined) parts.push("namespaces", escape(namespace));
  parts.push(kind.plural);
  if (name !== undefined) parts.push(escape(name));
  const all = { labelSelector: labels, fieldSelector: fields, ...parameters };
  const given = Object.entries(all).flatMap(([key, value]) =>
    value ? [`${key}=${encodeURIComponent(value)}`] : [],
  );
  return `${parts.join("/")}${given.length === 0 ? "" : `?${given.join("&")}`}`;
}

const escape = (text: string): string => encodeURIComponent(text);
