// What `pool add`, `pool remove` and growth need of their node.

import type { ClusterStatus } from "#api/contract.ts";
import { type Prefix, containsIp } from "#core/address/prefix.ts";
import type { Ip } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";
import { takenIn } from "#core/holdings/use.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { machineOf } from "#cluster/machine-record.ts";
import { openCloudHands } from "#cluster/reclaim/cloud-hands.ts";
import type { Joined } from "#broker/cluster/joined.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import type { BlockWork } from "./attach.ts";
import type { AddressOwner } from "./owner.ts";
import type { ServedAddresses } from "./served-addresses.ts";

export interface BlockNode {
  readonly addresses: Pick<ServedAddresses, "file" | "holdings" | "pool">;
  readonly owner: AddressOwner;
  readonly ledger: Ledger;
  /** Undefined without a store. */
  readonly membership: { joined(): Joined | undefined; view(): ClusterStatus } | undefined;
  readonly health: Health;
  readonly telemetry: Telemetry;
  /** Aborts when the broker stops. */
  readonly signal: AbortSignal;
}

/** Undefined without a store. Throws while the node is no member, or allocates nothing. */
export function joinedNow({ membership }: BlockNode): Joined | undefined {
  if (membership === undefined) return undefined;
  const joined = membership.joined();
  const { reason = "it is still registering", closed } = membership.view();
  if (joined !== undefined && closed === undefined) return joined;
  throw new BrokerError(
    "store-unavailable",
    `the node cannot change its blocks in the cluster: ${closed ?? reason}`,
    { hint: "see cocoon-net status and cocoon-net store check, then try again" },
  );
}

/** For one operator's change. Throws as {@link joinedNow}. */
export function beginWork(node: BlockNode): BlockWork & Disposable {
  const joined = joinedNow(node);
  const hands = openCloudHands();
  const { nodeName } = node.addresses.file;
  return {
    owner: node.owner,
    store: joined && { central: joined.central, member: { ...joined.member, node: nodeName } },
    hands,
    isUnused: (block) => isUnused(node, block),
    signal: AbortSignal.any([node.signal, joined?.ended ?? node.signal]),
    [Symbol.dispose]: () => hands[Symbol.dispose](),
  };
}

export const leasedIn = ({ ledger }: BlockNode, block: Prefix): Ip[] =>
  Iterator.from(ledger.leases())
    .filter(({ ip, state }) => state === "leased" && containsIp(block, ip))
    .map(({ ip }) => ip)
    .toArray();

export const movedFrom = ({ addresses }: BlockNode, block: Prefix): Ip[] =>
  addresses.holdings.away.filter((ip) => containsIp(block, ip));

export const reservedIn = ({ ledger }: BlockNode, block: Prefix): Ip | undefined =>
  [...ledger.reservations.all()].find(({ ip }) => containsIp(block, ip))?.ip;

/** Where another node can get the block next, its addresses must also have cooled down. */
export function isUnused(node: BlockNode, block: Prefix): boolean {
  if (takenIn(node.ledger.space, block) === 0) return true;
  if (node.membership !== undefined || machineOf(node.addresses.file).machine !== undefined)
    return false;
  return reservedIn(node, block) === undefined && leasedIn(node, block).length === 0;
}
