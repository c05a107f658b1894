// Task: asks by ARP which addresses a port holds, where neither a lease nor a namespace explains that port.

import type { Ip, Mac } from "#core/address/address.ts";
import { nextAddresses } from "#core/decide/choose-address.ts";
import type { BridgeHolder } from "#core/ledger/holders.ts";
import { isProbePort } from "#core/ledger/probe.ts";
import { isOfSubnets } from "#core/ledger/static-hosts.ts";
import { placeOfFamily, poolSize } from "#core/space/pool.ts";
import { MINUTE, type Millis, SECOND } from "#core/time.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { PortKernel } from "#broker/node/port-kernel.ts";

/** Most VMs and pods have a lease by then. The wait doubles after each question. */
const FIRST_WAIT = 2 * SECOND;
const LONGEST_WAIT = MINUTE;
/** How many of the addresses that are allocated next are asked for. */
const WINDOW = 256;
/** The later questions to a checked port are few, because a VM that has not booted leaves them in its tap's queue. */
const CHECKED_WINDOW = 16;
/** ARP answers of checked ports keep back one address in this many at most, and so do those of other ports. */
const POOL_SHARE = 4n;
/** How many ports are asked together before the broker serves. */
const PORTS_AT_START = 32;

export interface ArpHoldersOptions {
  readonly bridge: Bridge;
  readonly kernel: Pick<PortKernel, "scan">;
  readonly isChecked: (port: number) => boolean;
  readonly isExplained: (port: number) => boolean;
  readonly gatewayOf: (ip: Ip) => Ip;
  /** The port answered for more addresses than count. */
  readonly limited: (port: string) => void;
  readonly trouble: (error: Error) => void;
}

interface AskedPort {
  due: Millis;
  wait: Millis;
  /** Addresses without its lease from which the port has sent. */
  readonly sources: Set<Ip>;
  readonly held: Map<Ip, BridgeHolder>;
}

export interface ArpHolders extends Keeper {
  /** Takes a link that may have changed. */
  setLink(index: number): void;
  /** Asks the unexplained ports now, because a restart forgets their answers. */
  askFirst(signal: AbortSignal): Promise<void>;
  /** The port has sent from the address without a lease. */
  sentFrom(port: number, ip: Ip): void;
}

export function createArpHolders(options: ArpHoldersOptions): ArpHolders {
  const { bridge, kernel, isChecked, isExplained, gatewayOf, trouble } = options;
  const { links, table, leases } = bridge;
  const { ledger, pool, limit, now } = bridge.options;
  const ports = new Map<number, AskedPort>();

  function follow(port: number): AskedPort | undefined {
    const link = links.get(port);
    const before = ports.get(port);
    if (link?.carrier !== true || !links.isOnBridge(link) || isProbePort(link.name)) {
      if (before !== undefined) forget(before);
      ports.delete(port);
      return undefined;
    }
    if (before !== undefined) return before;
    if (ports.size === 0) keeper.touch();
    const [due, wait] = [now() + FIRST_WAIT, FIRST_WAIT];
    return ports.set(port, { due, wait, sources: new Set(), held: new Map() }).get(port);
  }

  function forget({ held }: AskedPort): void {
    for (const [ip, holder] of held) ledger.holders.remove(ip, holder);
    held.clear();
  }

  const hasLease = (port: number): boolean =>
    table
      .macsOn(port)
      .values()
      .some((mac) => leases.of(mac).length > 0);

  /** One lease does not explain a second bridge or a NIC, which may lead to many machines. */
  function isKnown(port: number): boolean {
    const link = links.get(port);
    const isOneMachine = link?.kind === "tun" || (link?.peer?.namespace ?? -1) >= 0;
    return (isOneMachine && hasLease(port)) || isExplained(port);
  }

  function questionsFor(port: number, { wait, sources, held }: AskedPort): readonly Ip[] {
    const window = isChecked(port) && wait > FIRST_WAIT ? CHECKED_WINDOW : WINDOW;
    const next = isKnown(port) ? [] : nextAddresses(ledger, pool, window);
    return [...new Set([...held.keys(), ...sources, ...next])];
  }

  /** How many addresses the port's answers may keep back. */
  function allowance(checked: boolean): number {
    const share = poolSize(pool.sets[placeOfFamily(pool, 4)] ?? []) / POOL_SHARE;
    const holders = [...ports.values()].flatMap(({ held }) => [...held.values()]);
    const used = holders.filter((holder) => holder.isChecked === checked).length;
    return Math.max(0, Math.min(limit || WINDOW, Number(share) - used));
  }

  async function ask(port: number, state: AskedPort, signal: AbortSignal): Promise<void> {
    const wanted = questionsFor(port, state);
    const mac = links.bridge?.mac;
    state.sources.clear();
    if ((wanted.length === 0 && isKnown(port)) || mac === undefined) return void ports.delete(port);
    // The pool is full. The port is asked once an address is released.
    if (wanted.length === 0) return;
    const answers = new Map<Ip, Mac>();
    const questions = wanted.map((ip) => ({ wanted: ip, sender: gatewayOf(ip) }));
    await kernel.scan(
      { index: port, mac },
      questions,
      (answer) => void (answer.port === port && answers.set(answer.ip, answer.mac)),
      signal,
    );
    const name = links.get(port)?.name;
    if (ports.get(port) !== state || name === undefined) return;
    forget(state);
    const checked = isChecked(port);
    const room = allowance(checked);
    for (const ip of wanted) {
      const holder = answers.get(ip);
      if (holder === undefined || leases.holds(holder, ip)) continue;
      if (ledger.holders.of(ip).some((known) => known.ports.includes(name))) continue;
      if (state.held.size === room) {
        if (state.wait === FIRST_WAIT) options.limited(name);
        break;
      }
      state.held.set(ip, { ports: [name], macs: [holder], isChecked: checked });
    }
    for (const [ip, holder] of state.held) ledger.holders.add(ip, holder);
    state.wait = Math.min(2 * state.wait, LONGEST_WAIT);
    state.due = now() + state.wait;
  }

  const keeper = createKeeper({
    name: "holders by ARP",
    trouble,
    async look(signal) {
      // One port at a time, so that many idle ports cause no burst of frames.
      for (const [port, state] of ports) if (state.due <= now()) await ask(port, state, signal);
      return ports.size === 0 ? undefined : FIRST_WAIT / 2;
    },
  });
  return {
    ...keeper,
    setLink: (index) => void follow(index),
    async askFirst(signal) {
      // A checked port cannot send from a duplicate, so a VM that is still booting does not delay the start.
      const canWait = (port: number): boolean => isChecked(port) && links.get(port)?.kind === "tun";
      const unknown = [...ports].filter(([port]) => !isKnown(port) && !canWait(port));
      const asked = unknown.slice(0, PORTS_AT_START);
      await Promise.all(asked.map(([port, state]) => ask(port, state, signal).catch(trouble)));
    },
    sentFrom(port, ip) {
      const state = isOfSubnets(pool, ip) ? follow(port) : undefined;
      if (state === undefined || state.held.has(ip) || state.sources.size >= CHECKED_WINDOW) return;
      state.sources.add(ip);
      state.due = Math.min(state.due, now() + FIRST_WAIT);
    },
  };
}
