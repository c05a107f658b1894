// The grower as a task of a node's broker: idle unless the pool was made with --pool-size auto, or has further blocks from such a time.

import type { Pool } from "#core/address/range.ts";
import { inWords } from "#core/errors.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { Change } from "#core/ledger/record.ts";
import { capabilitiesOf } from "#core/platforms.ts";
import { furtherPrefixes } from "#core/holdings/holdings.ts";
import { machineOf } from "#cluster/machine-record.ts";
import { openCloudHands } from "#cluster/reclaim/cloud-hands.ts";
import type { Config } from "#config/load.ts";
import { fillingsOf } from "#state/interface-addresses.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import type { AddressOwner } from "#broker/addresses/owner.ts";
import { blockSupply } from "./block-supply.ts";
import { type GivenPool, type Grower, createGrower } from "./grower.ts";
import { interfaceSupply } from "./interface-supply.ts";
import type { ClusterPart } from "./join-cluster.ts";
import type { Joined } from "./joined.ts";
import type { Supply } from "./supply.ts";

export interface GrowingNode {
  readonly config: Pick<Config, "warmAddresses">;
  /** pool.json as the broker goes by it now. */
  readonly served: { readonly recorded: PoolFile };
  readonly pool: Pool;
  readonly owner: AddressOwner;
  readonly services: {
    readonly ledger: Pick<Ledger, "space" | "withheld" | "countProbes">;
    onCommit(action: (changes: readonly Change[]) => void): void;
  };
  readonly health: Health;
  readonly telemetry: Telemetry;
}

const ABOUT = "growth";

/** Undefined where there is nothing to grow by: blocks are a cluster's. */
export function nodeGrower(
  node: GrowingNode,
  membership: Pick<ClusterPart, "joined" | "view"> | undefined,
): Grower | undefined {
  const { config, served, pool, services, health, telemetry } = node;
  const given = { pool, space: services.ledger.space };
  const closed = () =>
    services.ledger.withheld.length > 0
      ? "a block overlaps another node's"
      : membership?.view().closed;
  const supply =
    capabilitiesOf(served.recorded.platform).growth === "interfaces"
      ? interfaces(node, given, closed)
      : membership && blocks(node, given, membership.joined);
  const isGrowing = () => provisioningOf(served.recorded)?.growing === true;
  if (supply === undefined) {
    if (isGrowing())
      health.warn(ABOUT, "the pool cannot grow without its cluster: start the daemon with --store");
    return undefined;
  }
  const grower = createGrower({
    probes: () => services.ledger.countProbes(),
    given,
    isIdle() {
      if (machineOf(served.recorded).machine === undefined) return true;
      const provisioning = provisioningOf(served.recorded);
      const isGrown = furtherPrefixes(holdingsOf(served.recorded)).length > 0;
      return provisioning?.growing !== true && !isGrown && fillingsOf(provisioning).length === 0;
    },
    supply,
    openHands: openCloudHands,
    warm: () => (isGrowing() ? config.warmAddresses : 0),
    closed,
    now: () => performance.now(),
    tell: (event) => telemetry.record(event),
    trouble(error) {
      if (error === undefined) return health.clear(ABOUT);
      health.warn(ABOUT, `the pool can neither grow nor shrink: ${inWords(error)}`);
      telemetry.log.warn(`growth: ${error.message}`);
    },
  });
  services.onCommit(() => grower.touch());
  telemetry.subscribe(({ event, pool: name }) => {
    if (event === "pool.exhausted" && name === pool.name) grower.exhausted();
  });
  return grower;
}

type SupplyNow = () => Supply | undefined;

function blocks(
  { owner, served }: GrowingNode,
  given: GivenPool,
  joined: ClusterPart["joined"],
): SupplyNow {
  const certain = new Set<string>();
  let last: { readonly joined: Joined; readonly supply: Supply } | undefined;
  return () => {
    const now = joined();
    if (now === undefined) return undefined;
    if (last?.joined.member !== now.member) {
      const supply = blockSupply({
        node: served.recorded.nodeName,
        joined: now,
        given,
        record: owner,
        holdings: () => holdingsOf(served.recorded),
        certain,
      });
      last = { joined: now, supply };
    }
    return last.supply;
  };
}

/** What a node has that is closed may be another's soon. */
function interfaces(
  { owner, served }: GrowingNode,
  given: GivenPool,
  closed: () => string | undefined,
): SupplyNow {
  const supply = interfaceSupply({
    served: () => served.recorded,
    given,
    owner,
  });
  return () => (closed() === undefined ? supply : undefined);
}
