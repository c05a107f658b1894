// Reports dropped frames and ports that left the bridge: as an event, and as a problem for `status` and `doctor` while it lasts.

import type { Ip, Mac } from "#core/address/address.ts";
import { isOfPool } from "#core/space/pool.ts";
import { containsIp } from "#core/address/prefix.ts";
import { BoundedMap } from "#core/bounded-map.ts";
import type { BusinessEvent, PortDropReason } from "#core/events.ts";
import { MINUTE, type Millis } from "#core/time.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import { TokenBuckets } from "#broker/dhcp/token-buckets.ts";
import type { ProblemReport } from "#broker/telemetry/health.ts";

/** One event a minute for each port and cause. */
const EVENTS = { burst: 1, perSecond: 1 / 60, keys: 4_096 };
/** A drop is listed for this long after it last happened. A VM that is cut off may give up sending, so its drop stays longer. */
const LISTED_FOR = { working: MINUTE, cutOff: 5 * MINUTE };
const LISTED_LIMIT = 64;
/** A clone causes these until it has left the MAC and the address of its snapshot. */
const OF_CLONES: ReadonlySet<string> = new Set(["mac-in-use", "mac-known", "address"]);

export interface Drop {
  readonly port: number;
  readonly mac: Mac;
  readonly reason: PortDropReason;
  readonly ip?: Ip | undefined;
  /** The MAC that has leased `ip`. */
  readonly lessee?: Mac | undefined;
  /** The VLAN ID or the EtherType. */
  readonly number?: number | undefined;
  /** The frame opens no connection: it is a TCP segment without SYN. */
  readonly isLeftover?: boolean | undefined;
}

export interface PortProblemsOptions {
  readonly bridge: Pick<Bridge, "table" | "links" | "leases" | "options">;
  readonly now: () => Millis;
  readonly emit: (event: BusinessEvent) => void;
}

type Explanation = Pick<ProblemReport, "why" | "next">;
interface Listed extends Explanation, Pick<Drop, "port" | "mac" | "ip"> {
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

  constructor(options: PortProblemsOptions) {
    this.#options = options;
  }

  dropped(drop: Drop): void {
    const { port, mac, reason, ip } = drop;
    const explanation = this.#explain(drop);
    // Healthy VMs send LLDP all day, and a NAT inside a VM lets late segments of closed connections out unchanged.
    const isHarmless = reason === "protocol" || (drop.isLeftover === true && this.#works(port));
    if (!isHarmless) this.#list(reason, { port, mac, ip, ...explanation });
    const event = {
      event: "port.dropped",
      port: this.#name(port),
      mac,
      reason,
      ...explanation,
    } as const;
    this.#emit(isHarmless ? "harmless" : reason, ip === undefined ? event : { ...event, ip });
  }

  limited(port: number, mac: Mac, limit: number, named: { readonly name?: string } = {}): void {
    const why = `the port has taken ${limit} addresses, and ${mac} asks for one more`;
    this.#list("limit", {
      port,
      mac,
      why,
      next: "raise dhcp.leasesPerPort if this port should serve more MACs",
    });
    this.#emit("limit", { event: "dhcp.limited", mac, port: this.#name(port), limit, ...named });
  }

  spoofed(port: number | undefined, mac: Mac, message: "release" | "decline"): void {
    this.#emit("spoofed", { event: "dhcp.spoofed", mac, port: this.#name(port), message });
  }

  flooding(port: number, mac: Mac): void {
    const why = "the port sends more DHCP requests than its share";
    this.#list("flood", {
      port,
      mac,
      why,
      next: "fix the VM's DHCP client, or raise dhcp.leasesPerPort",
    });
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
    const why = `another program took the port off ${bridge}, or deleted the bridge`;
    const next = `ip link set ${quoted(port)} master ${quoted(bridge)}`;
    const what = `the VM ${mac} on port ${port} has no network`;
    this.#detached.set(index, { what, why, next, port, mac, severity: "problem" });
    this.#emit("detached", { event: "port.detached", port, mac, why, next });
  }

  drops(): readonly ProblemReport[] {
    return [...this.#drops.values()]
      .filter((drop) => this.#stillHarms(drop))
      .map(({ port: index, mac, ip, why, next }) => {
        const port = this.#name(index);
        const what = `frames from port ${port} are dropped`;
        return { mac, why, next, what, port, ...(ip === undefined ? {} : { ip }) };
      });
  }

  detachedPorts(): readonly ProblemReport[] {
    return [...this.#detached.values()];
  }

  /** The port on which a frame of the MAC was dropped lately. */
  portOf(mac: Mac): number | undefined {
    return this.#drops.values().find((drop) => drop.mac === mac)?.port;
  }

  #explain({ mac, ip, lessee, reason, number = 0 }: Drop): Explanation {
    switch (reason) {
      case "mac-in-use": {
        const holder = this.#options.bridge.table.holder(mac);
        const where =
          holder === undefined ? this.#options.bridge.options.name : `port ${this.#name(holder)}`;
        return { why: `the MAC ${mac} is in use on ${where}`, next: "give each VM its own MAC" };
      }
      case "mac-known":
        return {
          why: `${mac} has the address of an absent VM, and is not the first MAC on this port`,
          next: `restart the VM with that MAC, or release the address; cocoon-net why ${mac} shows it`,
        };
      case "pool-reserve":
        return {
          why: `${mac} is an additional MAC of the port, and the rest of the pool is kept for new VMs`,
          next: "release unused leases or enlarge the pool",
        };
      case "address":
        if (lessee !== undefined)
          return {
            why: `${mac} sends from ${ip}, which is leased to ${lessee}`,
            next: `if one VM has both MACs: cocoon-net vm set NAME --mac ${lessee},${mac}; otherwise restart its DHCP client`,
          };
        return {
          why: `${mac} sends from ${ip}, which is not leased to it`,
          next: this.#remedyFor(mac, ip),
        };
      case "vlan":
        return {
          why: `${mac} sends in VLAN ${number}, and only untagged frames pass`,
          next: "remove the VLAN from the VM's interface",
        };
      case "protocol":
        return {
          why: `${mac} sends EtherType 0x${number.toString(16)}, and only IPv4, ARP and IPv6 pass`,
          next: "ignore this if the VM works; otherwise tunnel that protocol through IP",
        };
      default:
        return reason satisfies never;
    }
  }

  /** The command that lets this VM alone use the address. */
  #remedyFor(mac: Mac, ip: Ip | undefined): string {
    const { leases, options } = this.#options.bridge;
    const mayHaveMoved =
      ip !== undefined && leases.of(mac).length === 0 && !isOfPool(options.pool, ip);
    const move = `if the VM came from another node of a cluster: cocoon-net move ${ip} --to THIS-NODE; otherwise `;
    return `${mayHaveMoved ? move : ""}${this.#allowance(mac, ip)}`;
  }

  #allowance(mac: Mac, ip: Ip | undefined): string {
    const { leases, options } = this.#options.bridge;
    const name = options.ledger.vms.ofMac(mac)?.name;
    const record = `cocoon-net vm set ${name === undefined ? `NAME --mac ${mac}` : quoted(name)}`;
    if (ip === undefined || !options.pool.sets.flat().some(({ subnet }) => containsIp(subnet, ip)))
      return `let the VM get its address by DHCP; if it routes for others: ${record} --source ${ip}/32, or their whole prefix`;
    const { members } = options.ledger.reservations.at(ip) ?? {};
    // A reservation replaces the members, so the command repeats them.
    if (members !== undefined) {
      const all = [...new Set([...members, name ?? "NAME"])].map((one) => `--vm ${quoted(one)}`);
      return `${ip} floats between ${members.join(", ")}; to add this VM: ${name === undefined ? `${record} && ` : ""}cocoon-net reserve ${ip} --floating ${all.join(" ")}`;
    }
    if (leases.of(mac).length === 0)
      return `let the VM use DHCP, or reserve its static address: cocoon-net reserve ${ip} --mac ${mac}`;
    const reserve = `cocoon-net reserve ${ip} --floating --vm ${name === undefined ? "NAME" : quoted(name)}`;
    return `allow a second or shared address: ${name === undefined ? `${record} && ` : ""}${reserve}`;
  }

  /** Whether a MAC on the port has an address. */
  #works(port: number): boolean {
    const { table, leases } = this.#options.bridge;
    return (
      table.isOccupied(port) &&
      table
        .macsOn(port)
        .values()
        .some((mac) => leases.of(mac).length > 0)
    );
  }

  /** A drop ends with its VM, and with its cause. */
  #stillHarms({ port, mac, ip, cause, epoch, at }: Listed): boolean {
    const { table, leases, links } = this.#options.bridge;
    const facts = table.facts(port);
    if (facts?.carrier !== true || facts.epoch !== epoch) return false;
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

/** An interface name may hold characters that a shell interprets. */
const quoted = (name: string): string =>
  /^[\w.-]+$/.test(name) ? name : `'${name.replaceAll("'", String.raw`'\''`)}'`;
