// Task: finds by ARP the addresses that the kernel does not show. It records what the open ports send and answer.
// Ports that no lease or namespace explains are also asked from time to time.

import { type Ip, type Mac, parseIp, parseMac } from "#core/address/address.ts";
import { nextAddresses } from "#core/decide/choose-address.ts";
import { isOfSubnets } from "#core/ledger/static-hosts.ts";
import { isFloating } from "#core/ledger/static-lease.ts";
import { MINUTE, type Millis, SECOND } from "#core/time.ts";
import { isCniPort } from "#broker/bridge/links.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { HolderSearch } from "#broker/leasing/holder-check.ts";
import type { ArpAnswer } from "#broker/node/port-kernel.ts";
import type { ArpWire } from "#broker/node/arp-wire.ts";
import { runTasks } from "#broker/task.ts";
import { createArpQuestions } from "./arp-questions.ts";
import { HeardHolders } from "./heard-holders.ts";
import { OpenPorts, type OpenPortsOptions } from "./open-ports.ts";

/** Most VMs and pods have a lease by then. The wait doubles after each question. */
const FIRST_WAIT = 2 * SECOND;
const LONGEST_WAIT = MINUTE;
/** How many of the addresses that are allocated next, or were allocated last, a port is asked for. */
const WINDOW = 256;
/** The later questions to a checked port are few, because a VM that has not booted leaves them in its tap's queue. */
const CHECKED_WINDOW = 16;

type Stored = { readonly port: number; readonly mac: string; readonly ip: string };

export interface ArpHoldersOptions extends OpenPortsOptions {
  readonly wire: ArpWire;
  /** Keeps what was heard for the next broker of this boot. */
  readonly file: {
    read(): Promise<readonly Stored[]>;
    write(all: readonly Stored[]): Promise<void>;
  };
  readonly readNamespaces: () => void;
  readonly gatewayOf: (ip: Ip) => Ip;
  /** The port answered for more addresses than count. */
  readonly limited: (port: string) => void;
  readonly trouble: (error: Error) => void;
}

interface AskedPort {
  due: Millis;
  wait: Millis;
  isNew: boolean;
  /** Addresses without its lease from which the port has sent. */
  readonly sources: Set<Ip>;
}

export interface ArpHolders extends Keeper, HolderSearch {
  /** Takes a link that may have changed. */
  setLink(index: number): void;
  /** Restores what the last broker has heard. Call it once the links are read. */
  recall(): Promise<void>;
  /** The port has sent from the address without a lease. */
  sentFrom(port: number, ip: Ip): void;
  /** The MAC's lease has expired. A paused VM does not know that. */
  expired(mac: Mac, ip: Ip): void;
  /** The names of the open ports whose further addresses can be allocated. */
  limitedPorts(): readonly string[];
}

export function createArpHolders(options: ArpHoldersOptions): ArpHolders {
  const { bridge, wire, file, gatewayOf, trouble } = options;
  const { links, leases } = bridge;
  const { ledger, pool, now } = bridge.options;
  const open = new OpenPorts(options);
  const ports = new Map<number, AskedPort>();
  let isListening = false;
  let isSaved = true;
  const heard = new HeardHolders({
    ...options,
    isChecked: (port) => open.isChecked(port),
    changed: () => void (isSaved = false),
  });

  /** Has the port asked soon. */
  function follow(port: number): AskedPort {
    if (ports.size === 0) keeper.touch();
    const due = now() + FIRST_WAIT;
    const state = ports.get(port) ?? { due, wait: FIRST_WAIT, isNew: false, sources: new Set() };
    state.due = Math.min(state.due, due);
    ports.set(port, state);
    return state;
  }

  function isLeasedTo(mac: Mac, ip: Ip): boolean {
    const lease = ledger.lease(ip);
    if (lease !== undefined && isFloating(lease)) return true;
    return leases.holds(mac, ip) || bridge.groups.siblingIps(mac).includes(ip);
  }

  function saw(answer: ArpAnswer): void {
    const { port, mac, ip } = answer;
    const name = open.live(port)?.name;
    if (name === undefined || !isOfSubnets(pool, ip) || ip === gatewayOf(ip)) return;
    const isInNamespace = ledger.holders.of(ip).some((it) => !it.forget && it.ports.includes(name));
    if (!isInNamespace && !isLeasedTo(mac, ip) && heard.add(answer)) follow(port).wait = FIRST_WAIT;
  }

  /** The kernel shows a namespace's own addresses sooner, and also their end. */
  function isOfNamespace({ port, mac }: ArpAnswer): boolean {
    const peer = links.get(port)?.peer;
    return peer?.mac === mac && peer.namespace >= 0;
  }

  const questions = createArpQuestions({
    ...options,
    open,
    opened: () => keeper.touch(),
    heard(sender, isAnswer) {
      if (isAnswer) options.readNamespaces();
      if (isAnswer || (open.has(sender.port) && !isOfNamespace(sender))) saw(sender);
    },
  });

  async function scan(index: number, ips: ReadonlySet<Ip>, signal: AbortSignal) {
    const answers: ArpAnswer[] = [];
    const mac = links.bridge?.mac;
    const asked = [...ips].map((ip) => ({ wanted: ip, sender: gatewayOf(ip) }));
    const answered = (answer: ArpAnswer): void => void (ips.has(answer.ip) && answers.push(answer));
    if (mac !== undefined) await wire.scan({ index, mac }, asked, answered, signal);
    options.readNamespaces();
    return answers;
  }

  /** A VM that resumes on an open port may use an address that has since been leased to another. */
  function unexplained(port: number, { isNew }: AskedPort): readonly Ip[] {
    const window = open.isChecked(port) && !isNew ? CHECKED_WINDOW : WINDOW;
    const leased = isNew && open.has(port) ? [...ledger.leases()] : [];
    const latest = leased
      .filter(({ ip, state }) => state === "leased" && isOfSubnets(pool, ip))
      .toSorted((one, other) => other.sequence - one.sequence)
      .slice(0, WINDOW);
    return [...nextAddresses(ledger, pool, window), ...latest.map(({ ip }) => ip)];
  }

  async function askPort(port: number, state: AskedPort, signal: AbortSignal): Promise<void> {
    const held = heard.on(port);
    const wanted = new Set([
      ...held.flatMap(({ ip, mac }) => [ip, ...leases.of(mac).map((lease) => lease.ip)]),
      ...state.sources,
      ...(open.isKnown(port) ? [] : unexplained(port, state)),
    ]);
    state.sources.clear();
    if (wanted.size === 0 && open.isKnown(port)) return void ports.delete(port);
    // The pool is full. The port is asked once an address is released.
    if (wanted.size === 0) return;
    state.isNew = false;
    state.wait = Math.min(2 * state.wait, LONGEST_WAIT);
    state.due = now() + state.wait;
    const answers = (await scan(port, wanted, signal)).filter((one) => one.port === port);
    for (const holder of held) {
      const own = answers.filter(({ mac }) => mac === holder.mac);
      holder.isSilent = !own.some(({ ip }) => ip === holder.ip);
      // A machine that answers only for other addresses has given this one up.
      const hasLeft = holder.isSilent && (own.length > 0 || isOfNamespace(holder));
      if (hasLeft || isLeasedTo(holder.mac, holder.ip)) heard.remove(holder);
    }
    answers.forEach(saw);
  }

  async function save(): Promise<void> {
    if (isSaved) return;
    isSaved = true;
    const holders = heard.all().map(({ port, mac, ip }) => ({ port, mac, ip }));
    await file.write(holders).catch(trouble);
  }

  function takeNews(): Promise<void> {
    isListening = questions.listen();
    return save();
  }

  const keeper = createKeeper({
    name: "holders by ARP",
    trouble,
    async look(signal) {
      await takeNews();
      // One port at a time, so that many idle ports cause no burst of frames.
      for (const [port, state] of ports)
        if (state.due <= now()) await askPort(port, state, signal).then(takeNews);
      return ports.size === 0 && !isListening ? undefined : FIRST_WAIT / 2;
    },
  });
  return {
    ...keeper,
    pool,
    catchUp: questions.catchUp,
    ask: questions.ask,
    async run(signal) {
      await runTasks([keeper, questions.ahead], signal).finally(questions.close);
      await save();
    },
    mustAsk: (asker) =>
      asker === "operator"
        ? Iterator.from(links.all()).some((link) => open.live(link.index) && !isCniPort(link))
        : open.any(asker),
    setLink(port) {
      open.setLink(port);
      if (open.live(port) !== undefined) {
        if (!ports.has(port)) follow(port).isNew = true;
        if (!isListening && open.has(port)) keeper.touch();
        return;
      }
      ports.delete(port);
      heard.limited.delete(port);
      for (const holder of heard.on(port))
        if (links.isOnBridge(links.get(port))) holder.isSilent = true;
        else heard.remove(holder);
    },
    async recall() {
      for (const { port, ...stored } of await file.read()) {
        const [mac, ip] = [parseMac(stored.mac), parseIp(stored.ip)];
        if (mac && ip && links.isOnBridge(links.get(port))) heard.add({ port, mac, ip }, true);
      }
    },
    sentFrom(port, ip) {
      if (!isOfSubnets(pool, ip) || open.live(port) === undefined) return;
      if (heard.at(port, ip)?.isSilent === false) return;
      const { sources } = follow(port);
      if (sources.size < CHECKED_WINDOW) sources.add(ip);
    },
    expired(mac, ip) {
      const port = bridge.table.presentOn(mac) ?? 0;
      if (links.get(port)?.kind === "tun" && open.has(port) && heard.add({ port, mac, ip }, true))
        follow(port);
    },
    limitedPorts: () =>
      [...heard.limited].flatMap((port) => (open.has(port) && links.get(port)?.name) || []),
  };
}
