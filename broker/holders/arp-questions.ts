// Asks the bridge's ports by ARP for an address before it is given. The long wait for slow holders happens ahead of time.

import type { Ip } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { nextAddresses } from "#core/decide/choose-address.ts";
import { isOfGuest } from "#core/ledger/lease.ts";
import { isOfSubnets } from "#core/ledger/static-hosts.ts";
import { sharedRun } from "#core/shared-run.ts";
import { MINUTE, type Millis, SECOND } from "#core/time.ts";
import { pause } from "#io/wait.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { HolderSearch } from "#broker/leasing/holder-check.ts";
import type { ArpListener, ArpWire } from "#broker/node/arp-wire.ts";
import type { ArpAnswer } from "#broker/node/port-kernel.ts";
import type { OpenPorts } from "./open-ports.ts";

/** The wait after each attempt. A holder on the same machine or LAN answers within the short wait. */
const WAITS = { short: [4], long: [100, 100] } as const;
/** An address needs only the short wait for this long after a long wait for it. */
const CLEARED_FOR = MINUTE;
const REFRESH = 0.75 * CLEARED_FOR;
/** The first open port gets this long for the questions ahead of time. Requests do not wait for them meanwhile. */
const FIRST_QUESTIONS = SECOND;
/** For this long after a request's question, an answer from any port counts, and the REQUEST of an offer needs no question. */
const RECENT = 2 * SECOND;
/** How many addresses are asked for ahead of time: of the node's pool, and of each CNI network with a range of its own. */
const AHEAD = { node: 256, other: 32 } as const;
const OTHER_POOLS = 16;
/** Up to this many open ports are asked directly, so that the other guests receive none of the questions ahead of time. */
const DIRECT_PORTS = 4;
/** Questions that are sent between two readings. A tap queues only 1,000. */
const BURST = 128;
const NEVER = new AbortController().signal;

export interface ArpQuestionsOptions {
  readonly bridge: Bridge;
  readonly open: OpenPorts;
  readonly wire: Pick<ArpWire, "listen">;
  readonly gatewayOf: (ip: Ip) => Ip;
  /** Takes the sender of an ARP packet. `isAnswer`: a request has just asked for its address. */
  readonly heard: (sender: ArpAnswer, isAnswer: boolean) => void;
  /** The socket was opened, and `listen` must now be called regularly. */
  readonly opened: () => void;
  readonly trouble: (error: Error) => void;
}

export interface ArpQuestions extends Pick<HolderSearch, "ask" | "catchUp"> {
  /** The task that asks ahead of time. */
  readonly ahead: Keeper;
  /** Opens or closes the socket, and returns whether it is open. It costs every packet of the node a little. */
  listen(): boolean;
  readonly close: () => void;
}

export function createArpQuestions(options: ArpQuestionsOptions): ArpQuestions {
  const { bridge, open, wire, gatewayOf, heard, trouble } = options;
  const { ledger, pool, now } = bridge.options;
  /** When the last long wait for each address began. */
  const cleared = new Map<Ip, Millis>();
  /** When a request last asked for each address. */
  const recent = new Map<Ip, Millis>();
  const otherPools = new Map<string, Pool>();
  let listener: ArpListener | undefined;
  /** Since when a port has been open. Ports that the start finds may have been open for long. */
  let openSince: Millis | undefined = -Infinity;
  let askedSinceAhead = 0;

  const isWithin = (times: ReadonlyMap<Ip, Millis>, ip: Ip, limit: Millis): boolean =>
    now() - (times.get(ip) ?? -Infinity) < limit;

  function forgetOlder(times: Map<Ip, Millis>, limit: Millis): void {
    for (const ip of times.keys()) if (!isWithin(times, ip, limit)) times.delete(ip);
  }

  function followOpenPorts(): void {
    if (!open.any()) return void (openSince = undefined);
    if (openSince === undefined) ahead.touch();
    openSince ??= now();
  }

  const needsLongWait = (ip: Ip): boolean =>
    now() - (openSince ?? Infinity) >= FIRST_QUESTIONS && !isWithin(cleared, ip, CLEARED_FOR);

  function catchUp(): void {
    listener?.read((sender) => heard(sender, recent.has(sender.ip)));
  }

  function openSocket(): ArpListener {
    if (listener === undefined) options.opened();
    return (listener ??= wire.listen());
  }

  function close(): void {
    listener?.[Symbol.dispose]();
    listener = undefined;
  }

  /** Asks on the ports, or else on the whole bridge. */
  async function question(
    ips: readonly Ip[],
    wait: keyof typeof WAITS,
    ports?: readonly number[],
    signal = NEVER,
  ): Promise<void> {
    const { index, mac } = bridge.links.bridge ?? {};
    if (index === undefined || mac === undefined) return;
    const began = now();
    const questions = ips.map((ip) => ({ wanted: ip, sender: gatewayOf(ip) }));
    for (const patience of WAITS[wait])
      for (let sent = 0; sent < questions.length; sent += BURST) {
        for (const link of ports ?? [index])
          openSocket().ask({ index: link, mac }, questions.slice(sent, sent + BURST));
        await pause(sent + BURST < questions.length ? 1 : patience, signal);
        signal.throwIfAborted();
        catchUp();
      }
    if (wait === "long") for (const ip of ips) cleared.set(ip, began);
  }

  /** Requests that wait together share one round of questions. */
  function rounds(wait: keyof typeof WAITS): HolderSearch["ask"] {
    const newRound = () => ({
      ips: new Set<Ip>(),
      pools: new Map<string, { pool: Pool; callers: number; ahead: number }>(),
    });
    let next = newRound();
    const run = sharedRun(async () => {
      const { ips, pools } = next;
      next = newRound();
      // Callers that wait together have all chosen the same address, and each will take another.
      for (const one of pools.values())
        for (const ip of nextAddresses(ledger, one.pool, one.callers + one.ahead))
          if (wait === "long" || !needsLongWait(ip)) ips.add(ip);
      for (const ip of ips) recent.set(ip, now());
      await question([...ips], wait);
    });
    return async (ips, from) => {
      const round = next;
      const { callers = 0, ahead = 0 } = round.pools.get(from.pool.name) ?? {};
      for (const ip of ips) round.ips.add(ip);
      round.pools.set(from.pool.name, {
        pool: from.pool,
        callers: callers + 1,
        ahead: Math.max(ahead, from.ahead),
      });
      await run();
      return round.ips;
    };
  }
  const ask = { short: rounds("short"), long: rounds("long") };

  /** On a pool that has wrapped, the next address is one whose VM is deleted meanwhile. The oldest leases fill the list. */
  function comingAddresses(): readonly Ip[] {
    const next = nextAddresses(ledger, pool, AHEAD.node);
    const leases = next.length < AHEAD.node ? [...ledger.leases()] : [];
    const oldest = leases
      .filter((one) => isOfGuest(one) && one.state === "leased" && isOfSubnets(pool, one.ip))
      .toSorted((one, other) => one.sequence - other.sequence)
      .slice(0, AHEAD.node - next.length);
    const others = [...otherPools.values()].flatMap((one) =>
      nextAddresses(ledger, one, AHEAD.other),
    );
    return [...new Set([...next, ...oldest.map(({ ip }) => ip), ...others])];
  }

  const ahead = createKeeper({
    name: "next addresses by ARP",
    trouble,
    async look(signal) {
      askedSinceAhead = 0;
      forgetOlder(cleared, CLEARED_FOR);
      const ports = open.all();
      if (ports.length === 0) return undefined;
      const due = comingAddresses().filter((ip) => !isWithin(cleared, ip, REFRESH));
      await question(due, "long", ports.length <= DIRECT_PORTS ? ports : undefined, signal);
      return (CLEARED_FOR - REFRESH) / 2;
    },
  });

  return {
    ahead,
    catchUp,
    close,
    listen() {
      followOpenPorts();
      catchUp();
      forgetOlder(recent, RECENT);
      if (openSince === undefined && recent.size === 0) close();
      else openSocket();
      return listener !== undefined;
    },
    async ask(ips, from) {
      if (from.isOffered === true && ips.every((ip) => isWithin(recent, ip, RECENT))) {
        catchUp();
        return new Set(ips);
      }
      followOpenPorts();
      const isOther = from.pool.name !== pool.name;
      if (isOther && (otherPools.size < OTHER_POOLS || otherPools.has(from.pool.name)))
        otherPools.set(from.pool.name, from.pool);
      const wait = ips.some(needsLongWait) ? "long" : "short";
      const asked = await ask[wait](ips, from);
      askedSinceAhead += ips.length;
      if (wait === "long" || askedSinceAhead >= AHEAD.other / 2) ahead.touch();
      return asked;
    },
  };
}
