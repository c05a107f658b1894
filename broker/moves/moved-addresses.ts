// Addresses that live elsewhere than their subnet, compared when the node becomes a member: its pool.json may be an old copy, or the
// store one that was put back. Where they differ, the cloud knows. Without a cloud, the node whose VM runs is right, and
// any other asks the node that the store names (repair-store.ts).

import { randomUUID } from "node:crypto";
import type { Ip, Mac } from "#core/address/address.ts";
import { isSame } from "#core/cluster/move.ts";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import { capabilitiesOf, isCloud } from "#core/platforms.ts";
import {
  furtherPrefixes,
  hasAddress,
  hostedAddresses,
  isHome,
  isInService,
} from "#core/holdings/holdings.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { restoreBlocks } from "#cluster/growth/further-blocks.ts";
import type { Move } from "#cluster/moves/move-record.ts";
import { seeAddress } from "#cluster/moves/move-view.ts";
import { moveBetween } from "#cluster/moves/new-move.ts";
import { singlesIn } from "#cluster/moves/singles.ts";
import { readBlock } from "#cluster/records.ts";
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

/** Puts right in the store what it cannot know. */
export async function compareAddresses(
  central: CentralStore,
  { node, epoch, fence, subnet, singles }: NamedMember,
  file: PoolFile,
  ownInCloud: OwnInCloud,
  repairing?: Repairing,
): Promise<Compared> {
  const { store, keys } = central;
  const me = { node, epoch };
  const holdings = holdingsOf(file);
  const strays = hostedAddresses(holdings);
  const elsewhere = [];
  for (const block of [subnet, ...furtherPrefixes(holdings, isInService)])
    elsewhere.push(
      ...(await singlesIn(central, block)).filter(({ holder }) => !isSame(holder, me)),
    );
  const found = strays.length === 0 ? [] : await store.get(strays.map(keys.single));
  const doubtful = new Map<Ip, { readonly is: Revision | "absent"; readonly value?: string }>();
  for (const { ip, revision } of elsewhere)
    if (hasAddress(holdings, ip)) doubtful.set(ip, { is: revision });
  for (const [index, ip] of strays.entries()) {
    const entry = found[index];
    const read = readBlock(entry?.value ?? "");
    if (!("value" in read && isSame(read.value, me)))
      doubtful.set(ip, { is: entry?.revision ?? "absent", value: JSON.stringify(me) });
  }
  const { contested = new Set<Ip>() } = repairing ?? {};
  for (const ip of contested) doubtful.delete(ip);
  const own = new Set(doubtful.size === 0 ? [] : await ownInCloud([...doubtful.keys()]));
  for (const [ip, { is, ...change }] of doubtful) {
    const seen = isCloud(file.platform) ? undefined : await seeAddress(central, ip, node);
    const { from, to } = seen ?? {};
    if (from?.isOver === true || from?.node === node) own.add(ip);
    let question: string | undefined;
    if (seen && from && to && !from.isOver && from.node !== node) {
      const mac = repairing?.macOf(ip);
      const lease = own.has(ip) && mac ? { mac, until: new Date().toISOString() } : undefined;
      // An earlier release refuses a claim for a name that nobody has.
      const move = moveBetween({ ...seen, move: undefined, lease }, from, to, { wakes: "" });
      question = JSON.stringify({
        ...move,
        repair: own.has(ip) ? "taken" : "asked",
      } satisfies Move);
    }
    if (!own.has(ip) && (question === undefined || seen?.move !== undefined)) continue;
    const { made } = await store.transaction({
      id: randomUUID(),
      conditions: [fence, { key: keys.single(ip), is }],
      changes: [
        ...(own.has(ip) ? [{ key: keys.single(ip), ...change }] : []),
        { key: keys.unusual, value: node },
        // The node that missed the address may have begun a move of it.
        { key: keys.moves(ip), ...(question !== undefined && { value: question }) },
      ],
    });
    // The home node may have claimed it while the cloud was asked. The caller compares again.
    if (!made) throw new BrokerError("stale-call", `the owner of ${ip} changed meanwhile`);
  }
  const others = new Set(elsewhere.map(({ ip }) => ip));
  return {
    lost: others.union(new Set(doubtful.keys())).difference(own.union(contested)),
    missing: new Set(
      [...file.away.filter((ip) => isHome(holdings, ip)), ...singles].filter(
        (ip) => !hasAddress(holdings, ip) && !others.has(ip),
      ),
    ),
  };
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
