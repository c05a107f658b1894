// Kernel settings under /proc/sys.

import { closeSync, openSync, readFileSync, readSync, writeFileSync } from "node:fs";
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
      throw failure(`write ${value} to`, key, thrown, value);
    }
  },
};

/** More than the settings of a node with many NICs. */
const OPEN_LIMIT = 64;
/** The kernel fills at most one page. */
const VALUE_BYTES = 4_096;

/** For a caller that reads the same settings every second: their files stay open, so a reading is one system call. */
export function openSysctls(): NodeSysctls & Disposable {
  const files = new Map<string, number>();
  const value = Buffer.alloc(VALUE_BYTES);
  const close = (): void => {
    for (const fd of files.values()) closeSync(fd);
    files.clear();
  };
  function readOpen(key: string): string {
    let fd = files.get(key);
    if (fd === undefined) {
      if (files.size === OPEN_LIMIT) close();
      fd = openSync(`/proc/sys/${key}`, "r");
      files.set(key, fd);
    }
    return value.toString("utf8", 0, readSync(fd, value, 0, VALUE_BYTES, 0)).trim();
  }
  return {
    ...sysctls,
    read(key) {
      try {
        return readOpen(key);
      } catch (thrown) {
        const fd = files.get(key);
        if (fd === undefined && hasCode(thrown, "ENOENT")) return undefined;
        // The file of a deleted or renamed link fails, even if a new link has that name. A plain read has the answer or the error.
        if (fd !== undefined) closeSync(fd);
        files.delete(key);
        return sysctls.read(key);
      }
    },
    [Symbol.dispose]: close,
  };
}

function failure(what: string, key: string, cause: unknown, value?: number | string): BrokerError {
  // A link's name may hold a dot, and sysctl then needs the slashes.
  const name = key.includes(".") ? key : key.replaceAll("/", ".");
  const hint =
    value === undefined
      ? `read it on the host: sysctl ${name}`
      : `set it on the host: sysctl -w ${name}=${value}`;
  const denied = hasCode(cause, "EACCES", "EPERM", "EROFS");
  return new BrokerError(
    denied ? "permission-denied" : "system-failure",
    `cannot ${what} /proc/sys/${key}: ${asError(cause).message}`,
    { cause, hint },
  );
}
