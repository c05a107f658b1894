// Attaches and detaches a VM's ports. A port joins the bridge after its lease, guards and route stand, and leaves it before they go.

import { type Ip, type Mac, macFromBytes } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { unchanged } from "#core/decide/effects.ts";
import { unlessUnenforceable } from "#core/decide/policy-obstacle.ts";
import { decideReuse, reuseReserved } from "#core/decide/reuse.ts";
import { type NicRequest, type PortSite, chooseNic } from "#core/decide/vm-nic.ts";
import { portOfOtherManager } from "#core/decide/vm-port-refusals.ts";
import {
  type AttachVmRequest,
  type AttachedNic,
  applicantOfNic,
  decideAttachVm,
  decideDeletedPorts,
  decideDetachVm,
} from "#core/decide/vm-ports.ts";
import { BrokerError, inWords } from "#core/errors.ts";
import { ownerInWords } from "#core/ledger/lease.ts";
import { concernsLease, putVm } from "#core/ledger/record.ts";
import type { VmPort, VmRecord } from "#core/ledger/vm-records.ts";
import { shellWord } from "#core/shell-word.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import type { Guards } from "#broker/guards/guards.ts";
import type { PluggableLink, PortPlugs } from "#broker/node/port-kernel.ts";
import type { Gate } from "./gate.ts";
import { type HolderSearch, submitChecked } from "./holder-check.ts";
import type { Vms } from "./vms.ts";
import type { Leasing } from "./writer.ts";

/** How often one call leases an address that is lost before the answer. */
const MAX_LOSSES = 3;

export interface PortAttacherOptions {
  readonly leasing: Leasing;
  readonly pool: Pool;
  readonly bridge: Bridge;
  readonly guards: Guards;
  readonly vms: Pick<Vms, "makeRoom" | "dropOffer">;
  readonly gate: Gate;
  readonly plugs: PortPlugs;
  readonly holders?: HolderSearch | undefined;
  readonly warn: (message: string) => void;
  /** The lease time. */
  readonly seconds: () => number;
  readonly policies: {
    /** Resolves when the kernel enforces every commit so far. */
    enforced(): Promise<void>;
    routers(): readonly Ip[];
  };
}

export type PortRequest = Omit<NicRequest, "port"> & { readonly port: string };

export interface AttachedPort extends AttachedNic {
  readonly portMtu: number;
}

export class PortAttacher {
  readonly #options: PortAttacherOptions;
  readonly #site: PortSite;
  /** The last call for each VM that has one in progress. */
  readonly #calls = new Map<string, Promise<unknown>>();

  constructor(options: PortAttacherOptions) {
    this.#options = options;
    this.#site = siteOf(options.bridge);
  }

  attach(request: PortRequest): Promise<AttachedPort> {
    return this.#inTurn(request.name, () => this.#attach(request));
  }

  /** Without `port`, all ports of the VM. Returns the released addresses. */
  detach(name: string, port?: string): Promise<readonly Ip[]> {
    const { leasing, bridge, guards } = this.#options;
    const nameOf = (one: VmPort): string | undefined =>
      bridge.attached.exists(one) ? bridge.links.get(one.index)?.name : one.name;
    return this.#inTurn(name, () => {
      bridge.links.catchUp();
      // The address of a migrated VM follows it only if its departure was seen before its lease ended.
      for (const mac of leasing.ledger.vms.get(name)?.macs ?? []) bridge.runsOn(mac);
      guards.ports.sync();
      return this.#detach(name, (one) => port === undefined || nameOf(one) === port);
    });
  }

  /** A detach between the commit and the plugging of an attach would leave a port on the bridge. */
  #inTurn<Result>(name: string, work: () => Promise<Result>): Promise<Result> {
    const result = (this.#calls.get(name) ?? Promise.resolve()).then(work);
    const last: Promise<unknown> = Promise.allSettled([result]).then(
      () => this.#calls.get(name) === last && this.#calls.delete(name),
    );
    this.#calls.set(name, last);
    return result;
  }

  async #attach(given: PortRequest): Promise<AttachedPort> {
    const { leasing, bridge, guards, vms, seconds } = this.#options;
    const link = this.#findPort(given.port);
    await this.#refuseOtherManagers(link);
    if (bridge.attached.isDeleted(link.index))
      await leasing.submit("LABEL", (state) =>
        decideDeletedPorts(state, bridge.attached.deleted()),
      );
    const request = { ...given, port: bridge.attached.idOf(link), seconds: seconds() };
    const before = leasing.ledger.vms.get(given.name);
    const leased = new Set(before?.macs.filter((mac) => bridge.leases.of(mac).length > 0));
    if (given.mac !== undefined && bridge.leases.of(given.mac).length > 0) leased.add(given.mac);
    using _changing = this.#change([link.index]);
    try {
      const attached = await this.#lease(request);
      vms.dropOffer(attached.mac);
      await guards.ports.secured(link.index);
      await this.#options.policies.enforced();
      // The node may have closed meanwhile, and the address may then be another node's.
      this.#refuseWhenClosed(attached.mac, attached.isNewLease);
      this.#plug(link);
      return { ...attached, portMtu: link.mtu };
    } catch (thrown) {
      // The caller gets the first error.
      await this.#undo(request, link, before, leased).catch((cause: unknown) =>
        this.#options.warn(
          `the failed attach of ${link.name} was not undone: ${inWords(cause)}; its lease and record end when the port is deleted`,
        ),
      );
      throw thrown;
    }
  }

  #findPort(name: string): PluggableLink {
    const { bridge, plugs } = this.#options;
    const refusal = (message: string, hint: string): BrokerError =>
      new BrokerError("invalid-request", message, { hint });
    const create = `ip tuntap add ${shellWord(name)} mode tap`;
    const link = plugs.find(name);
    if (link === undefined)
      throw refusal(`the node has no interface ${name}`, `create the port first: ${create}`);
    if (!["tun", "veth"].includes(link.kind) || link.mac === undefined)
      throw refusal(
        `${name} is neither a tap nor a veth`,
        "give the VM's tap, or its veth's host end",
      );
    // The port of a deleted VM may have had this name, or this VM's MAC.
    bridge.links.catchUp();
    bridge.links.refresh(link.index);
    if (link.master !== undefined && !bridge.links.isOnBridge(link))
      throw refusal(
        `${name} is a port of ${bridge.links.get(link.master)?.name ?? "another bridge"}`,
        `if it is this VM's, take it off first: ip link set ${shellWord(name)} nomaster`,
      );
    if (link.master === undefined && plugs.hasAddress(link.index))
      throw refusal(
        `the node has an address on ${name}, which would stop working on the bridge`,
        "give a port without an address",
      );
    return link;
  }

  async #refuseOtherManagers({ index, name }: PluggableLink): Promise<void> {
    const { bridge } = this.#options;
    if (bridge.table.tiedMac(index) !== undefined) return;
    const { container, vm } = await bridge.behind(index);
    const listed = vm && bridge.options.cocoon.find(vm);
    if (listed !== undefined)
      throw portOfOtherManager(name, `Cocoon's VM ${JSON.stringify(listed.name)}`);
    if (container !== undefined) throw portOfOtherManager(name, ownerInWords(container));
  }

  async #lease(request: AttachVmRequest): Promise<AttachedNic> {
    const { leasing, pool, bridge, guards, vms, gate, holders, policies } = this.#options;
    const { ledger } = leasing;
    const { name, port } = request;
    // The kernel reports a lost carrier up to a second late.
    for (const mac of [...(ledger.vms.get(name)?.macs ?? []), request.mac ?? []].flat())
      bridge.runsOn(mac);
    // Nothing is fetched or reused for a request that will be refused.
    const nic = chooseNic(ledger, request, this.#site);
    if (nic instanceof BrokerError) throw nic;
    const hasLease = ledger.heldByGuest(nic.mac).length > 0;
    this.#refuseWhenClosed(nic.mac, !hasLease && request.incoming !== true);
    if (request.incoming !== true && !(nic.isRepeat && hasLease)) {
      await gate.elsewhere?.bring({
        mac: hasLease ? undefined : nic.mac,
        name: nic.macs[0] === nic.mac ? name : undefined,
        isAttaching: true,
      });
      const reuse = reuseReserved(ledger, applicantOfNic(name, nic), guards);
      if (reuse !== undefined && request.ip === undefined)
        await leasing.submit("REUSE", (state, moment) => decideReuse(state, reuse, guards, moment));
    }
    holders?.catchUp();
    const site = { ...this.#site, newMac: () => nic.mac };
    for (let losses = 0; ;) {
      const outcome = await submitChecked(
        leasing,
        { holders, asker: port.index },
        "REQUEST",
        (state, moment) =>
          unlessUnenforceable(
            state,
            decideAttachVm(state, pool, request, site, moment),
            policies.routers(),
          ),
      );
      if (outcome instanceof BrokerError) {
        // Another request may take the freed address first. Each round ends a lease, so the rounds are finite.
        if (await vms.makeRoom(pool, outcome)) continue;
        throw outcome;
      }
      // The VM counted as gone until the commit, so a later decision of that commit may have reused its address.
      if (outcome.ip === undefined || bridge.leases.holds(outcome.mac, outcome.ip)) return outcome;
      if (++losses === MAX_LOSSES)
        throw new BrokerError("overloaded", `the lease of ${outcome.ip} ended at once`, {
          hint: `try again; to see what ended it: cocoon-net why ${outcome.ip}`,
        });
    }
  }

  #refuseWhenClosed(mac: Mac, needsAddress: boolean): void {
    const { answer, why } = this.#options.gate.verdict(mac);
    if (answer === "allocate" || (answer === "renew" && !needsAddress)) return;
    throw new BrokerError("not-ready", `this node allocates no addresses: ${why}`, {
      hint: "start the VM on another node; cocoon-net status shows this node's state",
    });
  }

  /** The port's flags can be set only on the bridge, so it comes up last. */
  #plug(link: PluggableLink): void {
    const { bridge, guards, plugs } = this.#options;
    const { links } = bridge;
    if (links.bridge === undefined)
      throw new BrokerError("not-ready", `the bridge ${bridge.options.name} does not exist`, {
        hint: "try again; the broker is making it anew",
      });
    if (!links.isOnBridge(link)) plugs.setMaster(link, links.bridge.index);
    links.refresh(link.index);
    guards.ports.sync();
    if (link.up) return;
    plugs.setUp(link);
    links.refresh(link.index);
  }

  /** Puts the record back, and ends the lease unless its MAC is in `leased`. */
  async #undo(
    { name, port }: AttachVmRequest,
    link: PluggableLink,
    before: VmRecord | undefined,
    leased: ReadonlySet<Mac>,
  ): Promise<void> {
    const { leasing, plugs } = this.#options;
    const { vm, port: tied } = leasing.ledger.vms.atPort(port) ?? {};
    if (vm?.name !== name || vm === before || tied === undefined) return;
    if (link.master === undefined) plugs.setMaster(link, undefined);
    await leasing.submit("FORGET", (ledger, moment) => {
      const undone = decideDetachVm(ledger, name, ({ mac }) => mac === tied.mac, moment);
      const record = undone.changes.filter((change) => !concernsLease(change));
      const restored = before === undefined ? record : [putVm(before)];
      return leased.has(tied.mac)
        ? { ...unchanged([]), changes: restored }
        : { ...undone, changes: [...undone.changes, ...restored] };
    });
  }

  async #detach(name: string, isMeant: (port: VmPort) => boolean): Promise<readonly Ip[]> {
    const { leasing, bridge, plugs } = this.#options;
    const { links, attached } = bridge;
    const plugged = (leasing.ledger.vms.get(name)?.ports ?? [])
      .filter((port) => isMeant(port) && attached.exists(port))
      .flatMap(({ index }) => links.get(index) ?? [])
      .filter((link) => links.isOnBridge(link));
    using _changing = this.#change(plugged.map(({ index }) => index));
    // On the bridge, a VM that still runs would get its address again.
    for (const link of plugged) plugs.setMaster(link, undefined);
    try {
      return await leasing.submit("FORGET", (ledger, moment) =>
        decideDetachVm(ledger, name, isMeant, moment),
      );
    } catch (thrown) {
      for (const link of plugged) plugs.setMaster(link, link.bridge);
      throw thrown;
    }
  }

  /** Until the result is disposed, the ports are not reported as off the bridge. */
  #change(indexes: readonly number[]): Disposable {
    const { bridge, guards } = this.#options;
    for (const index of indexes) bridge.attached.changing.add(index);
    return {
      [Symbol.dispose]() {
        for (const index of indexes) {
          bridge.attached.changing.delete(index);
          bridge.links.refresh(index);
        }
        guards.ports.sync();
      },
    };
  }
}

function siteOf({ attached, table, links }: Bridge): PortSite {
  return {
    exists: (port) => attached.exists(port),
    holderOf: (mac) =>
      links.get(mac === links.bridge?.mac ? links.bridge.index : (table.holder(mac) ?? 0)),
    runningOn: (index) => (table.isOccupied(index) ? table.occupant(index)?.first : undefined),
    // Locally administered, with 40 random bits. The placeholders of floating addresses begin with 02.
    newMac: () => macFromBytes(crypto.getRandomValues(new Uint8Array(6)).fill(0x06, 0, 1)),
  };
}
