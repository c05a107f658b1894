// The grower as a task of a node's broker: idle unless the pool was made with --pool-size auto, or has further blocks from such a time.

import { availableIn } from "#core/decide/capacity.ts";
import { inWords } from "#core/errors.ts";
import { capabilitiesOf } from "#core/platforms.ts";
import { furtherPrefixes } from "#core/holdings/holdings.ts";
import { machineOf } from "#cluster/machine-record.ts";
import { fillingsOf } from "#state/interface-addresses.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import type { Admission } from "./admission.ts";
import type { BlockNode } from "./block-node.ts";
import type { GivenPool, Grower } from "./grower.ts";
import type { Joined } from "#broker/cluster/joined.ts";
import type { Supply } from "./supply.ts";

interface GrowingNode extends Omit<BlockNode, "signal"> {
  readonly admission: Pick<Admission, "onAll">;
  readonly warmAddresses: number;
  readonly onCommit: (action: () => void) => void;
}

const ABOUT = "growth";

/** Undefined where there is nothing to grow by: blocks are a cluster's. */
export async function nodeGrower(node: GrowingNode): Promise<Grower | undefined> {
  const { addresses, ledger, membership, health, telemetry } = node;
  const { pool } = addresses;
  const given = { pool, space: ledger.space };
  const closed = () => node.admission.onAll().why;
  const supply =
    capabilitiesOf(addresses.file.platform).growth === "interfaces"
      ? await interfaces(node, given, closed)
      : membership && (await blocks(node, given, () => membership.joined()));
  const isGrowing = () => provisioningOf(addresses.file)?.growing === true;
  if (supply === undefined) {
    if (isGrowing())
      health.warn(ABOUT, "the pool cannot grow without its cluster: start the daemon with --store");
    return undefined;
  }
  const { createGrower } = await import("./grower.ts");
  const { openCloudHands } = await import("#cluster/reclaim/cloud-hands.ts");
  const grower = createGrower({
    // Probes hold their addresses only for a moment.
    available: () => Number(availableIn(ledger, pool)) + ledger.countProbes(),
    isIdle() {
      if (machineOf(addresses.file).machine === undefined) return true;
      const provisioning = provisioningOf(addresses.file);
      const isGrown = furtherPrefixes(addresses.holdings).length > 0;
      return provisioning?.growing !== true && !isGrown && fillingsOf(provisioning).length === 0;
    },
    supply,
    openHands: openCloudHands,
    warm: () => (isGrowing() ? node.warmAddresses : 0),
    closed,
    now: () => performance.now(),
    tell: (event) => telemetry.record(event),
    trouble(error) {
      if (error === undefined) return health.clear(ABOUT);
      health.warn(ABOUT, `the pool can neither grow nor shrink: ${inWords(error)}`);
      telemetry.log.warn(`growth: ${error.message}`);
    },
  });
  node.onCommit(() => grower.touch());
  telemetry.subscribe(({ event, pool: name }) => {
    if (event === "pool.exhausted" && name === pool.name) grower.exhausted();
  });
  return grower;
}

type SupplyNow = () => Supply | undefined;

async function blocks(
  { owner, addresses }: GrowingNode,
  given: GivenPool,
  joined: () => Joined | undefined,
): Promise<SupplyNow> {
  const { blockSupply } = await import("./block-supply.ts");
  const certain = new Set<string>();
  let last: { readonly joined: Joined; readonly supply: Supply } | undefined;
  return () => {
    const now = joined();
    if (now === undefined) return undefined;
    if (last?.joined.member !== now.member) {
      const supply = blockSupply({
        node: addresses.file.nodeName,
        joined: now,
        given,
        owner,
        holdings: () => addresses.holdings,
        certain,
      });
      last = { joined: now, supply };
    }
    return last.supply;
  };
}

/** What a node has that is closed may be another's soon. */
async function interfaces(
  { owner, addresses }: GrowingNode,
  given: GivenPool,
  closed: () => string | undefined,
): Promise<SupplyNow> {
  const { interfaceSupply } = await import("./interface-supply.ts");
  const supply = interfaceSupply({
    served: () => addresses.file,
    given,
    owner,
  });
  return () => (closed() === undefined ? supply : undefined);
}
