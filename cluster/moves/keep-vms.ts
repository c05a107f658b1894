// Turns the store's copies of a dead node's leases and records into orphans, before those copies are deleted.

import type { Ip } from "#core/address/address.ts";
import { containsIp, isSingle, parsePrefix, prefixOf } from "#core/address/prefix.ts";
import { BlockIndex } from "#core/cluster/block-index.ts";
import { type Member, isSame } from "#core/cluster/move.ts";
import { carriedWith } from "#core/decide/carried-vm.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { capabilitiesOf, isCloud } from "#core/platforms.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { USUAL_POLICIES, carriedPolicy } from "#cluster/node-policies.ts";
import { readWithin } from "#cluster/read-addresses.ts";
import { readAll } from "#cluster/read-all.ts";
import { FORGOTTEN } from "#cluster/read-nodes.ts";
import { readAddress, readClusterConfig, readNode, valueIn } from "#cluster/records.ts";
import { readBlocks } from "#cluster/registration.ts";
import { type KeyChange, MAX_OPERATIONS } from "#cluster/store.ts";
import { inheritedRecords } from "#cluster/takeover/inherited-leases.ts";
import { readSetup } from "#cluster/takeover/stored-setup.ts";
import { understood } from "#cluster/understood.ts";
import { ownPolicyIn } from "./move-record.ts";
import { homeIn, leaseIn } from "./move-view.ts";
import { type Orphan, isExpired } from "./orphans.ts";
import { MAX_RESERVED, readReserved } from "./reserved-names.ts";

/** Undefined in a cluster whose addresses cannot move. Empty for a forgotten node, whose orphans were written first. */
export async function findOrphans(
  central: CentralStore,
  from: Member,
): Promise<ReadonlyMap<Ip, Orphan> | undefined> {
  const { store, keys } = central;
  const [config, entry] = await store.get([keys.config, keys.nodes(from.node)]);
  const { platform, routes, prefixLength = 24 } = understood(keys, config, readClusterConfig) ?? {};
  if (!(isCloud(platform) ? capabilitiesOf(platform).movesAddresses : routes)) return undefined;
  const read = readNode(entry?.value ?? "");
  const record = "value" in read && read.value.epoch === from.epoch ? read.value : undefined;
  const orphans = new Map<Ip, Orphan>();
  if (record?.status === FORGOTTEN) return orphans;

  const blocks = await readBlocks(store, keys);
  const stored = await readSetup(central, from.node);
  const setup = stored?.epoch === from.epoch ? stored : undefined;
  const ledger = new Ledger();
  ledger.fill(inheritedRecords({ known: [], setup }, 0, 0));
  const own = blocks.flatMap((block) => (isSame(block, from) ? block.prefix : []));
  const copies = new Map((await readWithin(central, own)).map((copy) => [copy.key, copy]));
  const { entries } = await readAll(store, keys.reserved(), MAX_RESERVED);
  const reserved = entries.flatMap(({ value }) => readReserved(value) ?? []);
  const names = new Map(reserved.map(({ ip, name }) => [ip, name]));
  const index = new BlockIndex(blocks);

  function homeOf(ip: Ip): Orphan["home"] {
    const listed = setup?.blocks.find(({ subnet }) => {
      const prefix = parsePrefix(subnet);
      return prefix !== undefined && containsIp(prefix, ip);
    });
    const subnet =
      parsePrefix(listed?.subnet ?? "") ??
      own.find((prefix) => !isSingle(prefix) && containsIp(prefix, ip));
    const gateway = listed?.["gateway"];
    return homeIn(
      subnet ?? prefixOf(ip, prefixLength),
      typeof gateway === "string" ? gateway : record?.gateway,
    );
  }

  for (const ip of new Set([
    ...copies.keys().flatMap((key) => [keys.addressIn(key) ?? []].flat()),
    ...Array.from(ledger.reservations.all(), (reservation) => reservation.ip),
    ...names.keys(),
  ])) {
    const { holder, outsidePool, cluster } = ledger.reservations.at(ip) ?? {};
    // These belong to one node.
    if (holder?.kind === "floating" || outsidePool) continue;
    if (!index.around(ip).some((block) => isSame(block, from))) continue;
    const copy = copies.get(keys.pool(ip));
    const held = leaseIn(copy);
    const lease = (held?.mac ?? held?.attached) === undefined ? undefined : held;
    const told = lease && valueIn(copy, readAddress);
    const vm = carriedWith(ledger, ip, lease?.mac);
    const reservedFor = cluster ? holder?.name : names.get(ip);
    const byName = reservedFor ?? (holder?.kind === "vm" ? holder.name : undefined);
    const mac = holder?.kind === "mac" ? holder.name : lease?.mac;
    const isFirst = vm?.record ? vm.record.macs[0] === mac : (told?.cocoon?.nic ?? 0) === 0;
    const orphan = {
      from,
      home: homeOf(ip),
      lease,
      vm,
      reservedFor,
      policy: carriedPolicy(record?.policies ?? USUAL_POLICIES, ownPolicyIn({ vm, lease })),
      name: byName ?? vm?.record?.name ?? told?.name,
      isFirst: byName !== undefined || isFirst,
    };
    if (!isExpired(orphan)) orphans.set(ip, orphan);
  }
  return orphans;
}

/** The changes of each transaction. */
export function orphanChanges(
  { keys }: CentralStore,
  orphans: ReadonlyMap<Ip, Orphan> = new Map(),
): readonly (readonly KeyChange[])[] {
  const changes = [...orphans].map(([ip, orphan]) => ({
    key: keys.orphans(ip),
    value: JSON.stringify(orphan),
  }));
  return Array.from({ length: Math.ceil(changes.length / MAX_OPERATIONS) }, (_, part) =>
    changes.slice(part * MAX_OPERATIONS, (part + 1) * MAX_OPERATIONS),
  );
}
