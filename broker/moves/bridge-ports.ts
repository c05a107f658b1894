// Gives a cluster's moves their view of the bridge, and corrects the ARP caches that a move outdates.

import { setImmediate } from "node:timers/promises";
import {
  type Ip,
  type Mac,
  ipv4FromUint,
  ipv4ToUint,
  macFromBytes,
} from "#core/address/address.ts";
import { BoundedMap } from "#core/bounded-map.ts";
import { inWords } from "#core/errors.ts";
import { isOfContainer } from "#core/ledger/lease.ts";
import { oneAtATime } from "#core/one-at-a-time.ts";
import type { Millis } from "#core/time.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import type { Guards } from "#broker/guards/guards.ts";
import type { PortKernel } from "#broker/node/port-kernel.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import type { MovePorts } from "./move-ports.ts";

const BROADCAST = macFromBytes(new Uint8Array(6).fill(0xff));
/** MACs that are remembered. The oldest gives way. */
const LIMIT = 4_096;
const REPEAT: Millis = 1_500;

const ignore = (): void => undefined;

interface PortServices {
  readonly bridge: Bridge;
  readonly guards: Guards;
  readonly staleFlows: { restartFlows(ip: Ip): void };
}

interface Sighting {
  readonly port: number;
  readonly epoch: number | undefined;
  /** The first frame of that epoch, on the wall clock. */
  readonly since: Millis;
}

interface Arrival {
  readonly ip: Ip;
  readonly gateway: Ip;
  /** The port that got the last announcements. */
  announced?: Pick<Sighting, "port" | "epoch">;
}

/** Nothing acknowledges an announcement, and a VM that has just resumed may miss one. */
function twice(send: () => void): void {
  send();
  setTimeout(send, REPEAT).unref();
}

export function movePorts(
  { bridge, guards, staleFlows }: PortServices,
  kernel: Pick<PortKernel, "sendArpReply" | "learnedPort" | "scan">,
  log: Pick<Telemetry["log"], "warn">,
  gatewayOf?: (ip: Ip) => Ip,
): MovePorts {
  const { table, links } = bridge;
  /** Where a MAC has sent without a lease. The epoch ends with the port's carrier. */
  const senders = new BoundedMap<Mac, Sighting>(LIMIT);
  /** The same by `MAC IP`, for frames with a source address. */
  const sources = new BoundedMap<string, Sighting>(LIMIT);
  /** VMs whose address has moved here. A VM may change its port before it reads an announcement, so each new port gets them. */
  const arrivals = new BoundedMap<Mac, Arrival>(LIMIT);

  const inTurn = oneAtATime();

  const isOn = <Seen extends Pick<Sighting, "port" | "epoch">>(
    port: number | undefined,
    sent: Seen | undefined,
  ): sent is Seen =>
    sent !== undefined && sent.port === port && table.facts(port)?.epoch === sent.epoch;

  function portOf(mac: Mac): number | undefined {
    const sent = senders.get(mac);
    const port =
      table.holder(mac) ?? (isOn(sent?.port, sent) ? sent.port : kernel.learnedPort(mac));
    const facts = table.facts(port ?? 0);
    return facts?.onBridge === true && facts.carrier ? port : undefined;
  }

  /** A gratuitous reply replaces a cached entry, and makes no new one. */
  function announce(port: number, ip: Ip, to: Mac): void {
    if (links.bridge !== undefined)
      kernel.sendArpReply(port, { mac: links.bridge.mac, ip }, { mac: to, ip });
  }

  /**
   * A VM that never left may be silent, and its port gets no unicast until it is placed. Its answer places it. A migrated VM's own
   * frames have placed it by now, so an evacuation does not pay for these broadcasts.
   */
  function askIfUnplaced(mac: Mac, ip: Ip, gateway: Ip): void {
    if (links.bridge === undefined || bridge.isPresent(mac) || !bridge.leases.holds(mac, ip))
      return;
    const question = { wanted: ip, sender: gateway };
    const limit = AbortSignal.timeout(REPEAT);
    kernel.scan(links.bridge, [question], ignore, limit).catch((thrown: unknown) => {
      if (!limit.aborted)
        log.warn(`${ip} may be unreachable until its VM sends: ARP failed: ${inWords(thrown)}`);
    });
  }

  /** The VM knows its gateway, and through proxy ARP its neighbours, by the old bridge's MAC. Those of its /24 are corrected. */
  function introduce(mac: Mac): void {
    const arrival = arrivals.get(mac);
    if (arrival === undefined) return;
    const { ip, gateway, announced } = arrival;
    if (announced !== undefined && !bridge.leases.holds(mac, ip)) return void arrivals.delete(mac);
    const port = portOf(mac);
    if (port === undefined || isOn(port, announced)) return;
    arrival.announced = { port, epoch: table.facts(port)?.epoch };
    const base = ipv4ToUint(ip) - (ipv4ToUint(ip) % 256);
    const neighbours = Array.from({ length: 256 }, (_, host) => ipv4FromUint(base + host));
    const tell = (others: readonly Ip[]): void => {
      if (portOf(mac) === port) for (const one of others) if (one !== ip) announce(port, one, mac);
    };
    twice(() => {
      tell([gateway]);
      // These take milliseconds, for which the gateways of other arriving VMs must not wait.
      void inTurn(() => setImmediate().then(() => tell(neighbours)));
      staleFlows.restartFlows(ip);
    });
  }

  /** The VM's address never left, but another node may have answered for the gateway meanwhile. */
  function welcomeBack(mac: Mac, sighting: Sighting): void {
    const [lease] = bridge.leases.of(mac);
    const gateway = lease && gatewayOf?.(lease.ip);
    if (gateway === undefined) return;
    twice(() => {
      if (isOn(sighting.port, sighting)) announce(sighting.port, gateway, mac);
    });
  }

  guards.ports.watch((mac, port, source) => {
    const before = senders.get(mac);
    const since = isOn(port, before) ? before.since : Date.now();
    const sighting =
      port === undefined ? undefined : { port, epoch: table.facts(port)?.epoch, since };
    if (sighting !== undefined) senders.set(mac, sighting);
    if (sighting !== undefined && source !== undefined) sources.set(`${mac} ${source}`, sighting);
    if (sighting !== undefined && !isOn(port, before)) welcomeBack(mac, sighting);
    introduce(mac);
  });

  return {
    isPresent: (mac) => bridge.isPresent(mac),
    hasSent(mac, ip) {
      const sent = sources.get(`${mac} ${ip}`);
      return sent !== undefined && isOn(portOf(mac), sent);
    },
    firstSeen(mac) {
      const sent = senders.get(mac);
      return isOn(portOf(mac), sent) ? sent.since : undefined;
    },
    refresh(macs) {
      links.catchUp();
      for (const mac of macs) bridge.runsOn(mac);
      guards.ports.sync();
    },
    async cocoonName(mac) {
      const { container, vm } = await bridge.identify(mac, portOf(mac));
      return container === undefined && vm?.nic === 0
        ? bridge.options.cocoon.find(vm)?.name
        : undefined;
    },
    portName: (mac) => links.get(portOf(mac) ?? 0)?.name,
    ranJustBefore: () => guards.ranJustBefore(),
    watch: (listener) =>
      guards.ports.watch((mac, port, source) =>
        listener(mac, port === undefined ? undefined : { source }),
      ),
    async macOnPort(lease) {
      links.catchUp();
      if (!isOfContainer(lease))
        return lease.mac !== undefined && bridge.isPresent(lease.mac) ? lease.mac : undefined;
      for (const { peer, carrier } of links.all()) {
        const behind = peer && carrier ? await bridge.veths.leasesIn(peer.namespace) : [];
        if (behind.some(({ ip, owner }) => ip === lease.ip && owner.ifname === peer?.ifname))
          return peer?.mac;
      }
      return undefined;
    },
    isNewcomer(mac) {
      const port = portOf(mac);
      if (port === undefined) return false;
      if (table.isOccupied(port) && table.occupant(port)?.first !== mac) return false;
      // An attached port has its MAC before its VM comes, and the VM may go to another node instead.
      if (table.tiedMac(port) !== undefined)
        return (
          table.tiedMac(port) === mac &&
          (isOn(port, senders.get(mac)) || kernel.learnedPort(mac) === port)
        );
      // A pod can set any MAC.
      return bridge.containerAt(port).then(
        (lease) => lease === undefined,
        () => false,
      );
    },
    left: (ip) =>
      twice(() => {
        if (bridge.leases.macOf(ip) === undefined)
          announce(links.bridge?.index ?? 0, ip, BROADCAST);
      }),
    arrived(mac, ip, gateway) {
      arrivals.set(mac, { ip, gateway });
      // Its next frame would place it too, but a VM that has been sending has used up its port's share of the log.
      const sent = senders.get(mac);
      if (isOn(portOf(mac), sent) && bridge.leases.holds(mac, ip)) {
        if (guards.ports.claim(sent.port, mac).kind !== "refused")
          guards.ports.place(sent.port, mac);
        queueMicrotask(() => guards.ports.sync());
      } else setTimeout(askIfUnplaced, REPEAT, mac, ip, gateway).unref();
      introduce(mac);
    },
  };
}
