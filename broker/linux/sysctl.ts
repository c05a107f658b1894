// Kernel settings under /proc/sys.

import { readFileSync, writeFileSync } from "node:fs";
import { BrokerError, asError, hasCode } from "#core/errors.ts";
import type { NodeSysctls } from "#broker/node/machine.ts";

/**
 * Keys are paths below /proc/sys, for example `net/ipv4/ip_forward`. Reads and writes are synchronous on purpose: what
 * /proc/sys/net shows belongs to the thread that asks, and only this thread is surely in the broker's namespace.
 * A failure throws `permission-denied` or `system-failure`.
 */
export const sysctls: NodeSysctls = {
  read(key) {
    try {
      return readFileSync(`/proc/sys/${key}`, "utf8").trim();
    } catch (thrown) {
      if (hasCode(thrown, "ENOENT")) return undefined;
      throw failure("read", key, thrown);
    }
  },
  write(key, value) {
    try {
      writeFileSync(`/proc/sys/${key}`, `${value}\n`);
    } catch (thrown) {
      throw failure(`write ${value} to`, key, thrown);
    }
  },
};

function failure(what: string, key: string, cause: unknown): BrokerError {
  const denied = hasCode(cause, "EACCES", "EPERM", "EROFS");
  return new BrokerError(
    denied ? "permission-denied" : "system-failure",
    `cannot ${what} /proc/sys/${key}: ${asError(cause).message}`,
    { cause, hint: `set it on the host: sysctl -w ${key.replaceAll("/", ".")}` },
  );
}
