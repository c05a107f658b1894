// The systemd units, adapted to the paths of one installation.

import { dirname } from "node:path";
import type { Config } from "#config/load.ts";
import { BrokerError } from "#core/errors.ts";

export const UNIT_FOLDER = "/etc/systemd/system";
export const BROKER_UNIT = "cocoon-net";
export const SERVER_UNIT = "cocoon-net-serve";
/** Exists while systemd runs, sd_booted(3). */
export const SYSTEMD_RUNS = "/run/systemd/system";

/** The paths as the shipped units name them. */
const COMMAND = "/usr/local/bin/cocoon-net";
const STATE = "/var/lib/cocoon/net";
const CONFLISTS = "/etc/cni/net.d";

export interface UnitPaths extends Pick<
  Config,
  "stateDir" | "poolFile" | "leaseFile" | "cniConfDir"
> {
  readonly command: string;
  /** The folder that the command links into. */
  readonly program: string;
  /** The folder of the containers' conflist, which differs from `cniConfDir` on k3s. */
  readonly runtimeConfDir: string;
}

/** With default paths, the result equals `shipped`. */
export function adaptUnit(name: string, shipped: string, paths: UnitPaths): string {
  const { command, program, stateDir, poolFile, leaseFile, cniConfDir, runtimeConfDir } = paths;
  const written = new Set(
    name === BROKER_UNIT ? [stateDir, dirname(leaseFile), runtimeConfDir] : [stateDir],
  );
  written.delete(STATE);
  if (name === BROKER_UNIT) written.delete(cniConfDir);
  const writable = [...written].map((path) => `\nReadWritePaths=${word(`-${path}`)}`).join("");
  const uses = (folder: string): boolean =>
    [command, program, stateDir].some((path) => path.startsWith(folder));
  const inHome = uses("/home/") || uses("/root/");
  return shipped
    .replaceAll(`=${COMMAND} `, () => `=${word(command)} `)
    .replace(`=${STATE}/pool.json`, () => `=${escaped(poolFile)}`)
    .replace(` /etc/cni ${CONFLISTS}`, () => ` ${word(dirname(cniConfDir))} ${word(cniConfDir)}`)
    .replace(` -${CONFLISTS}`, () => ` ${word(`-${cniConfDir}`)}`)
    .replace("ProtectSystem=strict", (line) => line + writable)
    .replace("=-/root ", (text) => (uses("/root/") ? "=" : text))
    .replace("ProtectHome=yes", (line) => (inHome ? "ProtectHome=read-only" : line));
}

const word = (path: string): string => (path.includes(" ") ? `"${escaped(path)}"` : escaped(path));

function escaped(path: string): string {
  if (/[\p{Cc}"'\\$]/u.test(path))
    throw new BrokerError(
      "invalid-config",
      `a systemd unit cannot use the path ${JSON.stringify(path)}`,
      {
        hint: "choose a path without quotes, backslashes, dollar signs and control characters",
      },
    );
  return path.replaceAll("%", "%%");
}
