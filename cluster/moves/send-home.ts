// An address of one node's subnet that lived on another one, which is gone: it goes home, with its guest's lease.

import type { Ip } from "#core/address/address.ts";
import { containsPrefix, isSingle, prefixAddress } from "#core/address/prefix.ts";
import type { Block } from "#core/cluster/membership.ts";
import { type Member, isSame } from "#core/cluster/move.ts";
import { carriedWith } from "#core/decide/carried-vm.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import type { Condition, KeyChange } from "#cluster/store.ts";
import { inheritedRecords } from "#cluster/takeover/inherited-leases.ts";
import type { StoredSetup } from "#cluster/takeover/stored-setup.ts";
import { leavingChanges } from "./move-record.ts";
import { type SeenParty, seeAddress } from "./move-view.ts";
import { moveBetween } from "./new-move.ts";
import { nameReservedAt } from "./reserved-names.ts";

export interface Stray {
  readonly ip: Ip;
  /** The node of its subnet. */
  readonly home: string;
}

/** Those that live on that machine. */
export function straysOf(machine: Member, blocks: readonly Block[]): readonly Stray[] {
  const subnets = blocks.filter((block) => !isSingle(block.prefix) && !isSame(block, machine));
  return blocks.flatMap(({ prefix, ...holder }) => {
    const around = subnets.find((subnet) => containsPrefix(subnet.prefix, prefix));
    const isStray = isSingle(prefix) && isSame(holder, machine) && around !== undefined;
    return isStray ? [{ ip: prefixAddress(prefix), home: around.node }] : [];
  });
}

/**
 * `machine`: the one that had it, as its cloud knows it. The cloud's part is left to whoever makes moves: until then it is nobody's.
 * `setup`: that machine's, which has the VM's record and reservation.
 */
export async function sendHome(
  central: CentralStore,
  { ip, home }: Stray,
  machine: SeenParty["machine"] = {},
  setup?: StoredSetup,
): Promise<readonly [readonly Condition[], readonly KeyChange[]]> {
  const seen = await seeAddress(central, ip, home);
  const { from, to, conditions } = seen;
  if (from === undefined || to === undefined)
    return [conditions, [{ key: central.keys.single(ip) }]];
  // Where it was to go before its node let go of it matters no more.
  const move = seen.move?.step === "releasing" ? undefined : seen.move;
  const next = moveBetween({ ...seen, move, orphan: undefined }, { ...from, machine }, to);
  const reservedFor = await nameReservedAt(central, ip);
  const ledger = new Ledger();
  ledger.fill(inheritedRecords({ known: [], setup }, 0, 0));
  const vm = next.vm ?? carriedWith(ledger, ip, next.lease?.mac);
  return [
    conditions,
    leavingChanges(central, ip, { ...next, vm, ...(reservedFor && { reservedFor }) }),
  ];
}
