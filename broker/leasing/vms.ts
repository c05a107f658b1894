// Serves a VM's DHCP request: finds its sender, asks core/decide/vm.ts, and submits the decision to the writer.

import type { Mac } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { DeclineCounts } from "#core/bridge/decline-counts.ts";
import { AddressRefused } from "#core/decide/attach-refusals.ts";
import { type GivenUp, decideDhcpDecline, decideDhcpRelease } from "#core/decide/give-up.ts";
import { applicantOf, awaitsNamedVm, isKnownMac } from "#core/decide/guest-address.ts";
import {
  type Reuse,
  decideReuse,
  fullSets,
  reuseAddress,
  reuseInPool,
  reuseReserved,
} from "#core/decide/reuse.ts";
import { type Sender, admit, takesAddress } from "#core/decide/sender.ts";
import { decideLearnMac } from "#core/decide/vm-leases.ts";
import {
  type BindRequest,
  type OfferRequest,
  addressOfGuest,
  decideBind,
  decideGuestRelease,
  decideOffer,
  nameOfRequest,
} from "#core/decide/vm.ts";
import { type BrokerError, asError } from "#core/errors.ts";
import type { BusinessEvent } from "#core/events.ts";
import type { CocoonVm, GuestLease } from "#core/ledger/lease.ts";
import { isProbePort } from "#core/ledger/probe.ts";
import { isServed } from "#core/ledger/static-hosts.ts";
import type { VmInterface } from "#core/ledger/vm.ts";
import type { Bridge, Identity } from "#broker/bridge/bridge.ts";
import type { CocoonList } from "#broker/cocoon/list.ts";
import type { BindAnswer, OfferAnswer, VmLeasing } from "#broker/dhcp/server.ts";
import type { Guards } from "#broker/guards/guards.ts";
import { awaitOwnAddress } from "./await-own-address.ts";
import type { Gate } from "./gate.ts";
import { type HolderSearch, submitChecked, untilAsked } from "./holder-check.ts";
import { PendingBinds } from "./pending-binds.ts";
import type { Leasing } from "./writer.ts";

export interface VmsOptions {
  readonly leasing: Leasing;
  readonly pool: Pool;
  readonly bridge: Bridge;
  readonly guards: Guards;
  readonly cocoon: Pick<CocoonList, "find" | "waitFor">;
  readonly gate: Gate;
  readonly emit: (event: BusinessEvent) => void;
  readonly holders?: HolderSearch | undefined;
}

/** Undefined for a relayed request. */
type Port = number | undefined;
type Eventually<Value> = Value | Promise<Value>;

const SILENCE = {
  refused: "the MAC may not use this port",
  limited: "the port has reached dhcp.leasesPerPort",
} as const;

export class Vms implements VmLeasing {
  readonly #options: VmsOptions;
  readonly #binds: PendingBinds;
  readonly #declines = new DeclineCounts();
  /** A repeated DISCOVER must not end a second lease. */
  readonly #reusing = new Map<Mac, Promise<boolean>>();

  constructor(options: VmsOptions) {
    this.#options = options;
    this.#binds = new PendingBinds(options.gate);
  }

  /** Returns a promise only when it has to wait for a commit, a namespace, Cocoon or ARP. */
  offer(request: OfferRequest, port?: number): Eventually<OfferAnswer> {
    const { leasing, bridge, guards, gate } = this.#options;
    const { mac } = request;
    if (gate.verdict().answer === "refuse") return { kind: "closed" };
    const sender = this.#admit(request, port);
    if (typeof sender === "string") return { kind: sender };
    const attached = this.#attachedLease(mac, port);
    if (attached !== undefined) return { kind: "offer", ip: attached.ip, shortened: false };
    const charge = (answer: OfferAnswer): OfferAnswer => {
      if (port !== undefined && answer.kind === "offer")
        bridge.charges.charge(port, answer.ip, mac);
      if (port !== undefined && answer.kind === "limited")
        guards.problems.dropped({ port, mac, reason: "pool-reserve" });
      // No commit follows that would store the port's first MAC.
      if (answer.kind !== "offer") guards.ports.sync();
      return answer;
    };
    const answer = this.#identify(mac, port, (cocoon) =>
      this.#offerUnused({ ...request, ...sender, cocoon }, port),
    );
    if (!(answer instanceof Promise)) return charge(answer);
    const pendingAt = takesAddress(leasing.ledger, request, []) ? port : undefined;
    bridge.charges.track(1, mac, pendingAt);
    return answer.then(charge).finally(() => bridge.charges.track(-1, mac, pendingAt));
  }

  async bind(request: BindRequest, port?: number): Promise<BindAnswer> {
    const { bridge, guards, gate } = this.#options;
    const { mac, ip } = request;
    const verdict = gate.verdict();
    if (verdict.answer === "refuse") return { kind: "silent", reason: verdict.why };
    const sender = this.#admit(request, port);
    if (typeof sender === "string") return { kind: "silent", reason: SILENCE[sender] };
    const attached = this.#attachedLease(mac, port);
    if (attached !== undefined) return this.#confirm(attached, request, port);
    bridge.charges.track(1, mac);
    if (port !== undefined) bridge.charges.charge(port, ip, mac);
    try {
      return await this.#identify(mac, port, async (cocoon, vm) => {
        const answer = await this.#bind({ ...request, ...sender, cocoon }, port);
        if (answer.kind !== "bound") return answer;
        if (port !== undefined) bridge.charges.charge(port, ip, mac);
        await guards.ports.secured(port);
        if (port !== undefined) guards.problems.served(port, mac);
        bridge.noteBound(mac, ip, vm);
        return answer;
      });
    } catch (thrown) {
      // The lease is not durable, routed or guarded. The VM hears nothing and asks again.
      return { kind: "silent", reason: asError(thrown).message };
    } finally {
      bridge.charges.track(-1, mac);
      guards.ports.sync();
    }
  }

  async release(request: GivenUp, port?: number): Promise<void> {
    const { leasing, guards } = this.#options;
    if (this.#isFromHolder(request.mac, port, "release"))
      await leasing.submit("RELEASE", (ledger, moment) =>
        decideDhcpRelease(ledger, request, moment),
      );
    guards.ports.sync();
  }

  async decline(request: GivenUp, port?: number): Promise<void> {
    const { mac } = request;
    const { leasing, pool, guards } = this.#options;
    if (
      this.#isFromHolder(mac, port, "decline") &&
      this.#declines.take(mac, leasing.moment().now)
    ) {
      await leasing.submit("DECLINE", (ledger, moment) =>
        decideDhcpDecline(ledger, pool, request, moment),
      );
      this.dropOffer(mac);
    }
    guards.ports.sync();
  }

  abandon({ mac }: { readonly mac: Mac }, port?: number): void {
    if ((this.#options.bridge.table.presentOn(mac) ?? port) === port) this.dropOffer(mac);
  }

  dropOffer(mac: Mac): void {
    const { offers } = this.#options.leasing.ledger;
    const offer = offers.of(mac);
    if (offer !== undefined) offers.drop(offer);
  }

  /** Cocoon's record of the interface. A VM waits for Cocoon only when its name could decide its address. */
  recordOf(vm: VmInterface, hasAddress: boolean): Eventually<CocoonVm | undefined> {
    const { leasing, pool, cocoon, guards, gate } = this.#options;
    const record = cocoon.find(vm);
    if (record !== undefined || hasAddress || vm.nic > 0) return record;
    if (!awaitsNamedVm(leasing.ledger, pool, guards) && gate.elsewhere?.awaitsNames() !== true)
      return undefined;
    return cocoon.waitFor(vm).then(() => cocoon.find(vm));
  }

  /** Ends a gone VM's lease for a request that was refused because of it. Returns whether the caller should try again. */
  async makeRoom(pool: Pool, refusal: BrokerError): Promise<boolean> {
    const { ledger } = this.#options.leasing;
    if (refusal instanceof AddressRefused) {
      const named = reuseAddress(ledger, pool, refusal.ip);
      return named !== undefined && this.#reuse(named);
    }
    if (refusal.code !== "pool-exhausted") return false;
    const reuse = reuseInPool(ledger, pool);
    // A later decision of the refusal's commit may have freed an address.
    return (
      (reuse !== undefined && (await this.#reuse(reuse))) || fullSets(ledger, pool).length === 0
    );
  }

  /** The lease that `attach` has made durable. It lasts as long as the port, so DHCP has nothing to write. */
  #attachedLease(mac: Mac, port: Port): GuestLease | undefined {
    const { leasing, pool, bridge } = this.#options;
    if (port === undefined || bridge.table.tiedMac(port) !== mac) return undefined;
    return leasing.ledger
      .heldByGuest(mac)
      .find(({ ip }) => bridge.leases.holds(mac, ip) && isServed(leasing.ledger, pool, ip));
  }

  #confirm({ ip, owner, pool }: GuestLease, request: BindRequest, port: Port): BindAnswer {
    const { guards, emit } = this.#options;
    const { mac, seconds } = request;
    if (request.ip !== ip) {
      const reason = `this interface is attached with ${ip}`;
      emit({ event: "dhcp.refused", mac, reason, ...nameOfRequest(request) });
      return { kind: "refused", reason };
    }
    if (port !== undefined) guards.problems.served(port, mac);
    // The guest does not wait for the log.
    setImmediate(emit, { event: "lease.bound", ip, owner, pool, renewed: true });
    return { kind: "bound", ip, seconds };
  }

  /** Checks the request against its port, and puts an admitted MAC on that port. */
  #admit(request: OfferRequest | BindRequest, port: Port): Sender | "refused" | "limited" {
    const { leasing, bridge, guards, holders } = this.#options;
    const { macCheck, limit } = bridge.options;
    const { mac } = request;
    holders?.catchUp();
    if (port === undefined) return macCheck && bridge.isPresent(mac) ? "refused" : {};
    const verdict = guards.ports.claim(port, mac);
    const [held, remaining] = [bridge.leases.of(mac), bridge.charges.remaining(port)];
    const admission = admit(leasing.ledger, request, { verdict, macCheck, held, remaining });
    if (admission === "limited") guards.problems.limited(port, mac, limit, nameOfRequest(request));
    if (admission === "refused" && verdict.kind === "refused" && verdict.reason !== "no-port")
      guards.problems.dropped({ port, mac, reason: verdict.reason });
    if (admission !== "admitted") return admission;
    if (verdict.kind !== "refused") guards.ports.place(port, mac);
    const probe = isProbePort(bridge.links.get(port)?.name);
    return { additional: verdict.kind !== "first" && limit > 0, probe };
  }

  /** Calls `serve` with Cocoon's record of the sender, at once if there is nothing to wait for. */
  #identify<Answer>(
    mac: Mac,
    port: Port,
    serve: (cocoon: CocoonVm | undefined, vm?: VmInterface) => Eventually<Answer>,
  ): Eventually<Answer> {
    const { leasing, pool, bridge, gate } = this.#options;
    const { ledger } = leasing;
    const fetch: typeof serve = (cocoon, vm) =>
      awaitOwnAddress(gate, ledger, pool, { mac, cocoon })?.then(() => serve(cocoon, vm)) ??
      serve(cocoon, vm);
    const proceed = ({ vm }: Identity): Eventually<Answer> => {
      if (vm === undefined) return fetch(undefined);
      const hasAddress = isKnownMac(ledger, pool, mac) || ledger.offers.of(mac) !== undefined;
      const record = this.recordOf(vm, hasAddress);
      return record instanceof Promise
        ? record.then((found) => fetch(found, vm))
        : fetch(record, vm);
    };
    const identity = bridge.identify(mac, port);
    if (!(identity instanceof Promise)) return proceed(identity);
    return identity.then(async ({ container, vm }) => {
      if (container !== undefined && addressOfGuest(ledger, pool, mac) === undefined)
        await leasing.submit("REQUEST", (state) => decideLearnMac(state, container, mac));
      return proceed({ vm });
    });
  }

  /** The offer holds its address during the question. It moves on when a holder answers. */
  #offerUnused(request: OfferRequest, port: Port): Eventually<OfferAnswer> {
    const { leasing, pool, holders } = this.#options;
    if (holders?.mustAsk(port) !== true) return this.#offer(request);
    return untilAsked(holders, pool, async (mayGive) => {
      const answer = await this.#offer(request);
      const offered = answer.kind === "offer" ? [answer.ip] : [];
      mayGive(offered.filter((ip) => leasing.ledger.lease(ip)?.state !== "leased"));
      return answer;
    });
  }

  #offer(request: OfferRequest, mayReuse = true): Eventually<OfferAnswer> {
    const { leasing, pool, guards, gate, emit } = this.#options;
    const { mac } = request;
    const isClosed = gate.verdict(mac).answer !== "allocate";
    let room = isClosed || !mayReuse ? undefined : this.#reusing.get(mac);
    if (room === undefined) {
      const node = { isClosed, vms: mayReuse ? guards : undefined };
      const { outcome, events } = decideOffer(
        leasing.ledger,
        pool,
        request,
        node,
        leasing.moment(),
      );
      for (const event of events) emit(event);
      if (outcome.kind !== "reuse") return outcome;
      room = this.#reuse(outcome.reuse).finally(() => this.#reusing.delete(mac));
      this.#reusing.set(mac, room);
    }
    // Another request may take the freed address first. Each round ends a lease, so the rounds are finite.
    return room.then((isFreed) => this.#offer(request, isFreed));
  }

  async #bind(request: BindRequest, asker: Port): Promise<BindAnswer> {
    const { leasing, pool, guards, gate, holders } = this.#options;
    const { mac, ip, mode } = request;
    // A client that remembers its lease starts without a DISCOVER.
    if (mode === "init-reboot" && gate.verdict(mac).answer === "allocate") {
      const reuse = reuseReserved(leasing.ledger, applicantOf(request), guards);
      if (reuse !== undefined) await this.#reuse(reuse);
    }
    using pending = this.#binds.begin(mac, ip, addressOfGuest(leasing.ledger, pool, mac) === ip);
    let reason = pending.refusal();
    if (reason !== undefined) return { kind: "silent", reason };
    const outcome = await submitChecked(leasing, { holders, asker }, "REQUEST", (ledger, moment) =>
      decideBind(ledger, pool, request, moment),
    );
    // The node may have closed meanwhile. The VM must not count as the holder when it asks again.
    reason = pending.refusal();
    if (reason !== undefined && outcome.kind === "bound")
      await leasing.submit("RELEASE", (ledger, moment) =>
        decideGuestRelease(ledger, mac, ip, moment, "moved"),
      );
    if (reason !== undefined) return { kind: "silent", reason };
    if (outcome.kind !== "bound") return outcome;
    pending.told();
    this.dropOffer(mac);
    return outcome;
  }

  #reuse(reuse: Reuse): Promise<boolean> {
    const { leasing, guards } = this.#options;
    return leasing.submit("REUSE", (ledger, moment) => decideReuse(ledger, reuse, guards, moment));
  }

  /** Whether the message may end a lease. Reports one that another port sent with this MAC. */
  #isFromHolder(mac: Mac, port: Port, message: "release" | "decline"): boolean {
    const { bridge, guards } = this.#options;
    const isOwn =
      port === undefined
        ? bridge.table.placement(mac) === undefined
        : guards.ports.claim(port, mac).kind !== "refused";
    if (!isOwn) guards.problems.spoofed(port, mac, message);
    const attached = this.#attachedLease(mac, port);
    if (attached !== undefined && message === "decline") {
      const reason = `the VM declines ${attached.ip}, which it is attached with`;
      this.#options.emit({ event: "dhcp.refused", mac, reason });
    }
    // Only its manager ends an attached VM's lease.
    return isOwn && attached === undefined;
  }
}
