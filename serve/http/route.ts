// What an address means: Kubernetes' paths, below /projects/NAME too.

import { asksDryRun } from "#core/dry-run.ts";
import { type Resource, VERSION, resources } from "./resources.ts";
import { StatusError, badRequest, notFound } from "./status.ts";

/** Objects of one resource, or one of them. */
export interface Place {
  readonly resource: Resource;
  /** Empty: of every namespace, or of none. */
  readonly namespace: string;
  /** Undefined: all of them. */
  readonly name: string | undefined;
  readonly subresource: "status" | undefined;
}

export type Route =
  | { readonly page: "objects"; readonly place: Place }
  | { readonly page: "check" }
  | { readonly page: "version" | "core" | "core-resources" | "groups" | "openapi" | "openapi-v2" }
  | { readonly page: "group" | "resources" | "schema"; readonly group: string };

export interface Target {
  /** What the address narrows the caller to. */
  readonly project: string | undefined;
  readonly route: Route;
  readonly query: URLSearchParams;
}

const MAX_TARGET = 16_384;

/** Each request is read to count it, and again to answer it; and many ask for the same. */
let last: { readonly url: string; readonly target: Target } | undefined;

export function readTarget(url: string): Target {
  if (last?.url !== url) last = { url, target: parseTarget(url) };
  return last.target;
}

function parseTarget(url: string): Target {
  if (url.length > MAX_TARGET)
    throw new StatusError(
      414,
      "BadRequest",
      `the URL exceeds the limit of ${MAX_TARGET} characters`,
    );
  const [path = "", ...query] = url.split("?");
  const steps = path
    .split("/")
    .filter((step) => step !== "")
    .map(decoded);
  const isNarrowed = steps[0] === "projects" && steps.length > 1;
  return {
    project: isNarrowed ? steps[1] : undefined,
    route: routeOf(isNarrowed ? steps.slice(2) : steps),
    query: queryOf(query.join("?")),
  };
}

/** Another spelling of `dryRun`, or the key alone, is refused: ignoring it would make the change. */
function queryOf(text: string): URLSearchParams {
  const others = text.split("&").filter((part) => !part.startsWith("dryRun="));
  if (asksDryRun(new URLSearchParams(others.join("&"))))
    throw badRequest("nothing was changed: write a dry run as ?dryRun=All");
  return new URLSearchParams(text);
}

function decoded(step: string): string {
  try {
    return decodeURIComponent(step);
  } catch {
    throw badRequest("the URL has invalid percent-encoding");
  }
}

function routeOf(steps: readonly string[]): Route {
  const [first, group, version, ...rest] = steps;
  const has = resources.some((resource) => resource.group === group);
  if (steps.length === 1) {
    if (first === "version" || first === "check") return { page: first };
    if (first === "api") return { page: "core" };
    if (first === "apis") return { page: "groups" };
  }
  if (first === "api" && group === "v1" && version === undefined) return { page: "core-resources" };
  if (first === "openapi" && group === "v2") return { page: "openapi-v2" };
  if (first === "openapi" && group === "v3") return openApi(steps.slice(2));
  if (first !== "apis" || group === undefined || !has) throw notFound({});
  if (version === undefined) return { page: "group", group };
  if (version !== VERSION) throw notFound({});
  return rest.length === 0 ? { page: "resources", group } : objectsIn(group, rest);
}

function openApi([apis, group, version, ...rest]: readonly string[]): Route {
  if (apis === undefined) return { page: "openapi" };
  const isKnown = resources.some((resource) => resource.group === group);
  if (apis === "apis" && group !== undefined && isKnown && version === VERSION && rest.length === 0)
    return { page: "schema", group };
  throw notFound({});
}

function objectsIn(group: string, steps: readonly string[]): Route {
  const isNamespaced = steps[0] === "namespaces" && steps.length > 2;
  const [plural, name, subresource, ...rest] = isNamespaced ? steps.slice(2) : steps;
  const resource = resources.find((one) => one.group === group && one.plural === plural);
  const fits =
    resource !== undefined &&
    rest.length === 0 &&
    (subresource === undefined || subresource === "status") &&
    // One object of a namespaced kind is found through its namespace only; all of them are found without, too.
    (isNamespaced ? resource.namespaced : !resource.namespaced || name === undefined);
  if (!fits) throw notFound({});
  return {
    page: "objects",
    place: { resource, namespace: isNamespaced ? (steps[1] ?? "") : "", name, subresource },
  };
}
