// Reports dropped frames and ports that left the bridge: as an event, and as a problem for `status` and `doctor` while it lasts.

import type { Ip, Mac } from "#core/address/address.ts";
import { type NodeSite, siteOfPool } from "#core/address/node-site.ts";
import { BoundedMap } from "#core/bounded-map.ts";
import type { BusinessEvent, PortDropReason } from "#core/events.ts";
import { MINUTE, type Millis, SECOND } from "#core/time.ts";
import { problemOf } from "#core/problems/table.ts";
import type { Report } from "#core/problems/row.ts";
import { asError } from "#core/errors.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import { TokenBuckets } from "#broker/dhcp/token-buckets.ts";
import type { ProblemReport } from "#broker/telemetry/health.ts";
import { sourceProblem } from "./source-problems.ts";

/** One event a minute for each port and cause. */
const EVENTS = { burst: 1, perSecond: 1 / 60, keys: 4_096 };
/** A drop is listed for this long after it last happened. A VM that is cut off may give up sending, so its drop stays longer. */
const LISTED_FOR = { working: MINUTE, cutOff: 5 * MINUTE };
const LISTED_LIMIT = 64;
/** The host's networks are read at most this often. */
const SITE_LIFETIME = 10 * SECOND;
/** A clone causes these until it has left the MAC and the address of its snapshot. */
const OF_CLONES: ReadonlySet<string> = new Set([
  "mac-in-use",
  "mac-known",
  "mac-foreign",
  "address",
]);

export interface Drop {
  readonly port: number;
  readonly mac: Mac;
  readonly reason: PortDropReason;
  readonly ip?: Ip | undefined;
  /** The frame's source, if that is the twin of `ip`. */
  readonly twin?: Ip | undefined;
  /** The MAC that has leased `ip`. */
  readonly lessee?: Mac | undefined;
  /** The target, if the frame is an ARP request. */
  readonly askedFor?: Ip | undefined;
  /** The VLAN ID or the EtherType. */
  readonly number?: number | undefined;
  /** The frame opens no connection: it is a TCP segment without SYN. */
  readonly isLeftover?: boolean | undefined;
}

export interface PortProblemsOptions {
  readonly bridge: Pick<
    Bridge,
    "table" | "links" | "leases" | "options" | "cniPorts" | "hasAddress"
  >;
  readonly learnedPort: (mac: Mac) => number | undefined;
  readonly now: () => Millis;
  readonly emit: (event: BusinessEvent) => void;
}

interface Listed extends Pick<Drop, "port" | "mac" | "ip"> {
  readonly report: () => Report;
  /** The port is attached, and its guest had not sent with its own MAC yet. */
  readonly isWaking?: boolean;
  readonly at: Millis;
  readonly cause: string;
  /** The port's epoch at the time. */
  readonly epoch: number | undefined;
}

export class PortProblems {
  readonly #options: PortProblemsOptions;
  readonly #events = new TokenBuckets(EVENTS);
  readonly #dailyEvents = new TokenBuckets({ ...EVENTS, perSecond: 1 / 86_400 });
  readonly #drops = new BoundedMap<string, Listed>(LISTED_LIMIT);
  readonly #detached = new Map<number, ProblemReport>();
  #site: NodeSite | undefined;
  #reading: { readonly at: Millis; readonly done: Promise<unknown> } | undefined;
  /** The networks that no VM may send from. Only the pool is known until the node is set up. */
  readSite: (() => Promise<NodeSite>) | undefined;

  constructor(options: PortProblemsOptions) {
    this.#options = options;
  }

  dropped(drop: Drop): void {
    const { port, mac, reason, ip } = drop;
    const first = this.#explain(drop);
    // The remedy for an address depends on the VM's record, which may change while the drop is listed.
    const report = reason === "address" ? () => this.#explain(drop) : () => first;
    // Healthy VMs send LLDP all day, and a NAT inside a VM lets late segments of closed connections out unchanged.
    const isHarmless = reason === "protocol" || (drop.isLeftover === true && this.#works(port));
    const isWaking = reason === "mac-foreign" && !this.#usesOwnMac(port);
    if (!isHarmless) this.#list(reason, { port, mac, ip, report, isWaking });
    const emit = (): void => {
      const { why, next } = report();
      const event = {
        event: "port.dropped",
        port: this.#name(port),
        mac,
        reason,
        why,
        next,
      } as const;
      this.#emit(isHarmless ? "harmless" : reason, ip === undefined ? event : { ...event, ip });
    };
    const reading = reason === "address" ? this.#refreshSite() : undefined;
    if (reading === undefined) emit();
    else void reading.then(emit);
  }

  /** After a failed read, the last site stays. */
  #refreshSite(): Promise<unknown> | undefined {
    const at = this.#options.now();
    if (this.readSite !== undefined && at - (this.#reading?.at ?? -Infinity) > SITE_LIFETIME)
      this.#reading = { at, done: this.readSite().then((site) => (this.#site = site), asError) };
    return this.#reading?.done;
  }

  limited(port: number, mac: Mac, limit: number, named: { readonly name?: string } = {}): void {
    const report = problemOf("dropped frames/limit", { port: this.#name(port), mac, limit });
    this.#list("limit", { port, mac, report: () => report });
    this.#emit("limit", { event: "dhcp.limited", mac, port: this.#name(port), limit, ...named });
  }

  spoofed(port: number | undefined, mac: Mac, message: "release" | "decline"): void {
    this.#emit("spoofed", { event: "dhcp.spoofed", mac, port: this.#name(port), message });
  }

  flooding(port: number, mac: Mac): void {
    const report = problemOf("dropped frames/flood", { port: this.#name(port) });
    this.#list("flood", { port, mac, report: () => report });
  }

  /** The MAC got an ACK on the port, perhaps as a clone's new MAC. A drop that goes on is listed again. */
  served(port: number, mac: Mac): void {
    for (const [key, drop] of this.#drops)
      if (drop.port === port && (drop.mac === mac || OF_CLONES.has(drop.cause)))
        this.#drops.delete(key);
  }

  /** The operator has changed what VMs may use. A drop that goes on is listed again. */
  permitted(): void {
    for (const [key, { cause }] of this.#drops) if (cause === "address") this.#drops.delete(key);
  }

  /** Without `mac`, the port is back on the bridge or has no running VM. */
  detached(index: number, mac: Mac | undefined): void {
    if (mac === undefined) return void this.#detached.delete(index);
    if (this.#detached.has(index)) return;
    const bridge = this.#options.bridge.options.name;
    const port = this.#name(index);
    const report = problemOf("detached ports", { mac, port, bridge });
    const { why, next } = report;
    this.#detached.set(index, { ...report, port, mac });
    this.#emit("detached", { event: "port.detached", port, mac, why, next });
  }

  drops(): readonly ProblemReport[] {
    return [...this.#drops.values()]
      .filter((drop) => this.#stillHarms(drop))
      .map(({ port, mac, ip, report }) => ({
        ...report(),
        mac,
        port: this.#name(port),
        ...(ip === undefined ? {} : { ip }),
      }));
  }

  detachedPorts(): readonly ProblemReport[] {
    return [...this.#detached.values()];
  }

  /** The port on which a frame of the MAC was dropped lately. */
  portOf(mac: Mac): number | undefined {
    return this.#drops.values().find((drop) => drop.mac === mac)?.port;
  }

  #explain({ mac, ip, twin, lessee, reason, number = 0, ...drop }: Drop): Report {
    const { bridge } = this.#options;
    const facts = { port: this.#name(drop.port), mac, number, type: number.toString(16) };
    if (reason === "mac-in-use") {
      const holder = bridge.table.holder(mac);
      const where = holder === undefined ? bridge.options.name : `port ${this.#name(holder)}`;
      return problemOf("dropped frames/mac-in-use", { ...facts, where });
    }
    if (reason === "mac-foreign") {
      const own = bridge.table.tiedMac(drop.port) ?? "another";
      return problemOf("dropped frames/mac-foreign", { ...facts, own });
    }
    if (reason !== "address") return problemOf(`dropped frames/${reason}`, facts);
    if (ip === undefined) return problemOf("dropped frames/protocol", facts);
    const isOfCni = bridge.cniPorts.get(drop.port) !== undefined;
    const site = this.#site ?? siteOfPool(bridge.options.pool);
    return sourceProblem(bridge, site, {
      ...facts,
      ip,
      lessee,
      twin,
      isOfCni,
      askedFor: drop.askedFor,
    });
  }

  #usesOwnMac(port: number): boolean {
    const own = this.#options.bridge.table.tiedMac(port);
    return own !== undefined && this.#options.learnedPort(own) === port;
  }

  #works(port: number): boolean {
    return this.#options.bridge.hasAddress(port);
  }

  /** A drop ends with its VM, and with its cause. */
  #stillHarms({ port, mac, ip, cause, epoch, at, isWaking }: Listed): boolean {
    const { table, leases, links } = this.#options.bridge;
    const facts = table.facts(port);
    if (facts?.carrier !== true || facts.epoch !== epoch) return false;
    if (cause === "mac-foreign" && (table.tiedMac(port) ?? mac) === mac) return false;
    if (isWaking === true)
      return !this.#usesOwnMac(port) && this.#options.now() - at <= LISTED_FOR.cutOff;
    if (
      this.#options.now() - at >
      LISTED_FOR[this.#works(port) && OF_CLONES.has(cause) ? "working" : "cutOff"]
    )
      return false;
    if (cause === "mac-in-use")
      return mac === links.bridge?.mac || (table.holder(mac) ?? port) !== port;
    return (
      cause !== "address" ||
      ip === undefined ||
      !leases.holds(mac, ip) ||
      table.presentOn(mac) !== port
    );
  }

  #list(cause: string, drop: Omit<Listed, "at" | "cause" | "epoch">): void {
    const key = `${cause} ${drop.port}`;
    this.#drops.set(key, {
      ...drop,
      cause,
      epoch: this.#options.bridge.table.facts(drop.port)?.epoch,
      at: this.#options.now(),
    });
  }

  #emit(cause: string, event: BusinessEvent & { readonly port: string }): void {
    const budget = cause === "harmless" ? this.#dailyEvents : this.#events;
    if (budget.take(`${cause} ${event.port}`, this.#options.now())) this.#options.emit(event);
  }

  #name(port: number | undefined): string {
    return this.#options.bridge.links.get(port ?? 0)?.name ?? "unknown";
  }
}
