// The text of --store for a Redis: one server, or the sentinels that know which server is the master.

import { BrokerError } from "#core/errors.ts";

export interface Server {
  readonly host: string;
  readonly port: number;
}

export interface RedisAddress {
  /** The server itself; with `master`, the sentinels. */
  readonly servers: readonly Server[];
  readonly master?: string;
  readonly database: number;
  /** Every key of the store begins with it; the braces keep them in one slot of a Redis cluster. */
  readonly tag: string;
  /** Copies besides the master's that must have a change before it is answered, and without which nothing is read. */
  readonly replicas: number;
  readonly tls: boolean;
  /** Paths, and the name of a variable: what they hold is read at each connection. */
  readonly files: { readonly [name in FileOption]?: string };
  readonly user?: string;
  readonly passwordVariable?: string;
}

const fileOptions = ["ca", "cert", "key", "password-file"] as const;
type FileOption = (typeof fileOptions)[number];
const options: readonly string[] = [
  ...fileOptions,
  "user",
  "password-env",
  "prefix",
  "replicas",
] as const;

const FORM =
  /^(?<scheme>rediss?)(?<sentinel>\+sentinel)?:\/\/(?<hosts>[^/?#]+)(?<path>\/[^?#]*)?(\?(?<query>[^#]*))?$/;
const PORT = 6379;
const SENTINEL_PORT = 26379;
const MAX_PORT = 65_535;

/**
 * `redis://host:6379/0`, `rediss://` for TLS, `redis+sentinel://host,host/master/0`. No error repeats the text: somebody may have
 * written a password into it.
 */
export function parseRedisAddress(text: string): RedisAddress {
  const parts = FORM.exec(text)?.groups;
  if (parts === undefined)
    refuse("is none of redis://HOST, rediss://HOST, redis+sentinel://HOSTS/MASTER");
  const { hosts = "", path = "", query = "" } = parts;
  if (hosts.includes("@"))
    refuse("holds a user or a password; write ?user=NAME&password-file=PATH");
  const sentinel = parts["sentinel"] !== undefined;
  const servers = hosts.split(",").map((host) => serverOf(host, sentinel ? SENTINEL_PORT : PORT));
  if (!sentinel && servers.length > 1)
    refuse("names several servers; those with sentinels are redis+sentinel://");
  const segments = path.split("/").filter((segment) => segment !== "");
  const master = sentinel ? segments.shift() : undefined;
  if (sentinel && master === undefined) refuse("lacks the master's name behind the sentinels");
  const [database = "0", ...rest] = segments;
  if (!/^\d{1,4}$/.test(database) || rest.length > 0)
    refuse("may end with the number of a database only");
  const tlsOption = ["ca", "cert", "key"].find((name) => new URLSearchParams(query).has(name));
  if (tlsOption !== undefined && parts["scheme"] !== "rediss")
    refuse(
      `has ${tlsOption}=, but its scheme means no TLS: write rediss${sentinel ? "+sentinel" : ""}://`,
    );
  return {
    servers,
    ...(master === undefined ? {} : { master: decodeURIComponent(master) }),
    database: Number(database),
    tls: parts["scheme"] === "rediss",
    ...queryOf(query, sentinel),
  };
}

function queryOf(query: string, sentinel: boolean) {
  const given = new URLSearchParams(query);
  const unknown = [...given.keys()].find((name) => !options.includes(name));
  if (unknown !== undefined) refuse(`has the option ${unknown}; there are ${options.join(", ")}`);
  const prefix = given.get("prefix") ?? "cocoon-net";
  if (!/^[\w.:/-]{1,64}$/.test(prefix))
    refuse("has a prefix that is not 1 to 64 letters, digits or ._:/-");
  const replicas = given.get("replicas") ?? "1";
  if (!/^[1-9]$/.test(replicas)) refuse("has replicas that are not 1 to 9");
  if (!sentinel && given.has("replicas")) refuse("has replicas, which need sentinels");
  const user = given.get("user");
  const variable = given.get("password-env");
  return {
    tag: `{${prefix}}`,
    replicas: sentinel ? Number(replicas) : 0,
    files: Object.fromEntries(
      fileOptions.flatMap((name) => {
        const path = given.get(name);
        return path === null ? [] : [[name, path]];
      }),
    ),
    ...(user === null ? {} : { user }),
    ...(variable === null ? {} : { passwordVariable: variable }),
  };
}

function serverOf(text: string, usual: number): Server {
  const [, six, name, port = `${usual}`] =
    /^(?:\[([\da-f:.]+)\]|([\w.-]+))(?::(\d+))?$/i.exec(text) ?? [];
  const host = six ?? name;
  if (host === undefined || Number(port) > MAX_PORT || Number(port) === 0)
    refuse("has a server that is not HOST or HOST:PORT");
  return { host, port: Number(port) };
}

function refuse(why: string): never {
  throw new BrokerError("invalid-config", `the store's address ${why}`, {
    hint: "correct --store (docs/reference/config.md)",
  });
}
