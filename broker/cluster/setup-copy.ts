// Keeps the node's settings, guards and reservations in the store, for the machine that may replace it.

import { ipToNumber } from "#core/address/address.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { type Change, metaKey } from "#core/ledger/record.ts";
import { runs } from "#core/space/pool.ts";
import { MINUTE, SECOND } from "#core/time.ts";
import { problemOf } from "#core/problems/table.ts";
import { RETRIES } from "#core/problems/row.ts";
import type { Health } from "#broker/telemetry/health.ts";
import { SetupParts } from "#cluster/takeover/setup-parts.ts";
import { setupChanges, withPolicyGuard } from "#cluster/takeover/stored-setup.ts";
import type { Config } from "#config/load.ts";
import { RECORD_PARTS, readNodeSetup } from "#config/node-parts.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import type { StoreLink } from "./store-link.ts";

const ABOUT = "setup-copy";

export interface SetupSource {
  readonly served: {
    readonly config: Config;
    readonly recorded: PoolFile;
    onChange(action: () => void): void;
  };
  readonly services: {
    readonly ledger: Ledger;
    onCommit(action: (changes: readonly Change[]) => void): void;
  };
  readonly health: Health;
}

const isCopied = (change: Change): boolean =>
  change.op === "put"
    ? RECORD_PARTS[change.record.kind] === "copied"
    : change.key.startsWith("cursor reserved:");

const marksPolicies = (change: Change): boolean =>
  change.op === "put"
    ? change.record.kind === "meta" && change.record.meta.name === "policies"
    : change.key === metaKey("policies");

export function copySetup({ served, services, health }: SetupSource, storeLink: StoreLink): void {
  const parts = new SetupParts();
  const publisher = storeLink.publish({
    name: "setup copy",
    period: MINUTE,
    settle: SECOND / 10,
    // The control loop reports a store that is away.
    trouble({ code, message, hint }) {
      if (code === "store-unavailable" || code === "outcome-unknown" || code === "stale-call")
        return;
      health.warn(ABOUT, problemOf(ABOUT, { why: message, hint: hint || RETRIES }));
    },
    recovered: () => health.clear(ABOUT),
    async keys({ central, member }) {
      const { config, recorded } = served;
      const { ips } = holdingsOf(recorded).first;
      const setup = await readNodeSetup(config, recorded);
      const usesPolicies = services.ledger.meta("policies") !== undefined;
      const settings = {
        epoch: member.epoch,
        ...setup,
        choices: usesPolicies ? withPolicyGuard(setup.choices) : setup.choices,
        subnetSize: recorded.ips?.length,
        subnetRuns:
          ips &&
          runs(ips.map(ipToNumber)).map(([from, to]): [number, number] => [
            Number(from),
            Number(to),
          ]),
        blocks: recorded.blocks.map((block) => ({ ...block })),
      };
      const records = [...services.ledger.reservations.all(), ...services.ledger.vms.all()];
      const texts = parts.update(settings, records, performance.now());
      return setupChanges(central.keys, recorded.nodeName, texts);
    },
  });
  served.onChange(() => publisher.touch());
  services.onCommit((changes) => {
    if (changes.some(isCopied) || changes.some(marksPolicies)) publisher.touch();
  });
}
