// What provisioning recorded of secondary NICs, made into this boot's names, and the task that keeps their rules.

import { type Mac, parseMac } from "#core/address/address.ts";
import { type Prefix, parsePrefix } from "#core/address/prefix.ts";
import type { Millis } from "#core/time.ts";
import { type UplinkChange, type UplinkPort, describeUplinkChange } from "#broker/node/uplinks.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import type { PoolFile } from "#state/pool-file.ts";
import type { Config } from "#config/load.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import type { Keeper } from "#broker/keeper.ts";
import type { ReportTrouble } from "#broker/problems.ts";
import { blocksOf } from "./node-pool.ts";
import type { Served } from "./served.ts";
import { createUplinkKeeper } from "./uplink-keeper.ts";

/** What the machine says of its NICs. */
export interface Nics {
  byMac(): Promise<ReadonlyMap<Mac, string>>;
  indexOf(nic: string): number | undefined;
}

/** The pool file with the names that the secondary NICs have now; a NIC that is not here keeps its recorded name. */
export async function withNicNames(file: PoolFile, byMac: Nics["byMac"]): Promise<PoolFile> {
  const { attachments } = provisioningOf(file) ?? { attachments: [] };
  if (attachments.length === 0) return file;
  const names = await byMac();
  const secondaryNICs = attachments.map(({ mac, nic }) => {
    const parsed = parseMac(mac);
    return (parsed === undefined ? undefined : names.get(parsed)) ?? nic;
  });
  return { ...file, secondaryNICs };
}

/** Ranges of the VPC that provisioning recorded: traffic to them keeps its source. */
export const vpcCidrsOf = (file: PoolFile): readonly Prefix[] =>
  (provisioningOf(file)?.vpcCIDRs ?? []).flatMap((text) => parsePrefix(text) ?? []);

export interface UplinksInput {
  /** pool.json as it is served, to be read at each use. */
  readonly served: Pick<Served, "recorded">;
  readonly config: Pick<Config, "bridge">;
  readonly port: UplinkPort;
  readonly nics: Nics;
  readonly now: () => Millis;
  readonly health: Health;
  readonly telemetry: Telemetry;
  readonly trouble: ReportTrouble;
}

/** `undefined` on a node without a cloud: there is nothing of the kind to keep. */
export function createUplinks(input: UplinksInput): Keeper | undefined {
  const { served, config, nics, health, telemetry } = input;
  telemetry.metrics.secondaryNics(async () => {
    const { recorded } = served;
    const { secondaryNICs } = await withNicNames(recorded, () => nics.byMac()).catch(
      () => recorded,
    );
    const present = secondaryNICs.filter((nic) => nics.indexOf(nic) !== undefined);
    return { expected: secondaryNICs.length, present: present.length };
  });
  if (served.recorded.platform === "local") return undefined;
  return createUplinkKeeper({
    network: () => ({
      bridge: config.bridge,
      subnets: blocksOf(served.recorded).map(({ subnet }) => subnet),
      vpcCidrs: vpcCidrsOf(served.recorded),
    }),
    attachments: () => provisioningOf(served.recorded)?.attachments ?? [],
    port: input.port,
    nicsByMac: () => nics.byMac(),
    indexOf: (nic) => nics.indexOf(nic),
    now: input.now,
    onChange: (changes) => report(changes, telemetry),
    contested(change, current) {
      const item = describeUplinkChange(change);
      const message =
        change.change === "delete-agent-route"
          ? "the guest agent keeps putting back its local route for this node's addresses; switch that off: docs/gke.md"
          : `another program keeps undoing ${item}`;
      health.warn("uplinks", () => (current().length > 0 ? message : undefined));
      telemetry.log.warn({ item }, message);
    },
    trouble: input.trouble,
  });
}

function report(changes: readonly UplinkChange[], { metrics, log }: Telemetry): void {
  for (const { change } of changes) metrics.nodeRepair(change);
  log.info(
    { changed: changes.map(describeUplinkChange) },
    `uplinks: ${changes.length} items changed`,
  );
}
