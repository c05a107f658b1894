// What a move changes on this node: pool.json, the ledger and the guards. Each step can be repeated.

import { type Ip, type Mac, parseMac } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { carriedWith, decideLeave, decideSupersede } from "#core/decide/carried-vm.ts";
import {
  decideDropReservations,
  decideHandOver,
  decideTakeOver,
  decideTakeReservation,
  holderOf,
} from "#core/decide/hand-over.ts";
import { isClaimed, reasonToKeep } from "#core/decide/keep-address.ts";
import { decideForgetPolicy, policyChanges } from "#core/decide/keep-policy.ts";
import { policyPart } from "#core/policy/policy.ts";
import { putLease } from "#core/ledger/record.ts";
import { isServed } from "#core/ledger/static-hosts.ts";
import { isOfPool } from "#core/space/pool.ts";
import { DAY, type Millis } from "#core/time.ts";
import { formatPrefix } from "#core/address/prefix.ts";
import { giveUpAddress, hostAddress } from "#core/holdings/changes.ts";
import { blockAround, hasAddress } from "#core/holdings/holdings.ts";
import { type Move, ownPolicyIn } from "#cluster/moves/move-record.ts";
import { type NodePolicies, policyRefusal } from "#cluster/node-policies.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { holdingsOf, subnetOf } from "#state/pool-holdings.ts";
import type { AddressOwner } from "#broker/addresses/owner.ts";
import type { LeaseMirror } from "#broker/cluster/lease-mirror.ts";
import { type MovePolicies, hasVm, policyAt } from "./move-policy.ts";
import type { MovePorts } from "./move-ports.ts";
import { type TakeVmOptions, takeVm } from "./take-vm.ts";

const KEPT = {
  pod: "a pod has it, and pods do not move: delete the pod first",
  unblocked: "it cannot block the address while guest-mac-check is off: use cocoon-net move",
} as const;

export interface AddressStepOptions extends TakeVmOptions {
  /** As it is served now: it follows pool.json. */
  readonly pool: Pool;
  readonly owner: Pick<AddressOwner, "write" | "settle">;
  readonly mirror: Pick<LeaseMirror, "note">;
  readonly ports: Pick<MovePorts, "isPresent" | "macOnPort" | "hasSent" | "left" | "arrived">;
  readonly policies: MovePolicies;
  readonly hasJustLeft: (mac: Mac, seen?: Millis) => boolean;
  /** The address has come for a MAC that was seen on a port. */
  readonly followed?: (mac: Mac) => void;
  /** How far the wall clock is ahead of the ledger's. */
  readonly ahead: () => Millis;
  /** The address has come without these parts of its VM. */
  readonly incomplete: (ip: Ip, parts: readonly string[]) => void;
}

/** The node to which an address is to go. */
export interface Target {
  /** Why this node cannot route an address there. */
  readonly noRoute: string | undefined;
  /** An earlier release would lose the VM's record, so this node keeps it. */
  readonly takesRecords: boolean;
  /** Undefined for a release without policies. */
  readonly policies: NodePolicies | undefined;
}

export function addressSteps(options: AddressStepOptions) {
  const { leasing, pool, owner, ports, policies, ahead } = options;
  const { ledger } = leasing;
  const host = (ip: Ip, home: Move["home"]): Promise<PoolFile> =>
    owner.write((holdings) => hostAddress(holdings, ip, { ...home, subnet: subnetOf(home) }));

  /** Reads under the lock, and after the changes that wait. */
  const inPoolFile = async (ip: Ip, has: typeof hasAddress): Promise<boolean> =>
    has(holdingsOf(await owner.write((holdings) => holdings)), ip);

  /** A static host counts too, so that a move to its own node does not add its address to the pool. */
  const isHere = (ip: Ip): Promise<boolean> =>
    inPoolFile(ip, (holdings) => {
      const isStaticHost = !isOfPool(pool, ip) && isServed(ledger, pool, ip);
      return hasAddress(holdings, ip) || (isStaticHost && !holdings.away.includes(ip));
    });

  /** Only a claim depends on the block: an operator's word is enough without it. */
  async function handOver(ip: Ip, mac: Mac | undefined, needsBlock: boolean) {
    const submit = (blocked?: Mac) =>
      leasing.submit("REUSE", (state, moment) => decideHandOver(state, ip, moment, blocked));
    const outcome = await submit(mac);
    return outcome === "unblocked" && !needsBlock ? submit() : outcome;
  }

  /** The store gives the address to another node. */
  async function drop(ip: Ip): Promise<void> {
    const isKnown = isOfPool(pool, ip) || ledger.lease(ip)?.state === "leased";
    if (!isKnown && !(await inPoolFile(ip, hasAddress))) return;
    await owner.write((holdings) => giveUpAddress(holdings, ip));
    await handOver(ip, ledger.lease(ip)?.mac, false);
  }

  /** What the move's record gets. Undefined: the pool as it is served has the address still. */
  async function release(ip: Ip, move: Move, target: Target): Promise<Partial<Move> | undefined> {
    const { follows, wakes } = move;
    const { noRoute, takesRecords } = target;
    await policies.kept();
    let policy: Move["policy"];
    const vm = takesRecords ? carriedWith(ledger, ip, ledger.lease(ip)?.mac) : undefined;
    const lease = ledger.lease(ip);
    const onPort = lease?.state === "leased" ? await ports.macOnPort(lease) : undefined;
    let home = move.home;
    let refused: string | undefined;
    await owner.write((holdings) => {
      const block = blockAround(holdings, ip);
      if (block !== undefined)
        home = { subnet: formatPrefix(block.subnet), gateway: block.gateway };
      const facts = {
        // The address may have been leased since the port was looked for.
        hasPort: onPort !== undefined || ledger.lease(ip)?.sequence !== lease?.sequence,
        hasJustLeft: follows !== undefined && options.hasJustLeft(follows, move.seen),
        isCarried: vm?.reservation !== undefined,
      };
      policy = policyAt(policies, ledger, ip);
      const differs =
        hasVm(ledger, ip) && move.to.node !== move.from.node
          ? policyRefusal(policy, move.to.node, target.policies)
          : undefined;
      // An address that has left the pool must finish its move, or no node would have it.
      if (hasAddress(holdings, ip))
        refused = reasonToKeep(ledger, ip, move, facts) ?? noRoute ?? differs;
      return refused === undefined ? giveUpAddress(holdings, ip) : holdings;
    });
    if (refused !== undefined) return { refused };
    const needsBlock = isClaimed(move) && (follows !== undefined || lease?.state === "leased");
    const outcome = await handOver(ip, onPort ?? lease?.mac, needsBlock);
    if (outcome !== "ended") {
      await host(ip, home);
      return { refused: KEPT[outcome] };
    }
    if (isOfPool(pool, ip)) return undefined;
    ports.left(ip);
    const reservation = ledger.reservations.at(ip);
    const reservedFor = reservation?.cluster && reservation.holder.name;
    if (wakes === undefined) return { home, reservedFor, policy, vm, lease: leaseOf(ip, move) };
    // A VM that wakes may have a new MAC or ID, and then gets its address by the reservation.
    return {
      home,
      reservedFor,
      policy,
      vm: { ...vm, lastLease: leaseOf(ip, move) },
      lease: undefined,
    };
  }

  /** The store has the VM by now. After a crash before this step, the node keeps a copy. */
  async function forgetVm(ip: Ip, { vm }: Partial<Move>): Promise<void> {
    if (ledger.lease(ip)?.policy !== undefined)
      await leasing.submit("LABEL", (state) => decideForgetPolicy(state, ip));
    if (vm !== undefined) await leasing.submit("RESERVE", (state) => decideLeave(state, ip, vm));
  }

  /** The last lease of a VM that wakes as the host has named it, or with the same MAC, and has taken no other address here. */
  function wokenLease(ip: Ip, move: Move): Move["lease"] {
    const { wakes, wakesAs, vm } = move;
    // The ledger still has the holder of an address that this node gave up for a repair.
    if (move.repair !== undefined) return leaseOf(ip, move);
    const { attached, until = new Date(Date.now() + DAY).toISOString() } = vm?.lastLease ?? {};
    const named = parseMac(wakesAs ?? "");
    if (named !== undefined && named !== vm?.lastLease?.mac)
      return hasOtherLease(named, ip) ? undefined : { mac: named, until };
    if (wakesAs !== undefined && attached !== undefined) {
      const netns = attached.netns.replace(attached.containerId, wakesAs);
      return { attached: { ...attached, containerId: wakesAs, netns }, until };
    }
    const mac = wakes === undefined ? undefined : (named ?? ledger.vms.get(wakes)?.macs[0]);
    if (mac === undefined || vm?.lastLease?.mac !== mac) return undefined;
    return hasOtherLease(mac, ip) && !ports.hasSent(mac, ip) ? undefined : vm.lastLease;
  }

  const hasOtherLease = (mac: Mac, ip: Ip): boolean =>
    ledger.heldByGuest(mac).some((held) => held.ip !== ip);

  function leaseOf(ip: Ip, move: Move): Move["lease"] {
    const holder = holderOf(ledger.lease(ip));
    if (holder === undefined) return undefined;
    // The store's copy of the lease has what the handed-over record lacks, but may be that of an earlier holder.
    const { mac, attached, vmID } = move.lease ?? {};
    return {
      ...holder,
      ...(vmID !== undefined && mac === holder.mac && { vmID }),
      ...(attached && attached.containerId === holder.attached?.containerId && { attached }),
      until: new Date(holder.until + ahead()).toISOString(),
    };
  }

  /** False: the pool as it is served has the address not yet. */
  async function accept(ip: Ip, move: Move): Promise<boolean> {
    const { home, reservedFor, wakes, lease = wokenLease(ip, move) } = move;
    const { mac } = lease ?? {};
    const isNew = ledger.lease(ip)?.state !== "leased";
    const wasPresent = mac !== undefined && ports.isPresent(mac);
    const until = lease === undefined ? 0 : Date.parse(lease.until) - ahead();
    const { policy } = policyPart(ownPolicyIn({ ...move, lease }));
    if (policy !== undefined) await policies.activate();
    await leasing.submit("FORGET", (state, moment) => {
      const taken = decideTakeOver(state, pool, { ...lease, ip, until, policy }, moment);
      const records = policyChanges(state, { policy, mac, wakes });
      return { ...taken, changes: [...records, ...taken.changes] };
    });
    const isLeased = mac !== undefined && ledger.heldByGuest(mac).some((held) => held.ip === ip);
    // A VM that has migrated here, and has not used its old lease, has the address that it had a moment ago.
    const isOldUnused = move.follows === mac && !wasPresent;
    const isUsed = isLeased && (ports.hasSent(mac, ip) || isOldUnused);
    if (isUsed && hasOtherLease(mac, ip))
      await leasing.submit("REQUEST", (state, moment) =>
        decideSupersede(state, mac, ip, moment, isOldUnused),
      );
    // The lease has its route and its guards, so the VM need not wait for the rest of the node's set-up.
    if (isLeased && isNew) ports.arrived(mac, ip, home.gateway);
    const wasSeen = (move.follows ?? move.wakesAs) === mac && move.to.node !== move.from.node;
    if (isLeased && isNew && wasSeen) options.followed?.(mac);
    if (reservedFor !== undefined)
      await leasing.submit("RESERVE", (state) => decideTakeReservation(state, ip, reservedFor));
    const missing = await takeVm(options, ip, move);
    const block = blockAround(holdingsOf(await host(ip, home)), ip);
    // A draining block serves only its leased addresses, so the pool will never have this one.
    const staysOut = block?.state === "draining" && ledger.lease(ip)?.state !== "leased";
    if (!isOfPool(pool, ip) && !staysOut) return false;
    if (missing.length > 0) options.incomplete(ip, missing);
    const woken = wakes === undefined || isLeased ? undefined : ledger.vms.get(wakes)?.macs[0];
    if (woken !== undefined) ports.arrived(woken, ip, home.gateway);
    const held = ledger.lease(ip);
    // While it was not in the pool, nothing of it was noted.
    if (held !== undefined) options.mirror.note([putLease(held)]);
    return true;
  }

  /** A reservation stays until its move is in the store, so that a crash loses none. */
  async function dropReservations(moving: ReadonlySet<Ip>): Promise<void> {
    const gone: Ip[] = [];
    for (const { ip, cluster } of ledger.reservations.all())
      if (cluster && !isOfPool(pool, ip) && !moving.has(ip) && !(await inPoolFile(ip, hasAddress)))
        gone.push(ip);
    if (gone.length > 0)
      await leasing.submit("RESERVE", (state) => decideDropReservations(state, gone));
  }

  return { inPoolFile, isHere, drop, release, forgetVm, accept, dropReservations };
}
