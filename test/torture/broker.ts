// The broker in process, put together as the composition root does it, with a death that takes effect in the middle of things.

import { pino } from "pino";
import { type Ip, ip } from "#core/address/address.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { unchanged } from "#core/decide/effects.ts";
import { nodePool } from "#core/space/pool.ts";
import { parsePrefix } from "#core/address/prefix.ts";
import type { Pool } from "#core/address/range.ts";
import type { CniAnswer, FsckAnswer } from "#api/contract.ts";
import { createApiHandlers } from "#broker/api-handlers.ts";
import type { DhcpReply } from "#broker/dhcp/reply.ts";
import { createFsck } from "#broker/reconcile/fsck.ts";
import { createDhcpServer } from "#broker/dhcp/server.ts";
import { dhcpSettings } from "#broker/dhcp/settings.ts";
import { openRouteTable } from "#broker/linux/route-table.ts";
import type { TestBroker } from "#test/kit/services-on.ts";
import { createReconciler } from "#broker/reconcile/reconciler.ts";
import { resyncRoutes } from "#broker/reconcile/route-resync.ts";
import { Health } from "#broker/telemetry/health.ts";
import { recoverLeases } from "#broker/leasing/recovery.ts";
import { createSteadyClock } from "#broker/leasing/steady-clock.ts";
import { readLedgerOn } from "#broker/stores/ledger-reading.ts";
import { ledgerStore } from "#broker/stores/ledger-store.ts";
import { openMirror } from "#broker/stores/mirror-file.ts";
import { openSpool } from "#broker/stores/spool.ts";
import { createReservationHandlers } from "#broker/api/reservation-handlers.ts";
import { sweep } from "#broker/leasing/sweeper.ts";
import { decodeReply } from "#test/dhcp/decode-reply.ts";
import type { MemoryDisk } from "#test/kit/memory-disk.ts";
import { noMirror, servicesOn, quietTelemetry } from "#test/kit/services-on.ts";
import { BRIDGE } from "./kernel.ts";
import type { Machine } from "./machine.ts";
import { type Fate, failing, mortal, never } from "./mortal.ts";

export const GATEWAY = ip("10.203.0.1");
const LEASE_SECONDS = 3_600;
/** Small, so that files of the ledger are begun, merged and removed all the time. */
const FILE_BYTES = 16 * 1_024;

/** One for all brokers of the process: what it tells is not looked at. */
const telemetry = quietTelemetry();
const log = pino({ level: "silent" });

export const poolOf = (prefix: number): Pool => {
  const subnet = parsePrefix(`10.203.0.0/${prefix}`);
  if (subnet === undefined) throw new Error(`no prefix length: ${prefix}`);
  return nodePool({ subnet, gateway: GATEWAY });
};

export interface TortureBroker {
  readonly ledger: Ledger;
  readonly pool: Pool;
  /** Resolves when it dies, with its disk as it is in that moment. */
  readonly death: Promise<MemoryDisk>;
  readonly isDead: () => boolean;
  die(name: string): void;
  cni(body: unknown): Promise<CniAnswer>;
  confirm(token: string): Promise<void>;
  forget(address: Ip, sequence: number): Promise<void>;
  /** Puts a datagram in. */
  receive(datagram: Uint8Array, source: string): void;
  /** Replies to the transaction since the last call, once nothing more is under way. */
  replies(transaction: number): Promise<readonly DhcpReply[]>;
  /** Resolves when nothing is under way any more, what follows from failures included. */
  rest(): Promise<void>;
  sweep(): Promise<void>;
  look(): Promise<void>;
  resync(): Promise<boolean>;
  /** `wait` passes the time between two looks. */
  fsck(repair: boolean, wait: (milliseconds: number) => Promise<void>): Promise<FsckAnswer>;
  mirror(): Promise<void>;
  drain(): Promise<void>;
}

export async function startTortureBroker(
  machine: Machine,
  prefix: number,
  fate: Fate,
  born: (death: Promise<MemoryDisk>) => void,
): Promise<TortureBroker> {
  const { promise: death, resolve } = Promise.withResolvers<MemoryDisk>();
  let dead = false;
  const die = (name: string): void => {
    if (dead) return;
    dead = true;
    fate.at = undefined;
    fate.met.set(name, (fate.met.get(name) ?? 0) + 1);
    resolve(disk.killProcess());
  };
  const { disk } = machine;
  born(death);
  const read = await readLedgerOn(disk);
  // Nobody changes its files here: neither a kill nor a power cut may look like damage.
  if (read.ledger.condition === "damaged")
    throw new Error(`the ledger is damaged: ${read.ledger.detail}`);
  const store = ledgerStore(failing(disk, fate), read, {
    about: "ledger",
    durability: "sync",
    trouble: () => undefined,
    fileBytes: FILE_BYTES,
  });
  const clock = createSteadyClock(machine.clock);
  const routes = openRouteTable({ netlink: machine.kernel, bridge: BRIDGE });
  const mirror = openMirror({
    path: machine.mirrorFile,
    ahead: () => clock.ahead(),
    trouble: () => undefined,
  });
  const spool = openSpool(machine.spoolFolder);
  const pool = poolOf(prefix);
  let resyncDue = false;
  const parts = servicesOn({
    store,
    routes,
    mirror,
    clock,
    pool,
    telemetry,
    spool,
    bootId: machine.bootId,
    decorate: (plain) => mortal(plain, fate, { die, isDead: () => dead }),
  });
  parts.onDisagreement(() => (resyncDue = true));
  const health = new Health();
  const { evidence } = machine;
  await recoverLeases(parts, {
    store,
    clock,
    leaseSeconds: LEASE_SECONDS,
    tell: () => undefined,
    evidence,
    mirror,
    goLeases: noMirror,
    pool,
    health,
    log,
  });
  parts.mirroring.touch(["SWEEP"]);
  const dhcp = startDhcp(parts, () => clock.now(), pool);
  const handlers = createApiHandlers({
    ...parts,
    clock,
    pool,
    telemetry,
    routeStands: (address) => routes.stands(address),
    health: { unfit: undefined, notReady: undefined },
    report: unasked,
    // An operator looks whether the container is gone before the address is taken back.
    usageOf: async () => undefined,
    fsck: unasked,
    reservations: createReservationHandlers({ ...parts, pool, hasVmNames: unasked }),
  });
  const reconciler = createReconciler({
    leasing: parts.leasing,
    evidence,
    trouble: () => undefined,
  });
  const idle = async (): Promise<void> => {
    const last = parts.leasing.submit("STATUS", () => unchanged(undefined));
    await Promise.allSettled([last]);
    await new Promise((done) => setImmediate(done));
  };
  return {
    ledger: parts.ledger,
    pool,
    death,
    isDead: () => dead,
    die,
    cni: (body) =>
      new Promise((answer, reject) => {
        handlers.cni(body, async (told) => answer(told)).catch(reject);
      }),
    confirm: (token) => handlers.cniConfirm(token),
    forget: (address, sequence) =>
      handlers.forgetLease(address, { sequence, force: false }, async () => undefined),
    receive: dhcp.receive,
    async replies(transaction) {
      await idle();
      return dhcp.replies(transaction);
    },
    async rest() {
      await idle();
      await idle();
    },
    async sweep() {
      parts.ledger.offers.lapse(parts.leasing.moment().now);
      while ((await sweep(parts.leasing)) === "more");
      await idle();
    },
    async look() {
      await reconciler.look();
      await idle();
    },
    async resync() {
      await idle();
      const { failed } = await resyncRoutes(parts.ledger, routes);
      resyncDue = failed > 0;
      return !resyncDue;
    },
    async fsck(repair, wait) {
      const { inspection, mirrorFile: leaseFile } = machine;
      const poolFile = async () => [];
      const trouble = () => undefined;
      // What goes past the writer must not reach the kernel of the next broker.
      const list = () => (dead ? never<never>() : routes.list());
      const apply: typeof routes.apply = (all) => (dead ? never() : routes.apply(all));
      const world = {
        routes: { ...routes, list, apply },
        mirror,
        spool,
        pool,
        leaseFile,
        poolFile,
        evidence,
        inspection,
      };
      const answer = await createFsck({ ...parts, ...world, trouble, wait })(repair);
      await idle();
      return answer;
    },
    mirror: () => parts.mirroring.flush(),
    drain: async () => void (await parts.spooler.drain()),
  };
}

function startDhcp(parts: TestBroker, now: () => number, pool: Pool) {
  let handle: (datagram: Uint8Array, source: Ip) => void = () => undefined;
  let heard: DhcpReply[] = [];
  const subnet = pool.sets[0]?.[0]?.subnet;
  if (subnet === undefined) throw new Error("a pool without a subnet");
  const server = createDhcpServer({
    socket: {
      receive: (handler) => (handle = handler),
      send(bytes, _destination, verb) {
        const reply = decodeReply(bytes);
        if (reply === undefined) throw new Error("a reply that cannot be read");
        void parts.effects.reply([verb], () => void heard.push(reply));
      },
    },
    leasing: parts.vms,
    settings: dhcpSettings({ serverId: GATEWAY, subnet, leaseSeconds: LEASE_SECONDS }),
    now,
    random: () => 0.5,
    onEvent: () => undefined,
  });
  void server.run(new AbortController().signal);
  return {
    receive: (datagram: Uint8Array, source: string) => handle(datagram, ip(source)),
    replies(transaction: number) {
      const own = heard.filter(({ xid }) => xid === transaction);
      heard = heard.filter(({ xid }) => xid !== transaction);
      return own;
    },
  };
}

const unasked = (): never => {
  throw new Error("nobody asks for that here");
};
