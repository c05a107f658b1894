// The one table of what the API answers to: method, path, the name of the handler, and the keys of body or query.

interface Route {
  readonly method: string;
  readonly path: string;
  readonly name: string;
  readonly body?: readonly string[];
  readonly query?: readonly string[];
  /** Unknown keys are refused. Older routes only warn, because earlier releases accepted them. */
  readonly isStrict?: true;
  /** No body counts as `{}`. */
  readonly isBodyOptional?: true;
}

export const routes = [
  { method: "POST", path: "/v1/cni", name: "cni" },
  { method: "POST", path: "/v1/cni/confirm", name: "cniConfirm" },
  { method: "GET", path: "/v1/status", name: "status" },
  { method: "GET", path: "/v1/settings", name: "settings" },
  { method: "GET", path: "/v1/leases", name: "leases" },
  { method: "GET", path: "/v1/leases/{ip}", name: "address", query: ["look"] },
  { method: "DELETE", path: "/v1/leases/{ip}", name: "forgetLease", query: ["sequence", "force"] },
  { method: "PUT", path: "/v1/leases/{ip}/vm", name: "labelGuest", body: ["vmID"] },
  { method: "GET", path: "/v1/reservations", name: "reservations" },
  {
    method: "POST",
    path: "/v1/reservations",
    name: "reserve",
    body: ["ip", "mac", "vm", "floating", "cluster"],
  },
  { method: "DELETE", path: "/v1/reservations/{ip}", name: "unreserve" },
  { method: "GET", path: "/v1/vms", name: "vms" },
  {
    method: "POST",
    path: "/v1/vms",
    name: "importHosts",
    body: ["hosts", "dryRun", "skipRefused"],
    isStrict: true,
  },
  {
    method: "PUT",
    path: "/v1/vms/{name}",
    name: "setVm",
    body: ["macs", "sources", "policy", "rename"],
    isStrict: true,
  },
  { method: "DELETE", path: "/v1/vms/{name}", name: "removeVm" },
  { method: "DELETE", path: "/v1/vms/{name}/leases", name: "releaseVm" },
  {
    method: "PUT",
    path: "/v1/vms/{name}/ports/{port}",
    name: "attachVm",
    body: ["mac", "ip", "incoming", "policy"],
    isStrict: true,
    isBodyOptional: true,
  },
  { method: "DELETE", path: "/v1/vms/{name}/ports/{port}", name: "detachVmPort" },
  { method: "DELETE", path: "/v1/vms/{name}/ports", name: "detachVm" },
  { method: "GET", path: "/v1/events", name: "events", query: ["replay"] },
  {
    method: "GET",
    path: "/v1/history",
    name: "history",
    query: ["subject", "at", "since", "limit", "only"],
  },
  {
    method: "POST",
    path: "/v1/pool/blocks",
    name: "addBlock",
    body: ["subnet", "attached", "dryRun"],
  },
  {
    method: "POST",
    path: "/v1/pool/blocks/remove",
    name: "removeBlock",
    body: ["subnet", "dryRun"],
    isStrict: true,
  },
  { method: "POST", path: "/v1/fsck", name: "fsck", body: ["repair"] },
  { method: "GET", path: "/healthz", name: "health" },
  { method: "GET", path: "/readyz", name: "ready" },
  { method: "GET", path: "/metrics", name: "metrics" },
] as const;

export type RouteName = (typeof routes)[number]["name"];

export type RouteMatch =
  | {
      readonly kind: "found";
      readonly name: RouteName;
      /** What stands in the place of `{ip}` or `{name}`; empty for a path without one. */
      readonly argument: string;
      readonly port?: string;
      readonly query: URLSearchParams;
    }
  | { readonly kind: "wrong-method"; readonly allowed: readonly string[] }
  | { readonly kind: "unknown" };

/** Longest request target that is looked at. */
export const MAX_TARGET_LENGTH = 4_096;

/** Finds the route of a request target such as `/v1/leases/10.0.0.5?sequence=7`. Total: any text has an answer. */
export function findRoute(method: string, target: string): RouteMatch {
  if (target.length > MAX_TARGET_LENGTH) return { kind: "unknown" };
  const mark = target.indexOf("?");
  const path = mark < 0 ? target : target.slice(0, mark);
  const allowed: string[] = [];
  for (const route of routes) {
    const found = argumentsOf(route.path, path);
    if (found === undefined) continue;
    const [argument = "", port] = found;
    if (route.method === method)
      return {
        kind: "found",
        name: route.name,
        argument,
        ...(port === undefined ? {} : { port }),
        query: new URLSearchParams(mark < 0 ? "" : target.slice(mark + 1)),
      };
    allowed.push(route.method);
  }
  return allowed.length > 0 ? { kind: "wrong-method", allowed } : { kind: "unknown" };
}

/** What stands in the places of the pattern's variables; undefined when the path is another. */
function argumentsOf(pattern: string, path: string): readonly string[] | undefined {
  if (!pattern.includes("{")) return pattern === path ? [] : undefined;
  const [wanted, given] = [pattern.split("/"), path.split("/")];
  const isVariable = (place: number): boolean => wanted[place]?.startsWith("{") === true;
  const matches = (part: string, place: number): boolean =>
    isVariable(place) ? part !== "" : part === wanted[place];
  if (wanted.length !== given.length || !given.every(matches)) return undefined;
  return given.filter((_, place) => isVariable(place)).map(decoded);
}

function decoded(argument: string): string {
  try {
    return decodeURIComponent(argument);
  } catch {
    // A stray percent sign: the handler's parser will refuse the text as it stands.
    return argument;
  }
}

/** The keys that a route reads from its JSON body or from its query. */
export function keysOf(name: RouteName): Omit<Route, "method" | "path" | "name"> {
  const route: Route | undefined = routes.find((one) => one.name === name);
  return route ?? {};
}
