// Task: keeps a hosts file of the trusted VM names, for a DNS server to serve.

import { listFirst } from "#core/first-few.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { vmHosts } from "#core/ledger/vm-hosts.ts";
import { MINUTE, type Millis } from "#core/time.ts";
import { problemOf } from "#core/problems/table.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { Health } from "#broker/telemetry/health.ts";
import { replacePublicFile } from "#state/public-file.ts";
import { readBounded } from "#state/read-bounded.ts";

const SETTLE: Millis = 200;
const MAX_BYTES = 32 * 1024 * 1024;
/** Names that one report lists. */
const SHOWN = 5;
const HEADER = "# The trusted names of this node's VMs. cocoon-net replaces this file.\n";
const [FILE, NAMES] = ["hosts-file", "vm-names"] as const;

export interface HostsFileOptions {
  readonly folder: string;
  readonly ledger: Ledger;
  readonly onCommit: (action: () => void) => void;
  readonly health: Pick<Health, "warn" | "clear">;
}

export function createHostsFile({ folder, ledger, onCommit, health }: HostsFileOptions): Keeper {
  const path = `${folder}/vms`;
  let hasNames = false;
  const keeper = createKeeper({
    name: "hosts file",
    period: MINUTE,
    settle: SETTLE,
    trouble: ({ message: why }) => health.warn(FILE, problemOf(FILE, { path, why })),
    recovered: () => health.clear(FILE),
    async look() {
      const { entries, colliding } = vmHosts(ledger);
      hasNames = entries.length + colliding.length > 0;
      const names = listFirst(
        colliding.map((name) => `"${name}"`),
        SHOWN,
      );
      health.warn(NAMES, colliding.length === 0 ? [] : problemOf(NAMES, { names }));
      const text = HEADER + entries.map(({ ip, name }) => `${ip} ${name}\n`).join("");
      const found = await readBounded(path, MAX_BYTES).catch(() => undefined);
      if (text !== found) await replacePublicFile(path, text);
    },
  });
  onCommit(() => {
    const mayHaveNames = !ledger.names.named().next().done || !ledger.vms.all().next().done;
    if (hasNames || mayHaveNames) keeper.touch();
  });
  return keeper;
}
