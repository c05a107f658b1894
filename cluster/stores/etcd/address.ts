// Where an etcd is, as one line of text: etcd://host:2379,host2:2379/prefix?ca=…&cert=…&key=…&user=…&password-file=…

import { BrokerError } from "#core/errors.ts";

export interface EtcdAddress {
  /** `host:port` of each member that is named; any of them answers for all. */
  readonly members: readonly string[];
  /** Stands before every key. */
  readonly prefix: string;
  /** Paths of PEM files. Without any of them nothing is encrypted. */
  readonly tls?: { readonly ca?: string; readonly cert?: string; readonly key?: string };
  readonly login?: { readonly user: string } & (
    | { readonly passwordFile: string }
    | { readonly passwordVariable: string }
  );
}

const DEFAULT_PREFIX = "/cocoon-net";
const DEFAULT_PORT = "2379";
const PARAMETERS = ["ca", "cert", "key", "user", "password-file", "password-env"] as const;
type Given = Partial<Record<(typeof PARAMETERS)[number], string>>;

const WHOLE = /^etcd:\/\/(?<members>[^/?#]*)(?<path>[^?#]*)(?:\?(?<query>[^#]*))?$/;
const MEMBER = /^(?<host>[\w.-]+|\[[\da-f:.]+\])(?::(?<port>\d{1,5}))?$/i;
const PREFIX = /^(?:\/[\w.~-]+)+$/;

/** Throws `invalid-config`, with no word of the address: a password may stand where none belongs. */
export function parseEtcdAddress(text: string): EtcdAddress {
  const found = WHOLE.exec(text)?.groups;
  if (found === undefined) refuse("is not of the form etcd://host:2379,host2:2379/prefix");
  const { members = "", path = "", query = "" } = found;
  if (members.includes("@")) refuse("names a user before its hosts: write ?user=…&password-file=…");
  const prefix = path.replace(/\/$/, "") || DEFAULT_PREFIX;
  if (!PREFIX.test(prefix))
    refuse("has a prefix with characters other than letters, digits, . _ ~ - and /");
  const given = parametersOf(query);
  const { ca, cert, key } = given;
  if ((cert === undefined) !== (key === undefined)) refuse("needs both cert= and key=, or neither");
  const files = {
    ...(ca === undefined ? {} : { ca }),
    ...(cert === undefined || key === undefined ? {} : { cert, key }),
  };
  return {
    members: members.split(",").map(memberOf),
    prefix,
    ...(Object.keys(files).length === 0 ? {} : { tls: files }),
    ...loginOf(given),
  };
}

function loginOf(given: Given): Pick<EtcdAddress, "login"> {
  const { user, "password-file": passwordFile, "password-env": passwordVariable } = given;
  if (user !== undefined && passwordFile !== undefined && passwordVariable === undefined)
    return { login: { user, passwordFile } };
  if (user !== undefined && passwordVariable !== undefined && passwordFile === undefined)
    return { login: { user, passwordVariable } };
  if ((user ?? passwordFile ?? passwordVariable) === undefined) return {};
  refuse("needs user= together with either password-file= or password-env=");
}

function memberOf(text: string): string {
  const { host, port = DEFAULT_PORT } = MEMBER.exec(text)?.groups ?? {};
  if (host === undefined || Number(port) < 1 || Number(port) > 65_535)
    refuse("needs hosts of the form host:port, separated by commas");
  return `${host}:${port}`;
}

function parametersOf(query: string): Given {
  const given: Given = {};
  for (const [name, value] of new URLSearchParams(query)) {
    const known = PARAMETERS.find((one) => one === name);
    if (known === undefined) refuse(`has a parameter that is none of ${PARAMETERS.join(", ")}`);
    if (value === "" || known in given) refuse(`needs ${known}= once, with a value`);
    given[known] = value;
  }
  return given;
}

function refuse(why: string): never {
  throw new BrokerError("invalid-config", `the address of the central store ${why}`);
}
