// Task: leases an address to a VM that uses it without DHCP: its reserved address, or its last one after it has resumed.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { applicantOf } from "#core/decide/guest-address.ts";
import { unchanged } from "#core/decide/effects.ts";
import { decideResume, resumableBy } from "#core/decide/resume.ts";
import { decideReuse, reuseReserved } from "#core/decide/reuse.ts";
import {
  awaitsStaticLease,
  decideFloat,
  decideStatic,
  floatsOn,
  needsFloatingLease,
} from "#core/decide/static-address.ts";
import { decideLearnMac } from "#core/decide/vm-leases.ts";
import { decideGuestRelease } from "#core/decide/vm.ts";
import { asError } from "#core/errors.ts";
import { isStatic } from "#core/ledger/static-lease.ts";
import { SECOND } from "#core/time.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import type { CocoonList } from "#broker/cocoon/list.ts";
import type { Guards } from "#broker/guards/guards.ts";
import type { LeaseStatic } from "#broker/guards/logged-frames.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { ArpAnswer, PortKernel } from "#broker/node/port-kernel.ts";
import type { Gate } from "./gate.ts";
import { type HolderSearch, submitChecked } from "./holder-check.ts";
import type { Leasing } from "./writer.ts";

const PERIOD = 10 * SECOND;
/** A VM that releases its address or is being deleted still sends for a moment. That must not undo the release. */
const LAST_FRAMES = 3 * SECOND;

export interface StaticAddressesOptions {
  readonly leasing: Leasing;
  readonly pool: Pool;
  readonly bridge: Bridge;
  readonly guards: Guards;
  readonly cocoon: Pick<CocoonList, "find">;
  readonly gate: Gate;
  readonly kernel: Pick<PortKernel, "scan">;
  readonly gatewayOf: (ip: Ip) => Ip;
  /** The lease time of a VM that has resumed. */
  readonly seconds: () => number;
  readonly holders?: HolderSearch;
  readonly trouble: (error: Error) => void;
}

export interface StaticAddresses extends Keeper {
  readonly lease: LeaseStatic;
}

/** The source check reports the VM's first frame. Where it cannot, the task asks by ARP for the addresses that VMs may use. */
export function createStaticAddresses(options: StaticAddressesOptions): StaticAddresses {
  const { leasing, pool, bridge, guards, cocoon, gate, kernel, gatewayOf, holders, trouble } =
    options;
  const { ledger } = leasing;
  /** By `MAC IP`. A port reports at most 32 frames at once. */
  const pending = new Map<string, Promise<boolean>>();

  const mayUse = (port: number, mac: Mac): boolean =>
    guards.ports.claim(port, mac).kind !== "refused" || !bridge.options.macCheck;

  const isClosed = (mac: Mac): boolean => gate.verdict(mac).answer !== "allocate";

  /** A veth is not checked until it has a lease, so its frames are not reported. */
  const hasIdleVeth = (): boolean =>
    Iterator.from(bridge.links.all()).some(
      ({ peer }) => peer?.mac !== undefined && bridge.leases.of(peer.mac).length === 0,
    );

  /** The last addresses of VMs whose frames are not reported. */
  function unreported(): readonly Ip[] {
    const macs = [...bridge.links.all()].flatMap(({ index, peer }) =>
      guards.ports.vmPorts.has(index) ? [] : (peer?.mac ?? []),
    );
    if (!guards.reportsSources()) for (const { mac } of ledger.cooling()) if (mac) macs.push(mac);
    return macs.flatMap((mac) => resumableBy(ledger, pool, mac));
  }

  /** Without reports, only ARP shows the port of a router VM that returns without DHCP. */
  function unplaced(): readonly Ip[] {
    const { routers, sources } = guards.grants.vms;
    if (guards.reportsSources()) return [];
    return [
      ...routers.flatMap(({ ip, stations }) => (stations.length === 0 ? ip : [])),
      ...sources.flatMap(({ ips, stations }) => (stations.length === 0 ? ips : [])),
    ];
  }

  async function resume({ port, mac, ip }: ArpAnswer): Promise<boolean> {
    const cooledFor = leasing.moment().now - (ledger.lease(ip)?.since ?? -Infinity);
    if (cooledFor < LAST_FRAMES && bridge.table.isOccupied(port)) return false;
    const { container, vm } = await bridge.identify(mac, port);
    if (container !== undefined || isClosed(mac) || !mayUse(port, mac)) return false;
    if (ledger.lease(ip) === undefined && bridge.charges.remaining(port) <= 0) return false;
    const additional = guards.ports.claim(port, mac).kind !== "first" && bridge.options.limit > 0;
    const use = { mac, ip, additional, cocoon: vm && cocoon.find(vm), seconds: options.seconds() };
    holders?.catchUp();
    const isLeased = await submitChecked(
      leasing,
      { holders, asker: port },
      "REQUEST",
      (state, at) => decideResume(state, pool, use, at),
    );
    if (!isLeased) return false;
    // The node may have closed during the commit, and the address may then be another node's.
    if (!isClosed(mac)) return place(port, mac);
    await leasing.submit("RELEASE", (state, at) => decideGuestRelease(state, mac, ip, at, "moved"));
    return false;
  }

  function place(port: number, mac: Mac): true {
    if (guards.ports.claim(port, mac).kind !== "refused") guards.ports.place(port, mac);
    guards.ports.sync();
    return true;
  }

  async function lease({ port, mac, ip }: ArpAnswer): Promise<boolean> {
    if (floatsOn(ledger, mac, ip)) {
      const isOwn = guards.ports.claim(port, mac).kind === "first";
      if (isOwn) guards.ports.place(port, mac);
      guards.ports.sync();
      return isOwn;
    }
    const { container, vm } = await bridge.identify(mac, port);
    const use = { mac, ip, cocoon: vm && cocoon.find(vm) };
    const reuse = reuseReserved(ledger, applicantOf(use), guards);
    if (container !== undefined || !(reuse ?? awaitsStaticLease(ledger, pool, use))) return false;
    if (isClosed(mac) || !mayUse(port, mac)) return false;
    // The VM has a new MAC, and its old one still holds the address.
    if (reuse !== undefined)
      await leasing.submit("REUSE", (state, moment) => decideReuse(state, reuse, guards, moment));
    const isLeased = await submitChecked(
      leasing,
      { holders, asker: port },
      "REQUEST",
      (state, moment) => decideStatic(state, pool, use, moment),
    );
    guards.ports.sync();
    return isLeased && place(port, mac);
  }

  function leaseOnce(seen: ArpAnswer): Promise<boolean> | undefined {
    const isReserved = ledger.reservations.at(seen.ip) !== undefined;
    if (!isReserved && !resumableBy(ledger, pool, seen.mac).includes(seen.ip)) return undefined;
    const key = `${seen.mac} ${seen.ip}`;
    const attempt =
      pending.get(key) ??
      (isReserved ? lease(seen) : resume(seen))
        .catch((thrown: unknown) => {
          trouble(asError(thrown));
          return false;
        })
        .finally(() => pending.delete(key));
    pending.set(key, attempt);
    return attempt;
  }

  /** The reservation is read again inside the writer, because it may have been removed meanwhile. */
  const restore = (ip: Ip): Promise<unknown> =>
    leasing.submit<unknown>("REQUEST", (state, moment) => {
      const members = state.reservations.at(ip)?.members;
      return members === undefined
        ? unchanged(undefined)
        : decideFloat(state, pool, { ip, members, outsidePool: () => undefined }, moment);
    });

  /** A record grants addresses to a MAC. A VM that has its address from CNI may never show that MAC by DHCP. */
  async function placeCniVms(): Promise<void> {
    for (const { index, peer } of Array.from(bridge.links.all())) {
      const mac = bridge.cniPorts.get(index)?.isVm === true ? peer?.mac : undefined;
      if (mac === undefined || bridge.isPresent(mac) || !ledger.vms.ofMac(mac)) continue;
      const { container } = await bridge.identify(mac, index);
      if (container === undefined) continue;
      await leasing.submit("REQUEST", (state) => decideLearnMac(state, container, mac));
      place(index, mac);
    }
  }

  const keeper = createKeeper({
    name: "static addresses",
    period: PERIOD,
    trouble,
    async look(signal) {
      const ended = [...ledger.reservations.floating()].filter((one) =>
        needsFloatingLease(ledger, pool, one),
      );
      for (const { ip } of ended) if (gate.verdict().answer === "allocate") await restore(ip);
      await placeCniVms();
      const answers: ArpAnswer[] = [];
      const unused: Ip[] = [];
      for (const { ip, holder } of ledger.reservations.all()) {
        const held = ledger.lease(ip);
        const port = held?.mac && bridge.table.presentOn(held.mac);
        // The first start found this VM by ARP, and it has not used DHCP since.
        if (held?.adopted && held.mac && port !== undefined && !isStatic(held))
          answers.push({ port, mac: held.mac, ip });
        else if (held?.state !== "leased" && holder.kind !== "floating") unused.push(ip);
      }
      const link = bridge.links.bridge;
      const isUnseen = unused.length > 0 && (!guards.reportsSources() || hasIdleVeth());
      // A silent VM that held its address before the reservation sends no first frame.
      const awaited = unused.filter((ip) => isUnseen || ledger.holders.has(ip));
      const asked = [...new Set([...awaited, ...unreported(), ...unplaced()])];
      if (asked.length > 0 && link !== undefined) {
        const questions = asked.map((ip) => ({ wanted: ip, sender: gatewayOf(ip) }));
        const answered = (answer: ArpAnswer): void => {
          const { port, mac, ip } = answer;
          if (!asked.includes(ip) || !bridge.links.isOnBridge(bridge.links.get(port))) return;
          if (bridge.leases.holds(mac, ip)) place(port, mac);
          else void leaseOnce(answer);
        };
        await kernel.scan(link, questions, answered, signal);
      }
      for (const answer of answers) void leaseOnce(answer);
      await Promise.all(pending.values());
    },
  });
  return { ...keeper, lease: leaseOnce };
}
