// Stops the Go version's daemon for `teardown --force`. Left running, it would lease addresses that went back to the cloud.

import { readlinkSync } from "node:fs";
import { resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { BrokerError, unlessMissing } from "#core/errors.ts";
import { SECOND } from "#core/time.ts";
import { readBoundedSync } from "#state/read-bounded.ts";
import { livingGoDaemon, takePidFile } from "#broker/linux/go-daemon.ts";

const DEFAULT_FOLDER = "/var/lib/cocoon/net";
const STOP_LIMIT = 30 * SECOND;
/** Milliseconds. */
const POLL = 20;
const MAX_COMMAND_BYTES = 65_536;

/**
 * Returns its pid file, which keeps a restarted Go daemon from serving. A daemon of another state folder or network namespace
 * is left alone.
 */
export async function stopGoDaemon(
  stateFolder: string,
  tell: (line: string) => void,
): Promise<Disposable | undefined> {
  const deadline = performance.now() + STOP_LIMIT;
  let signalled: number | undefined;
  for (let pid = daemonOf(stateFolder); pid !== undefined; pid = daemonOf(stateFolder)) {
    if (performance.now() > deadline)
      throw new BrokerError("already-running", `the Go daemon (process ${pid}) does not stop`, {
        hint: "stop it with systemctl stop cocoon-net, then run teardown again",
      });
    if (pid !== signalled) {
      tell(`stopping the Go daemon (process ${pid})`);
      process.kill(pid, "SIGTERM");
      signalled = pid;
    }
    await delay(POLL);
  }
  return takePidFile(signalled === undefined ? stateFolder : DEFAULT_FOLDER, { warn: tell });
}

function daemonOf(stateFolder: string): number | undefined {
  const pid = livingGoDaemon();
  if (pid === undefined) return undefined;
  try {
    const words = readBoundedSync(`/proc/${pid}/cmdline`, MAX_COMMAND_BYTES) ?? "";
    const [, folder = DEFAULT_FOLDER] = /.*\0--state-dir[=\0]([^\0]+)/s.exec(words) ?? [];
    const isOurs =
      readlinkSync(`/proc/${pid}/ns/net`) === readlinkSync("/proc/self/ns/net") &&
      resolve(readlinkSync(`/proc/${pid}/cwd`), folder) === resolve(stateFolder);
    return isOurs ? pid : undefined;
  } catch (thrown) {
    // The process has just ended.
    return unlessMissing(thrown);
  }
}
