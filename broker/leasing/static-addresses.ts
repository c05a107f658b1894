// Task: leases a reserved address to its VM as soon as that VM uses it without DHCP.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { applicantOf } from "#core/decide/guest-address.ts";
import { unchanged } from "#core/decide/effects.ts";
import { decideReuse, reuseReserved } from "#core/decide/reuse.ts";
import {
  awaitsStaticLease,
  decideFloat,
  decideStatic,
  floatsOn,
  needsFloatingLease,
} from "#core/decide/static-address.ts";
import { asError } from "#core/errors.ts";
import { isStatic } from "#core/ledger/static-lease.ts";
import { SECOND } from "#core/time.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import type { CocoonList } from "#broker/cocoon/list.ts";
import type { Guards } from "#broker/guards/guards.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { ArpAnswer, PortKernel } from "#broker/node/port-kernel.ts";
import type { Gate } from "./gate.ts";
import type { Leasing } from "./writer.ts";

const PERIOD = 10 * SECOND;

export interface StaticAddressesOptions {
  readonly leasing: Leasing;
  readonly pool: Pool;
  readonly bridge: Bridge;
  readonly guards: Guards;
  readonly cocoon: Pick<CocoonList, "find">;
  readonly gate: Gate;
  readonly kernel: Pick<PortKernel, "scan">;
  readonly gatewayOf: (ip: Ip) => Ip;
  readonly trouble: (error: Error) => void;
}

/** The source check reports the VM's first frame. Where it cannot, the task asks by ARP for the unused reservations. */
export function createStaticAddresses(options: StaticAddressesOptions): Keeper {
  const { leasing, pool, bridge, guards, cocoon, gate, kernel, gatewayOf, trouble } = options;
  const { ledger } = leasing;
  /** By `MAC IP`. A port reports at most 32 frames at once. */
  const pending = new Map<string, Promise<boolean>>();

  const mayUse = (port: number, mac: Mac): boolean =>
    guards.ports.claim(port, mac).kind !== "refused" || !bridge.options.macCheck;

  /** A veth is not checked until it has a lease, so its frames are not reported. */
  const hasIdleVeth = (): boolean =>
    Iterator.from(bridge.links.all()).some(
      ({ peer }) => peer?.mac !== undefined && bridge.leases.of(peer.mac).length === 0,
    );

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
    if ((gate.stopped?.() ?? gate.closed(mac)) !== undefined || !mayUse(port, mac)) return false;
    // The VM has a new MAC, and its old one still holds the address.
    if (reuse !== undefined)
      await leasing.submit("REUSE", (state, moment) => decideReuse(state, reuse, guards, moment));
    const isLeased = await leasing.submit("REQUEST", (state, moment) =>
      decideStatic(state, pool, use, moment),
    );
    if (isLeased && guards.ports.claim(port, mac).kind !== "refused") guards.ports.place(port, mac);
    guards.ports.sync();
    return isLeased;
  }

  function leaseOnce(seen: ArpAnswer): Promise<boolean> | undefined {
    if (ledger.reservations.at(seen.ip) === undefined) return undefined;
    const key = `${seen.mac} ${seen.ip}`;
    const attempt =
      pending.get(key) ??
      lease(seen)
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

  guards.onUnleased(leaseOnce);
  return createKeeper({
    name: "static addresses",
    period: PERIOD,
    trouble,
    async look(signal) {
      const ended = [...ledger.reservations.floating()].filter((one) =>
        needsFloatingLease(ledger, pool, one),
      );
      for (const { ip } of ended)
        if ((gate.stopped?.() ?? gate.closed()) === undefined) await restore(ip);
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
      if (unused.length > 0 && link !== undefined && (!guards.reportsSources() || hasIdleVeth())) {
        const questions = unused.map((ip) => ({ wanted: ip, sender: gatewayOf(ip) }));
        const answered = (answer: ArpAnswer): void => {
          if (unused.includes(answer.ip) && bridge.links.isOnBridge(bridge.links.get(answer.port)))
            void leaseOnce(answer);
        };
        await kernel.scan(link, questions, answered, signal);
      }
      for (const answer of answers) void leaseOnce(answer);
      await Promise.all(pending.values());
    },
  });
}
