// Answers /v1/reservations: checks a request, commits it, and reports whether each reservation is in effect.

import * as z from "zod/mini";
import {
  type ReservationAnswer,
  type ReservationHandlers,
  type ReservationRequest,
  reservationRequest,
} from "#api/reservations.ts";
import { type Ip, ipv4ToUint } from "#core/address/address.ts";
import { siteOfPool, spareAddressFault, staticHostFault } from "#core/address/node-site.ts";
import type { Pool } from "#core/address/range.ts";
import { decideFloatVms } from "#core/decide/float-vms.ts";
import { decideReserve, decideUnreserve, describeUser, leasesOf } from "#core/decide/reserve.ts";
import { decideReserveNamed, findVm, macsOfVm } from "#core/decide/vm-record.ts";
import { BrokerError } from "#core/errors.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { Reservation } from "#core/ledger/reservations.ts";
import { isServed } from "#core/ledger/static-hosts.ts";
import { isFloating, isStatic } from "#core/ledger/static-lease.ts";
import { userOf } from "#core/ledger/vm.ts";
import { shellWord } from "#core/shell-word.ts";
import { isOfPool } from "#core/space/pool.ts";
import { createHostImport } from "./import-hosts.ts";
import { type VmHandlerOptions, createVmHandlers } from "./vm-handlers.ts";
import { readIp, readList, readMac, readName } from "./vm-input.ts";

export interface ReservationOptions extends Omit<VmHandlerOptions, "site"> {
  readonly pool: Pool;
  readonly vms: { makeRoom(pool: Pool, refusal: BrokerError): Promise<boolean> };
  /** Whether Cocoon's daemon supplies VM names now. */
  readonly hasVmNames: () => boolean;
  /** Default: the pool alone. */
  readonly site?: VmHandlerOptions["site"];
}

type Reserve = () => Promise<Reservation | BrokerError>;

export function createReservationHandlers(options: ReservationOptions): ReservationHandlers {
  const { leasing, effects, pool, vms, site = async () => siteOfPool(pool) } = options;
  const { ledger } = leasing;

  async function floating(request: ReservationRequest): Promise<Reserve> {
    const members = readList(request.floating ?? [], "VMs", (text) => {
      const { name, mac } = findVm(ledger, readName(text));
      return mac === undefined ? name : readMac(mac);
    });
    const ip = request.ip === undefined ? undefined : readIp(request.ip);
    const known = await site();
    return () =>
      leasing.submit("REQUEST", (state, moment) =>
        decideFloatVms(
          state,
          pool,
          { ip, members, outsidePool: (one) => spareAddressFault(known, one) },
          moment,
        ),
      );
  }

  async function single({
    mac: text,
    vm,
    cluster,
    ...request
  }: ReservationRequest): Promise<Reserve> {
    const ip = request.ip === undefined ? undefined : readIp(request.ip);
    const found = vm === undefined ? undefined : findVm(ledger, readName(vm));
    // `vm` may hold the MAC of a VM without a name.
    const unnamed = text === undefined ? found?.mac : undefined;
    if (unnamed !== undefined && cluster === true) throw needsName(unnamed);
    const name = unnamed === undefined ? found?.name : undefined;
    const given = text ?? unnamed;
    const mac = given === undefined ? undefined : readMac(given);
    const known = ip === undefined || isOfPool(pool, ip) ? undefined : await site();
    const outsidePool = known && ((one: Ip) => staticHostFault(known, one));
    return () =>
      leasing.submit("RESERVE", (state) => {
        if (mac === undefined)
          return decideReserve(state, pool, {
            ip,
            cluster,
            outsidePool,
            holder: { kind: "vm", name: name ?? "" },
          });
        return name === undefined
          ? decideReserve(state, pool, { ip, outsidePool, holder: { kind: "mac", name: mac } })
          : decideReserveNamed(state, pool, { ip, outsidePool, name, mac });
      });
  }

  return {
    vms: createVmHandlers({ ...options, site }),
    importHosts: createHostImport({ ...options, site }, pool),
    list: () =>
      [...ledger.reservations.all()]
        .toSorted((one, other) => ipv4ToUint(one.ip) - ipv4ToUint(other.ip))
        .map((reservation) => reservationView(options, reservation)),
    async add(body, send) {
      const request = readRequest(body);
      const reserve = await (request.floating === undefined ? single(request) : floating(request));
      let outcome = await reserve();
      while (outcome instanceof BrokerError && (await vms.makeRoom(pool, outcome)))
        outcome = await reserve();
      if (outcome instanceof BrokerError) throw outcome;
      const reservation = outcome;
      await effects.reply(["RESERVE"], () => send(reservationView(options, reservation)));
    },
    async remove(text, send) {
      const ip = readIp(text);
      const lease = ledger.lease(ip);
      // Only FORGET may change routes and leases.json.
      const verb =
        lease !== undefined && (isStatic(lease) || isFloating(lease)) ? "FORGET" : "RESERVE";
      const removed = await leasing.submit(verb, (state, moment) =>
        decideUnreserve(state, ip, moment),
      );
      if (removed === undefined)
        throw new BrokerError("unknown-lease", `${ip} is not reserved`, {
          hint: "see cocoon-net reserve --list",
        });
      await effects.reply([verb], () => send({ ...holderView(ledger, removed), state: "removed" }));
    },
  };
}

export function holderView(
  { vms }: Ledger,
  { ip, holder, members = [], cluster }: Reservation,
): Omit<ReservationAnswer, "state"> {
  if (holder.kind === "floating") return { ip, floating: [...members] };
  if (holder.kind === "mac") return { ip, mac: holder.name, vm: vms.ofMac(holder.name)?.name };
  return { ip, mac: vms.get(holder.name)?.macs[0], vm: holder.name, cluster };
}

function reservationView(options: ReservationOptions, reservation: Reservation): ReservationAnswer {
  const [state, detail] = stateOf(options, reservation);
  return { ...holderView(options.leasing.ledger, reservation), state, detail };
}

function stateOf(
  { leasing: { ledger }, pool, hasVmNames }: ReservationOptions,
  { ip, holder, lastUser, members = [] }: Reservation,
): readonly [state: string, detail?: string | undefined] {
  const lease = ledger.lease(ip);
  if (holder.kind === "floating") {
    if (lease === undefined || !isFloating(lease))
      return [
        "unavailable",
        "its lease was ended; the broker restores it when the address is free",
      ];
    const unknown = members.find((name) => macsOfVm(ledger, name).length === 0);
    if (unknown === undefined) return ["leased"];
    const mac = ledger.names.ofHostname(unknown)[0]?.mac ?? "MAC";
    const command = `cocoon-net vm set ${shellWord(unknown)} --mac ${mac}`;
    return ["waiting", `no VM has the trusted name ${unknown} yet; to name one, run ${command}`];
  }
  const [own] = leasesOf(ledger, pool, holder);
  if (!isServed(ledger, pool, ip)) return ["unavailable", "the address has left this node's pool"];
  if (lease?.state === "quarantined") return ["unavailable", "the address is quarantined"];
  if (lease?.state === "leased")
    return own === lease || userOf(lease.owner) === lastUser
      ? ["leased", describeUser(lease)]
      : ["unavailable", `leased to ${describeUser(lease)}`];
  const [mac] = holder.kind === "mac" ? [holder.name] : macsOfVm(ledger, holder.name);
  const rival = mac && ledger.holders.rivalOf(ip, mac);
  if (rival) return ["unavailable", `the address is in use on port ${rival.ports.join(", ")}`];
  if (own !== undefined) {
    const until = own.attachment === undefined ? "it restarts its network" : "it is recreated";
    return ["waiting", `the VM keeps ${own.ip} until ${until}`];
  }
  if (holder.kind === "mac" || ledger.vms.get(holder.name)?.macs.length) return ["waiting"];
  const [namesake] = ledger.names.ofHostname(holder.name);
  if (namesake !== undefined) {
    const name = shellWord(holder.name);
    const command = `cocoon-net reserve --remove ${ip} && cocoon-net reserve --vm ${name} --mac ${namesake.mac}`;
    const what = `the VM on ${namesake.ip} chose the name ${name} itself, so the name is untrusted and this reservation does not apply to it`;
    return ["waiting", `${what}; to reserve that VM's address, run ${command}`];
  }
  return hasVmNames()
    ? ["waiting"]
    : ["waiting", "VM names are unknown: start cocoon daemon, or use cocoon-net leases --label"];
}

const needsName = (mac: string): BrokerError =>
  new BrokerError(
    "invalid-request",
    `a cluster reservation needs the VM's name, and this node has no name for ${mac}`,
    {
      hint: `give the name with --vm; to name the VM, run cocoon-net vm set NAME --mac ${mac} on its node`,
    },
  );

function readRequest(body: unknown): ReservationRequest {
  const { data, error } = z.safeParse(reservationRequest, body);
  const [key] = error?.issues[0]?.path ?? [];
  if (key === "cluster" || key === "ip")
    throw new BrokerError("invalid-request", `\`${key}\` has the wrong type`, {
      hint: 'send, for example, {"vm": "db-1", "ip": "10.77.100.7", "cluster": true}',
    });
  const isSingle = (data?.mac ?? data?.vm) !== undefined;
  if (
    data === undefined ||
    data.floating?.length === 0 ||
    isSingle === (data.floating !== undefined)
  )
    throw new BrokerError(
      "invalid-request",
      "a reservation needs a MAC, a VM name or both as text, or else a list of VM names in `floating`",
      { hint: 'send {"mac": "52:54:00:12:34:56"} or {"vm": "db-1"}, and optionally "ip"' },
    );
  if (data.cluster === true && (data.vm === undefined || data.mac !== undefined))
    throw new BrokerError("invalid-request", "only a reservation by name can follow its VM", {
      hint: "give the VM's name alone; cocoon-net vm set names its MAC on each node",
    });
  return data;
}
