// A node's real part in moves, with a ledger and a pool.json in memory that outlive its deaths.

import { setTimeout as delay } from "node:timers/promises";
import { type Mac, ip } from "#core/address/address.ts";
import { siteOfPool } from "#core/address/node-site.ts";
import type { Pool } from "#core/address/range.ts";
import { BrokerError } from "#core/errors.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { createMoves } from "#broker/moves/moves.ts";
import { watchRollback } from "#broker/moves/notice-rollback.ts";
import { ownInCloud } from "#broker/moves/own-in-cloud.ts";
import { poolOf } from "#broker/setup/node-pool.ts";
import type { Identity } from "#core/cluster/membership.ts";
import type { CloudHands } from "#cluster/reclaim/cloud-hands.ts";
import type { Store } from "#cluster/store.ts";
import { type PoolFile, blankPool } from "#state/pool-file.ts";
import { editHoldings } from "#state/pool-holdings.ts";
import type { TestCluster } from "./central-store.ts";
import { type Joined, joinAs } from "./join-as.ts";
import { usualPolicies } from "./usual-policies.ts";
import { leasingOn } from "./leasing-on.ts";
import { waitFor } from "./wait-for.ts";

export const LOOK_MS = 5;

export interface MovingNode {
  readonly name: string;
  readonly joined: Joined;
  readonly machine: Readonly<Record<string, string>>;
  readonly ledger: Ledger;
  /** Behind its bridge's ports. */
  readonly guests: Set<Mac>;
  /** Those whose port has just gone. */
  readonly justLeft: Set<Mac>;
  /** As its pool.json has it. */
  pool(): PoolFile;
  /** Ends as a process does; what it has written stays. */
  kill(): Promise<void>;
  /** Begins anew on that, or on another pool.json; resolves when it is registered. */
  start(pool?: PoolFile): Promise<void>;
  awaits(mac: Mac): boolean;
  /** Serves what pool.json listed until now, as a broker does while the file is unfinished. */
  fallBehind(isBehind: boolean): void;
  /** As init does, which changes pool.json itself. */
  lockPool(isLocked: boolean): void;
  /** Resolves when it has seen all that there is now, and done its part. */
  lookTwice(): Promise<void>;
}

/** `left`: things that nodes do until one of them dies after it. */
export interface Death {
  left: number;
  strikes: number;
  /** Until it is started again; else it begins anew at once. */
  stays: boolean;
}

export interface MovingMachine {
  readonly name: string;
  readonly number: number;
  readonly machine: Record<string, string>;
  readonly hands: CloudHands;
}

export const poolFileOf = (nodeName: string, number: number): PoolFile => ({
  ...blankPool,
  platform: "gke",
  nodeName,
  subnet: `10.1.${number}.0/24`,
  gateway: ip(`10.1.${number}.1`),
  ips: [ip(`10.1.${number}.2`), ip(`10.1.${number}.3`)],
  dnsServers: [],
  dropInternalAccess: false,
  dropCIDRs: [],
  updatedAt: "",
});

export async function startMovingNode(
  cluster: TestCluster,
  death: Death,
  { name, number, machine, hands }: MovingMachine,
): Promise<MovingNode> {
  const subnet = `10.1.${number}.0/24`;
  const register = (identity?: Identity) =>
    joinAs(cluster, {
      node: name,
      subnet,
      about: { machine },
      features: ["checked-moves"],
      ...(identity && { identity }),
    });
  let joined = await register();
  let file = poolFileOf(name, number);
  const pool: { -readonly [Key in keyof Pool]: Pool[Key] } = { ...poolOf(file) };
  const ledger = new Ledger();
  const guests = new Set<Mac>();
  const justLeft = new Set<Mac>();
  const clock = { now: () => Date.now(), boottime: () => 0 };
  const leasing = leasingOn(ledger, {}, { clock });

  /** It is done for good, whatever becomes of who did it. */
  async function mortal<Result>(doing: Promise<Result>): Promise<Result> {
    const result = await doing;
    if (--death.left !== 0) return result;
    death.strikes++;
    throw new Error("killed");
  }
  const { store } = cluster;
  const own: Store = {
    get: (keys) => store.get(keys),
    range: (prefix, options) => store.range(prefix, options),
    transaction: (transaction) => mortal(store.transaction(transaction)),
    watch: (prefix, from, signal) => store.watch(prefix, from, signal),
    session: (seconds) => store.session(seconds),
    [Symbol.asyncDispose]: async () => undefined,
  };
  let isBehind = false;
  const write = (next: PoolFile): void => {
    file = next;
    if (!isBehind) pool.sets = poolOf(file).sets;
  };
  let isLocked = false;
  let looks = 0;
  // Its task does not run, so no file is written. The memory outlasts the node's deaths as the file would.
  const rollback = watchRollback({
    node: name,
    path: "/nonexistent/seen-moves.json",
    noticed: () => undefined,
    trouble: () => undefined,
  });
  const begin = () =>
    createMoves({
      node: name,
      leasing: { ledger, submit: (verb, decide) => mortal(leasing.submit(verb, decide)) },
      pool,
      owner: {
        async write(change) {
          if (isLocked) throw new BrokerError("already-running", "another init holds the lock");
          const next = editHoldings(change)(file);
          if (next !== file) await mortal(Promise.resolve(write(next)));
          return next;
        },
        settle: async () => undefined,
      },
      mirror: { note: () => undefined },
      policies: usualPolicies,
      ownInCloud: (ips) => ownInCloud(hands, { node: name, machine }, ips),
      ports: {
        isPresent: (mac) => guests.has(mac),
        macOnPort: async ({ mac }) => (mac && guests.has(mac) ? mac : undefined),
        hasSent: () => false,
        left: () => undefined,
        arrived: () => undefined,
      },
      hasJustLeft: (mac) => justLeft.has(mac),
      ahead: () => 0,
      site: async () => siteOfPool(pool),
      incomplete: () => undefined,
      tell: () => undefined,
      late: () => undefined,
      rollback,
      waiting: () => undefined,
    });

  let moves = begin();
  /** As each process does that begins. */
  async function beginAnew(): Promise<void> {
    joined = await register(joined.identity);
    moves = begin();
  }
  async function live(signal: AbortSignal): Promise<void> {
    let isDead = false;
    while (!signal.aborted && !isDead) {
      looks++;
      await moves.look({ ...cluster, store: own }, joined).catch((thrown: Error) => {
        // The broker looks again too.
        if ("code" in thrown && thrown.code === "stale-call") return undefined;
        if (thrown.message !== "killed") throw thrown;
        isDead = death.stays;
        return isDead ? undefined : beginAnew();
      });
      await delay(LOOK_MS);
    }
  }
  let stop = new AbortController();
  let running = live(stop.signal);
  return {
    name,
    get joined() {
      return joined;
    },
    machine,
    ledger,
    guests,
    justLeft,
    pool: () => file,
    awaits: (mac) => moves.comingFor(mac) !== undefined,
    fallBehind(wanted) {
      isBehind = wanted;
      write(file);
    },
    lockPool: (wanted) => void (isLocked = wanted),
    async lookTwice() {
      const before = looks;
      await waitFor(() => looks > before + 2, { what: `${name} to look twice` });
    },
    async kill() {
      stop.abort();
      await running;
    },
    async start(next = file) {
      write(next);
      await beginAnew();
      stop = new AbortController();
      running = live(stop.signal);
    },
  };
}
