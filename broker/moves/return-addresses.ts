// Task: returns each unused address that had moved here to its block, and reports the used ones whose block has no node any more.

import type { Ip } from "#core/address/address.ts";
import { isSame } from "#core/cluster/move.ts";
import type { BrokerError } from "#core/errors.ts";
import { giveUpAddress, hostAddress } from "#core/holdings/changes.ts";
import { type HeldBlock, type Holdings, hasAddress } from "#core/holdings/holdings.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { DAY, MINUTE, type Millis, SECOND } from "#core/time.ts";
import { type SeenAddress, seeAddress } from "#cluster/moves/move-view.ts";
import { sendHome } from "#cluster/moves/send-home.ts";
import { readBlock, valueIn } from "#cluster/records.ts";
import { settle } from "#cluster/settle.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import type { AddressOwner } from "#broker/addresses/owner.ts";
import type { Joined } from "#broker/cluster/joined.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { MovePorts } from "./move-ports.ts";

const PERIOD: Millis = 5 * SECOND;
/** A running node restores its block's lost key within this time. */
const KEY_RESTORED: Millis = 3 * SECOND;
/** An operator may move an address without a lease, for a VM that is yet to start. */
const NEVER_LEASED: Millis = DAY;
/** Each try in a cloud starts a process and asks the cloud. */
const CLOUD_RETRY: Millis = 10 * MINUTE;

interface CloudReturns {
  /** An ordinary move, which this node refuses if the address is in use by then. */
  move(ip: Ip, home: string): Promise<void>;
  /** Takes the address from this machine. */
  detach(ip: Ip): Promise<void>;
}

export interface ReturnOptions {
  readonly node: string;
  readonly ledger: Ledger;
  readonly holdings: () => Holdings;
  readonly owner: Pick<AddressOwner, "write" | "settle">;
  readonly ports: Pick<MovePorts, "isPresent" | "left">;
  readonly joined: () => Joined | undefined;
  /** Absent without a cloud. */
  readonly cloud?: CloudReturns | undefined;
  /** Never steps back. */
  readonly now: () => Millis;
  readonly returned: (ip: Ip, home: string | undefined) => void;
  /** The leased addresses whose block has no node, after each look. */
  readonly homeless: (ips: readonly Ip[]) => void;
  /** The cloud did not take these freed addresses from this machine. The task tries again. */
  readonly undetached: (ips: readonly Ip[], error: BrokerError) => void;
}

export interface Returns extends Keeper {
  /** The address has arrived. Its lease may end before the next look. */
  note(ip: Ip): void;
}

export function returnUnused(options: ReturnOptions): Returns {
  const { node, ledger, owner, ports, cloud, now } = options;
  /** From when each hosted address returns if it has no lease. */
  let due = new Map<Ip, Millis>();
  /** Addresses that have left pool.json, and that the store may still give to this node. */
  const leaving = new Map<Ip, string | undefined>();
  /** Since when the store has had no node for each hosted block, by its gateway. */
  let missing: ReadonlyMap<Ip, Millis> = new Map();
  const isLeased = (ip: Ip): boolean => ledger.lease(ip)?.state === "leased";

  /** A VM that restarts finds its cooling address here. Only a block without a node does not wait for that. */
  function isUnused(ip: Ip, home: string | undefined): boolean {
    if ((ledger.reservations.at(ip) ?? ledger.offer(ip)) !== undefined) return false;
    const lease = ledger.lease(ip);
    if (lease === undefined) return home === undefined || now() >= (due.get(ip) ?? Infinity);
    if (home !== undefined || lease.state !== "cooling" || lease.sticky !== undefined) return false;
    return lease.mac === undefined || !ports.isPresent(lease.mac);
  }

  /** Undefined unless the store gives the address to this node, and no move has begun. */
  async function seeOwn({ central, member }: Joined, ip: Ip): Promise<SeenAddress | undefined> {
    const seen = await seeAddress(central, ip, node);
    const isOwn = seen.from !== undefined && isSame(seen.from, { node, epoch: member.epoch });
    return isOwn && seen.move === undefined ? seen : undefined;
  }

  async function giveUp(joined: Joined, ip: Ip, block: HeldBlock, home?: string): Promise<void> {
    const seen = await seeOwn(joined, ip);
    // The store's copy of an ended lease would go home with the address.
    if (seen === undefined || (home !== undefined && seen.lease !== undefined)) return;
    await owner.write((holdings) => {
      if (!hasAddress(holdings, ip) || !isUnused(ip, home)) return holdings;
      leaving.set(ip, home);
      return giveUpAddress(holdings, ip);
    });
    // A lease or a reservation may have been decided while the change waited.
    if (leaving.has(ip) && !isUnused(ip, home)) {
      leaving.delete(ip);
      await owner.write((holdings) => hostAddress(holdings, ip, block));
    }
  }

  async function updateStore(joined: Joined, ip: Ip, home: string | undefined): Promise<void> {
    const { central, member } = joined;
    const seen = await seeOwn(joined, ip);
    // The write may have failed, or a move may have brought the address back.
    const isBack = hasAddress(holdingsOf(await owner.write((holdings) => holdings)), ip);
    if (seen !== undefined && !isBack && !isLeased(ip)) {
      await cloud?.detach(ip);
      const [, changes] = await sendHome(central, { ip, home: home ?? "" });
      const copy = home === undefined ? [{ key: central.keys.pool(ip) }] : [];
      const conditions = [member.fence, ...seen.conditions];
      if (!(await settle(central.store, conditions, [...changes, ...copy])).made) return;
      ports.left(ip);
      options.returned(ip, home);
    }
    leaving.delete(ip);
  }

  /** Leaves out the blocks whose nodes may be about to restore their keys. */
  async function homesOf(
    joined: Joined,
    blocks: readonly HeldBlock[],
  ): Promise<ReadonlyMap<HeldBlock, string | undefined>> {
    const { store, keys } = joined.central;
    const homes = new Map<HeldBlock, string | undefined>();
    const stillMissing = new Map<Ip, Millis>();
    for (const block of blocks) {
      const home = await homeOf(joined, block);
      if (home === undefined) {
        const [recovery] = await store.get([keys.recovery]);
        if (recovery !== undefined) continue;
        const since = missing.get(block.gateway) ?? now();
        stillMissing.set(block.gateway, since);
        if (now() - since < KEY_RESTORED) continue;
      }
      homes.set(block, home);
    }
    missing = stillMissing;
    return homes;
  }

  async function look(): Promise<void> {
    const joined = options.joined();
    if (joined === undefined) return;
    const hosted = options.holdings().further.filter(({ state }) => state === "hosted");
    const hostedIps = hosted.flatMap(({ ips = [] }) => ips);
    const dueOf = (ip: Ip): Millis => (isLeased(ip) ? 0 : (due.get(ip) ?? now() + NEVER_LEASED));
    due = new Map(hostedIps.map((ip) => [ip, dueOf(ip)]));
    const homeless: Ip[] = [];
    for (const [block, home] of await homesOf(joined, hosted)) {
      for (const ip of block.ips ?? []) {
        if (home === undefined && isLeased(ip)) homeless.push(ip);
        if (!isUnused(ip, home)) continue;
        if (cloud === undefined || home === undefined) await giveUp(joined, ip, block, home);
        else {
          due.set(ip, now() + CLOUD_RETRY);
          await cloud.move(ip, home);
        }
      }
    }
    options.homeless(homeless);
    if (leaving.size > 0) await owner.settle();
    for (const [ip, home] of leaving) await updateStore(joined, ip, home);
  }

  // The control loop reports a failing store, and the keeper tries again.
  const keeper = createKeeper({
    name: "unused addresses",
    period: PERIOD,
    trouble: (error) =>
      void (error.code.startsWith("cloud-") && options.undetached([...leaving.keys()], error)),
    look,
  });
  return { ...keeper, note: (ip) => void (isLeased(ip) && due.set(ip, 0)) };
}

/** The node of the block around the hosted addresses. The last key around an address is its own. */
async function homeOf({ central }: Joined, { gateway }: HeldBlock): Promise<string | undefined> {
  const entries = await central.store.get(central.keys.around(gateway).slice(0, -1));
  const innermost = entries.findLast((entry) => entry !== undefined);
  return valueIn(innermost, readBlock)?.node;
}
