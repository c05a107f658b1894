// Task: knows the VMs of dead nodes, so that each gets its address where it starts under its trusted name.

import { type Ip, parseIp, parseMac } from "#core/address/address.ts";
import { type Member, isSame } from "#core/cluster/move.ts";
import { type Claim, isHeldFor } from "#core/decide/keep-address.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { Arrival } from "#core/ports.ts";
import { problemOf } from "#core/problems/table.ts";
import { type Millis, SECOND } from "#core/time.ts";
import {
  type Orphan,
  holderName,
  isExpired,
  isReserved,
  readOrphan,
} from "#cluster/moves/orphans.ts";
import { settle } from "#cluster/settle.ts";
import type { Entry } from "#cluster/store.ts";
import type { Joined } from "#broker/cluster/joined.ts";
import type { StoreLink } from "#broker/cluster/store-link.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { ProblemReport } from "#broker/telemetry/health.ts";
import type { MovePorts } from "./move-ports.ts";

/** Between two checks whether the VM of an address that has returned here has started here. */
const PERIOD: Millis = 5 * SECOND;
const MAX_REPORTS = 8;

export interface OrphanOptions {
  readonly node: string;
  readonly ledger: Ledger;
  readonly isOwn: (ip: Ip) => boolean;
  readonly ports: Pick<MovePorts, "macOnPort" | "isPresent">;
  readonly joined: () => Joined | undefined;
  readonly storeLink: Pick<StoreLink, "follow">;
  /** This node has the address without the dead node's reservation. */
  readonly lost: (ip: Ip, node: string) => void;
}

type KnownOrphan = Orphan & Pick<Entry, "key" | "revision"> & { readonly ip: Ip };

export interface OrphanedVms extends Keeper {
  /** Those whose addresses are not here. */
  elsewhere(): readonly KnownOrphan[];
  claimFor(vm: Arrival): readonly [Ip, Claim] | undefined;
  /** The VMs that run here with another address than the one that waits for their MAC. */
  reports(): readonly ProblemReport[];
}

export function watchOrphans(options: OrphanOptions): OrphanedVms {
  const { ledger, isOwn } = options;
  let known: readonly KnownOrphan[] = [];
  const elsewhere = (): readonly KnownOrphan[] =>
    known.filter((orphan) => !isOwn(orphan.ip) && !isExpired(orphan));

  /** An address that had moved to the dead node returns to its block, and waits there for its VM. */
  async function isOver(orphan: KnownOrphan, own: Member): Promise<boolean> {
    const { ip } = orphan;
    if (isExpired(orphan) || isSame(orphan.from, own)) return true;
    if (!isOwn(ip)) return false;
    if (isHeldFor(ledger, ip, holderName(orphan))) {
      const lease = ledger.lease(ip);
      return lease !== undefined && (await options.ports.macOnPort(lease)) !== undefined;
    }
    if (isReserved(orphan)) options.lost(ip, orphan.from.node);
    return true;
  }

  function missedBy(orphan: KnownOrphan): ProblemReport | readonly [] {
    const { ip, from } = orphan;
    const mac = parseMac(holderName(orphan));
    const [held] = mac === undefined ? [] : ledger.heldByGuest(mac);
    if (mac === undefined || held === undefined || !options.ports.isPresent(mac)) return [];
    const why = `it got ${held.ip}; ${ip} has waited since ${from.node} was forgotten, and a MAC alone does not take it`;
    return { ...problemOf("follow/failed", { vm: mac, ip, node: options.node, why }), ip, mac };
  }

  const keeper = createKeeper({
    name: "orphaned VMs",
    // The control loop reports a failing store, and the keeper tries again.
    trouble: () => undefined,
    async look() {
      const { central, member } = options.joined() ?? {};
      if (central === undefined || member === undefined) return undefined;
      for (const orphan of known) {
        const { key, revision: is } = orphan;
        if (await isOver(orphan, { node: options.node, epoch: member.epoch }))
          await settle(central.store, [member.fence, { key, is }], [{ key }]);
      }
      return known.some(({ ip }) => isOwn(ip)) ? PERIOD : undefined;
    },
  });
  options.storeLink.follow({
    prefixes: (keys) => [keys.orphans()],
    parse({ key, value, revision }, keys) {
      const [ip, orphan] = [parseIp(key.slice(keys.orphans().length)), readOrphan(value)];
      return ip && orphan && { ...orphan, ip, key, revision };
    },
    take(values) {
      known = [...values.values()];
      keeper.touch();
    },
  });
  return {
    ...keeper,
    elsewhere,
    reports: () => elsewhere().flatMap(missedBy).slice(0, MAX_REPORTS),
    claimFor: (vm) => (known.length === 0 ? undefined : claimAmong(elsewhere(), ledger, vm)),
  };
}

/** Only the host's word counts: a VM's name, or its Cocoon ID. */
function claimAmong(
  orphans: readonly KnownOrphan[],
  ledger: Ledger,
  { mac, name, attached }: Arrival,
): readonly [Ip, Claim] | undefined {
  const wakes = name ?? (mac && ledger.vms.ofMac(mac)?.name);
  const named = orphans.filter((orphan) => wakes !== undefined && orphan.name === wakes);
  // Two dead nodes may each have had a VM of that name.
  const [first, second] = named.filter(({ isFirst }) => isFirst && name !== undefined);
  const only = second === undefined && first?.vm?.reservation?.kind !== "mac" ? first : undefined;
  if (attached !== undefined) {
    const { id, requested } = attached;
    const same = orphans.find(
      ({ ip, lease }) => ip === requested && lease?.attached?.containerId === id,
    );
    if (same !== undefined) return [same.ip, { restarts: id }];
    return only && (requested ?? only.ip) === only.ip
      ? [only.ip, { wakes, wakesAs: id }]
      : undefined;
  }
  const own = mac ?? ledger.vms.get(wakes ?? "")?.macs[0];
  const same = named.find(
    (orphan) =>
      holderName(orphan) === own || (orphan.isFirst && orphan.vm?.record?.macs[0] === own),
  );
  const found = same ?? only;
  if (mac !== undefined) return found && [found.ip, { wakes, wakesAs: mac }];
  // The VM has an address here. It gives that up only for a reservation, as a VM with a reservation of the cluster does.
  const isFree = ledger.reservations.of({ kind: "vm", name: wakes ?? "" }) === undefined;
  return own !== undefined && same && isReserved(same) && isFree ? [same.ip, { wakes }] : undefined;
}
