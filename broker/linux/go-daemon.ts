// The daemon of the Go version of cocoon-net, known by its pid file: of it and this broker one alone serves a node.

import { chmodSync, readlinkSync, rmSync, writeFileSync } from "node:fs";
import { BrokerError, asError } from "#core/errors.ts";
import { readBoundedSync } from "#state/read-bounded.ts";

/** Where it keeps its state by default, and leases.json in any case. */
const GO_STATE_FOLDER = "/var/lib/cocoon/net";
const PID_FILE = "/run/cocoon-net.pid";
/** As it makes the file. */
const MODE = 0o644;
const MAX_BYTES = 64;

/** Its process while that lives: then no other Go daemon would start either. */
export function livingGoDaemon(pidFile = PID_FILE): number | undefined {
  const pid = readPid(pidFile);
  if (pid === undefined) return undefined;
  // The file outlives a crash, and its number may be another program's by now; this version's processes are called otherwise.
  const program = readBoundedSync(`/proc/${pid}/comm`, MAX_BYTES);
  return program?.startsWith("cocoon-net") === true ? pid : undefined;
}

/**
 * With the Go version's state folder: throws `already-running` while its daemon serves this node. One in another network
 * namespace is another node's.
 */
export function refuseBesideGoDaemon(stateFolder: string): void {
  const pid = stateFolder === GO_STATE_FOLDER ? livingGoDaemon() : undefined;
  if (pid === undefined || networkOf(pid) !== networkOf("self")) return;
  throw new BrokerError(
    "already-running",
    `the Go version of cocoon-net (process ${pid}) serves this node: it holds ${PID_FILE}`,
    { hint: "stop it first; docs/from-go.md says how to change from one to the other" },
  );
}

/**
 * With the Go version's state folder: keeps its daemons from starting until this is disposed of. What is in the way is told,
 * and hinders nothing more.
 */
export function takePidFile(
  stateFolder: string,
  log: { warn(message: string): void },
): Disposable | undefined {
  if (stateFolder !== GO_STATE_FOLDER) return undefined;
  try {
    // Another node's: its daemon goes on.
    if (livingGoDaemon() === undefined) {
      writeFileSync(PID_FILE, String(process.pid), { mode: MODE });
      // Whatever the process's umask is.
      chmodSync(PID_FILE, MODE);
    }
  } catch (thrown) {
    log.warn(`a Go daemon may start beside this broker: ${asError(thrown).message}`);
  }
  return {
    [Symbol.dispose]() {
      if (readPid(PID_FILE) === process.pid) rmSync(PID_FILE, { force: true });
    },
  };
}

const networkOf = (process: number | "self"): string => readlinkSync(`/proc/${process}/ns/net`);

function readPid(pidFile: string): number | undefined {
  const text = readBoundedSync(pidFile, MAX_BYTES)?.trim() ?? "";
  return /^[1-9]\d*$/.test(text) ? Number(text) : undefined;
}
