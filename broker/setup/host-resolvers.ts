// The host's upstream resolvers, as far as a VM can reach them.

import { type Family, type Ip, ipFamily, parseIp } from "#core/address/address.ts";
import { orUndefined } from "#core/errors.ts";
import { readBoundedSync } from "#state/read-bounded.ts";

const RESOLV_CONF = "/etc/resolv.conf";
/** Behind a local stub, systemd-resolved and NetworkManager list the upstream servers here. */
const UPSTREAM_FILES = [
  "/run/systemd/resolve/resolv.conf",
  "/run/NetworkManager/no-stub-resolv.conf",
];
const MAX_BYTES = 64 * 1024;
/** Clients use three at most, and a reply has little room. */
const MAX_SERVERS = 8;
const LOCAL = /^(127\.|0\.0\.0\.0$|::|fe80:)/;

/** The family's servers in the first file that names one beyond loopback and the host's links. */
export function readHostResolvers(root = "", family: Family = 4): readonly Ip[] {
  for (const file of [RESOLV_CONF, ...UPSTREAM_FILES]) {
    const servers = [...textOf(root + file).matchAll(/^[ \t]*nameserver[ \t]+([^\s#;]+)/gm)]
      .flatMap(([, text = ""]) => parseIp(text) ?? [])
      .filter((ip) => ipFamily(ip) === family && !LOCAL.test(ip));
    if (servers.length > 0) return [...new Set(servers)].slice(0, MAX_SERVERS);
  }
  return [];
}

/** An unreadable file names no server. The caller warns if no file does. */
const textOf = (path: string): string => orUndefined(() => readBoundedSync(path, MAX_BYTES)) ?? "";
