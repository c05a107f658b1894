// The leases of a Go version that had a state folder of its own: it keeps them in one place all the same.

import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Mirror } from "#core/ports.ts";
import { type MirrorOptions, openMirror } from "./mirror-file.ts";

export const GO_LEASE_FILE = "/var/lib/cocoon/net/leases.json";

export interface GoLeasesOptions extends Omit<MirrorOptions, "path"> {
  readonly path?: string;
  /** The process of a Go daemon that lives. */
  readonly livingDaemon: () => number | undefined;
}

/** Reads as if there were no file while somebody else goes by it. */
export function openGoLeases(options: GoLeasesOptions): Pick<Mirror, "read"> {
  const { path = GO_LEASE_FILE, livingDaemon, trouble } = options;
  const file = openMirror({ ...options, path });
  return {
    async read() {
      // Beside a ledger it is the copy that another node of this version keeps of its own leases.
      if (existsSync(join(dirname(path), "ledger"))) return undefined;
      const found = await file.read();
      const pid = found === undefined ? undefined : livingDaemon();
      if (pid === undefined) return found;
      trouble([`not imported, because a Go daemon (process ${pid}) uses it`]);
      return undefined;
    },
  };
}
