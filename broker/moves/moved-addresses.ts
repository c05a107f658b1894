// Addresses that live elsewhere than their subnet, compared when the node becomes a member: its pool.json may be an old copy, or the
// store one that was put back. Where they differ, the cloud knows. Without a cloud, the node whose VM runs is right, and
// any other asks the node that the store names (repair-store.ts).

import { randomUUID } from "node:crypto";
import type { Ip, Mac } from "#core/address/address.ts";
import { isSame } from "#core/cluster/move.ts";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import { type Settlement, settleDifference } from "#core/moves/difference.ts";
import { capabilitiesOf, isCloud } from "#core/platforms.ts";
import {
  type Holdings,
  furtherPrefixes,
  hasAddress,
  hostedAddresses,
  isHome,
  isInService,
} from "#core/holdings/holdings.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { restoreBlocks } from "#cluster/growth/further-blocks.ts";
import type { Move } from "#cluster/moves/move-record.ts";
import { type SeenAddress, seeAddress } from "#cluster/moves/move-view.ts";
import { moveBetween } from "#cluster/moves/new-move.ts";
import { singlesIn } from "#cluster/moves/singles.ts";
import { readBlock, valueIn } from "#cluster/records.ts";
import type { Member } from "#cluster/registration.ts";
import { settle } from "#cluster/settle.ts";
import type { Revision } from "#cluster/store.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { holdingsOf } from "#state/pool-holdings.ts";

export interface Compared {
  /** What the node lists, and others own. */
  readonly lost: ReadonlySet<Ip>;
  /** What it does not list, and nobody else owns. */
  readonly missing: ReadonlySet<Ip>;
}

/** Which of these the cloud brings to this machine. Throws `cloud-…` errors. */
export type OwnInCloud = (ips: readonly Ip[]) => Promise<ReadonlySet<Ip>>;

type NamedMember = Member & { readonly node: string };

/** What a node without a cloud needs to settle a difference with another node. */
export interface Repairing {
  /** Addresses whose repair is under way. */
  readonly contested: ReadonlySet<Ip>;
  readonly macOf: (ip: Ip) => Mac | undefined;
}

/** An address that the pool has, and that the store does not record for this node. */
interface Difference {
  readonly ip: Ip;
  /** Of its single key. */
  readonly is: Revision | "absent";
  /** It lies outside the node's blocks, and so needs that key. */
  readonly isHosted: boolean;
}

/** Puts right in the store what it cannot know. */
export async function compareAddresses(
  central: CentralStore,
  member: NamedMember,
  file: PoolFile,
  ownInCloud: OwnInCloud,
  { contested, macOf }: Repairing = { contested: new Set(), macOf: () => undefined },
): Promise<Compared> {
  const holdings = holdingsOf(file);
  const { elsewhere, differences } = await readDifferences(central, member, holdings);
  const open = differences.filter(({ ip }) => !contested.has(ip));
  const witnessed = open.length === 0 ? new Set() : await ownInCloud(open.map(({ ip }) => ip));
  const lost = new Set(elsewhere.difference(contested));
  for (const difference of open) {
    const { ip } = difference;
    const seen = isCloud(file.platform) ? undefined : await seeAddress(central, ip, member.node);
    const settlement = settleDifference({
      node: member.node,
      isWitnessed: witnessed.has(ip),
      named: seen?.from,
      canAsk: seen?.to !== undefined,
      isMoving: seen?.move !== undefined,
    });
    const repair = seen && repairOf(settlement, seen, macOf(ip));
    const keeps = settlement === "record" || settlement === "take";
    if (settlement !== "drop") await correct(central, member, difference, { keeps, repair });
    if (keeps) lost.delete(ip);
    else lost.add(ip);
  }
  const expected = [...file.away.filter((ip) => isHome(holdings, ip)), ...member.singles];
  const missing = expected.filter((ip) => !hasAddress(holdings, ip) && !elsewhere.has(ip));
  return { lost, missing: new Set(missing) };
}

/** `elsewhere`: the addresses of this node's blocks that the store records for other nodes. */
async function readDifferences(central: CentralStore, member: NamedMember, holdings: Holdings) {
  const { store, keys } = central;
  const away = [];
  for (const block of [member.subnet, ...furtherPrefixes(holdings, isInService)])
    away.push(...(await singlesIn(central, block)).filter(({ holder }) => !isSame(holder, member)));
  const differences = new Map<Ip, Difference>();
  for (const { ip, revision } of away)
    if (hasAddress(holdings, ip)) differences.set(ip, { ip, is: revision, isHosted: false });
  const hosted = hostedAddresses(holdings);
  const found = hosted.length === 0 ? [] : await store.get(hosted.map(keys.single));
  for (const [at, ip] of hosted.entries()) {
    const holder = valueIn(found[at], readBlock);
    if (holder === undefined || !isSame(holder, member))
      differences.set(ip, { ip, is: found[at]?.revision ?? "absent", isHosted: true });
  }
  return { elsewhere: new Set(away.map(({ ip }) => ip)), differences: [...differences.values()] };
}

/** The move that carries the question to the node that the store names. */
function repairOf(
  settlement: Settlement,
  seen: SeenAddress,
  mac: Mac | undefined,
): Move | undefined {
  const { from, to } = seen;
  if ((settlement !== "take" && settlement !== "ask") || !from || !to) return undefined;
  const lease = settlement === "take" && mac ? { mac, until: new Date().toISOString() } : undefined;
  // An earlier release refuses a claim for a name that nobody has.
  const move = moveBetween({ ...seen, move: undefined, lease }, from, to, { wakes: "" });
  return { ...move, repair: settlement === "take" ? "taken" : "asked" };
}

async function correct(
  { store, keys }: CentralStore,
  { node, epoch, fence }: NamedMember,
  { ip, is, isHosted }: Difference,
  { keeps, repair }: { readonly keeps: boolean; readonly repair: Move | undefined },
): Promise<void> {
  const key = keys.single(ip);
  const { made } = await store.transaction({
    id: randomUUID(),
    conditions: [fence, { key, is }],
    changes: [
      ...(keeps ? [{ key, ...(isHosted && { value: JSON.stringify({ node, epoch }) }) }] : []),
      { key: keys.unusual, value: node },
      // The node that missed the address may have begun a move of it.
      { key: keys.moves(ip), ...(repair && { value: JSON.stringify(repair) }) },
    ],
  });
  // The home node may have claimed it while the cloud was asked. The caller compares again.
  if (!made) throw new BrokerError("stale-call", `the owner of ${ip} changed meanwhile`);
}

/**
 * Brings an address here that is on its way to nobody: a store that was put back does not know of its move. It is a move like any other,
 * so that a reclaimer or a command ends it. Without a cloud, a node that is cut off may still serve the address, so it stays away.
 */
export async function fetchMissing(
  central: CentralStore,
  { node, epoch, fence }: NamedMember,
  ip: Ip,
): Promise<void> {
  const seen = await seeAddress(central, ip, node);
  const { from, to, move, conditions } = seen;
  const isMissing = from !== undefined && isSame(from, { node, epoch }) && move === undefined;
  if (!isMissing || to === undefined || !capabilitiesOf(to.platform).movesAddresses) return;
  await settle(
    central.store,
    [fence, ...conditions],
    [{ key: central.keys.moves(ip), value: JSON.stringify(moveBetween(seen, from, to)) }],
  );
}

/** Other nodes withhold this node's lost blocks only until it has checked the store, so the store must have them by then. */
export async function recordBlocks(
  central: CentralStore,
  member: NamedMember,
  file: PoolFile,
): Promise<void> {
  for (const block of furtherPrefixes(holdingsOf(file), isInService)) {
    const [entry] = await central.store.get([central.keys.block(block)]);
    if (entry !== undefined) continue;
    await restoreBlocks(central, member, [block]).catch((thrown: unknown) => {
      // The control loop reports the overlap.
      if (toBrokerError(thrown).code !== "address-unavailable") throw thrown;
    });
  }
}
