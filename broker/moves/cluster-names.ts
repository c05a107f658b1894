// Task: keeps the store's index of the cluster's reservations equal to this node's, and knows the names of the other nodes.

import type { Ip } from "#core/address/address.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { Change } from "#core/ledger/record.ts";
import { BrokerError } from "#core/errors.ts";
import { SECOND } from "#core/time.ts";
import { problemOf } from "#core/problems/table.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { seeAddress } from "#cluster/moves/move-view.ts";
import { type ReservedName, readReserved, reservedKey } from "#cluster/moves/reserved-names.ts";
import { settle } from "#cluster/settle.ts";
import type { Entry } from "#cluster/store.ts";
import type { Joined } from "#broker/cluster/joined.ts";
import type { StoreLink } from "#broker/cluster/store-link.ts";

const ABOUT = "cluster-reservations";
const MAX_REPORTS = 8;

export interface NamesOptions {
  readonly ledger: Pick<Ledger, "reservations">;
  /** Whether the node serves the address, and no other node claims it. */
  readonly isOwn: (ip: Ip) => boolean;
  readonly joined: () => Joined | undefined;
  readonly storeLink: StoreLink;
  readonly health: Pick<Health, "warn">;
}

/** A name's entry as the store has it now. */
export interface FoundName {
  readonly entry: Entry | undefined;
  /** Its address and that address's node; undefined where the entry stands for nothing any more. */
  readonly at: { readonly ip: Ip; readonly node: string } | undefined;
}

export async function findName(central: CentralStore, name: string): Promise<FoundName> {
  const [entry] = await central.store.get([reservedKey(central.keys, name)]);
  const ip = readReserved(entry?.value ?? "")?.ip;
  const node = ip && (await seeAddress(central, ip, "")).from?.node;
  return { entry, at: ip === undefined || node === undefined ? undefined : { ip, node } };
}

/** Writes or, without `ip`, deletes a name's entry. Throws `stale-call` if it is not `entry` any more. */
export async function writeName(
  { central, member }: Joined,
  { name, ip }: { readonly name: string; readonly ip?: Ip },
  entry: Pick<Entry, "revision"> | undefined,
): Promise<void> {
  const key = reservedKey(central.keys, name);
  const { made } = await settle(
    central.store,
    [member.fence, { key, is: entry?.revision ?? "absent" }],
    [ip === undefined ? { key } : { key, value: JSON.stringify({ name, ip }) }],
  );
  if (!made)
    throw new BrokerError("stale-call", `the reservation of VM ${name} changed meanwhile`, {
      hint: "see cocoon-net reserve --list",
    });
}

export interface ClusterNames extends Keeper {
  /** The last known names that have no reservation on this node. They stay while the store is down. */
  elsewhere(): IteratorObject<ReservedName>;
  addressOf(name: string): Ip | undefined;
}

export function keepClusterNames(options: NamesOptions): ClusterNames {
  const { reservations } = options.ledger;
  let known: ReadonlyMap<string, ReservedName & Pick<Entry, "revision">> | undefined;
  const isElsewhere = ({ name, ip }: ReservedName): boolean =>
    !options.isOwn(ip) && reservations.of({ kind: "vm", name }) === undefined;

  async function look(): Promise<void> {
    const [joined, names] = [options.joined(), known];
    if (joined === undefined || names === undefined) return;
    for (const entry of names.values()) {
      const { name, ip } = entry;
      const own = reservations.at(ip);
      if (options.isOwn(ip) && (own?.cluster !== true || own.holder.name !== name))
        await writeName(joined, { name }, entry);
    }
    const conflicts = [];
    for (const { ip, holder, cluster } of reservations.all()) {
      const { name } = holder;
      if (cluster !== true || !options.isOwn(ip) || names.get(name)?.ip === ip) continue;
      const { entry, at } = await findName(joined.central, name);
      if (at === undefined) await writeName(joined, { name, ip }, entry);
      else if (at.ip !== ip)
        conflicts.push(problemOf(ABOUT, { name, ip, node: at.node, other: at.ip }));
    }
    options.health.warn(ABOUT, conflicts.slice(0, MAX_REPORTS));
  }

  const keeper = createKeeper({
    name: "cluster reservations",
    settle: SECOND / 10,
    // The control loop reports a failing store, and the keeper tries again.
    trouble: () => undefined,
    look,
  });
  options.storeLink.follow({
    prefixes: (keys) => [keys.reserved()],
    parse({ key, value, revision }, keys) {
      const read = readReserved(value);
      return read && key === reservedKey(keys, read.name) ? { ...read, revision } : undefined;
    },
    take(values) {
      known = new Map(values.values().map((one) => [one.name, one]));
      keeper.touch();
    },
  });
  return {
    ...keeper,
    elsewhere: () => Iterator.from(known?.values() ?? []).filter(isElsewhere),
    addressOf(name) {
      const found = known?.get(name);
      return found && isElsewhere(found) ? found.ip : undefined;
    },
  };
}

export const isOfReservation = (change: Change): boolean =>
  change.op === "put"
    ? change.record.kind === "reservation"
    : change.key.startsWith("cursor reserved:");
