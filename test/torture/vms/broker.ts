// The broker's ledger, port guards and Cocoon watch with default settings, on a kernel and a disk in memory.

import { createCocoonController } from "#broker/cocoon/controller.ts";
import type { VmLeasing } from "#broker/dhcp/server.ts";
import { handleLoggedFrame, ipv6Frames } from "#broker/guards/logged-frames.ts";
import { LinkLocals } from "#broker/guards/link-locals.ts";
import { ipBytes } from "#broker/linux/netlink/route-codec.ts";
import { createAbsences } from "#broker/leasing/absences.ts";
import { continueTime } from "#broker/leasing/clock-continuity.ts";
import { createSteadyClock } from "#broker/leasing/steady-clock.ts";
import { loadLedger } from "#broker/leasing/recovery.ts";
import { createStaticAddresses } from "#broker/leasing/static-addresses.ts";
import type { Leasing } from "#broker/leasing/writer.ts";
import { readLedgerOn } from "#broker/stores/ledger-reading.ts";
import { ledgerStore } from "#broker/stores/ledger-store.ts";
import { createTelemetry } from "#broker/telemetry/telemetry.ts";
import { type Ip, type Mac } from "#core/address/address.ts";
import { parsePrefix } from "#core/address/prefix.ts";
import type { Pool } from "#core/address/range.ts";
import { decideReboot } from "#core/decide/reboot.ts";
import { type ReserveRequest, decideReserve } from "#core/decide/reserve.ts";
import { decideAdopt } from "#core/decide/vm-leases.ts";
import { ALLOCATE } from "#core/holdings/verdict.ts";
import type { MemoryDisk } from "#test/kit/memory-disk.ts";
import { defaults, servicesOn } from "#test/kit/services-on.ts";
import type { bootKernel } from "#test/kit/fake-bridge.ts";
import { PREFIXES, checkTwins, twinText } from "./twins.ts";

/** The broker only logs a failure of its guards. Here it must end the run. */
const warnings: string[] = [];
const destination = { write: (line: string) => void warnings.push(line) };
const telemetry = createTelemetry({ level: "warn", now: () => 0, destination });

/** What outlives a broker. */
export interface Host {
  readonly pool: Pool;
  /** Cocoon's VM names by ID. */
  readonly cocoon: Map<string, string>;
  kernel: ReturnType<typeof bootKernel>;
  disk: MemoryDisk;
  bootId: string;
  now: number;
  /** Chooses the IPv6 prefix. It starts at the seed, and each start of the broker adds one. */
  starts: number;
  macFile?: string;
  /** Takes every reply and event. */
  readonly record: (entry: unknown) => void;
}

/** The ledger, the ports' flags and the set elements, in a fixed order. */
export const stateOf = ({ kernel }: Host, { leasing }: { leasing: Leasing }) => ({
  leases: [...leasing.ledger.leases()].map((lease) => JSON.stringify(lease)).sort(),
  reservations: [...leasing.ledger.reservations.all()],
  links: [...kernel.links.values()].map(({ name, isolated, hairpin }) => [name, isolated, hairpin]),
  sets: [...kernel.sets].flatMap(([set, keys]) => [...keys].map((key) => `${set} ${key}`)).sort(),
});

function recording(vms: VmLeasing, record: Host["record"]): VmLeasing {
  async function recorded<Reply>(pending: Reply | Promise<Reply>) {
    const reply = await pending;
    record(reply);
    return reply;
  }
  return {
    release: (request, port) => vms.release(request, port),
    decline: (request, port) => vms.decline(request, port),
    abandon: (request, port) => vms.abandon(request, port),
    offer: (request, port) => recorded(vms.offer(request, port)),
    bind: (request, port) => recorded(vms.bind(request, port)),
  };
}

function trouble(error: unknown): never {
  throw error;
}

export async function startVmBroker(host: Host, firstTakeover = false, config = defaults) {
  const { pool, kernel, disk, bootId } = host;
  const now = () => host.now;
  const store = ledgerStore(disk, await readLedgerOn(disk), {
    about: "ledger",
    durability: "sync",
    trouble,
    fileBytes: 16_384,
  });
  const cocoonClient = {
    exists: () => true,
    vms: async () => [...host.cocoon].map(([id, name]) => ({ id, name })),
    isHealthy: async () => true,
    follow: async () => undefined,
  };
  const macFile = {
    read: async () => host.macFile,
    write: async (text: string) => void (host.macFile = text),
  };
  const clock = createSteadyClock({ now, boottime: now });
  const prefix = PREFIXES[host.starts++ % PREFIXES.length];
  const ipv6Prefix = () => parsePrefix(prefix ?? "");
  const services = servicesOn(
    { config, store, pool, bootId, telemetry, clock, cocoonClient, macFile, ipv6Prefix },
    kernel,
  );
  const { leasing, guards } = services;
  await loadLedger(store, services.ledger);
  await continueTime({
    leasing,
    clock,
    leaseSeconds: defaults.dhcpLeaseSeconds,
    log: telemetry.log,
  });
  await leasing.submit("SWEEP", (ledger, moment) => decideReboot(ledger, new Set(), moment));
  guards.load();
  const cocoon = createCocoonController({ ...services, trouble, recovered: () => undefined });
  const stop = new AbortController();
  const unsubscribe = telemetry.subscribe((_recorded, event) => host.record(event));
  const answers = firstTakeover ? await guards.scan(stop.signal) : [];
  await leasing.submit("REQUEST", (ledger, moment) =>
    decideAdopt(ledger, pool, answers, defaults.dhcpLeaseSeconds, moment),
  );
  await guards.start(answers);
  const statics = createStaticAddresses({
    ...services,
    pool,
    gate: { verdict: () => ALLOCATE },
    kernel: kernel.calls,
    gatewayOf: (ip) => ip,
    seconds: () => defaults.dhcpLeaseSeconds,
    trouble,
  });
  const absences = createAbsences({
    leasing,
    ports: guards.ports,
    kernel: kernel.calls,
    gatewayOf: (ip) => ip,
    allowsRelay: () => config.dhcpAllowRelay,
    trouble,
  });
  const running = guards.task({ leaseStatic: () => undefined }).run(stop.signal);
  const ipv6 = ipv6Frames(
    {
      ipv6Prefix,
      blocks: () => pool.sets.flat().map(({ subnet, gateway }) => ({ subnet, gateway: gateway! })),
    },
    new LinkLocals(services.bridge, { put: () => undefined }, kernel.calls),
  );
  let sent = 0;
  return {
    checkTwins: () => checkTwins(kernel, prefix),
    leasing,
    bridge: services.bridge,
    dhcp: recording(services.vms, host.record),
    cni: services.containers,
    /** A frame that the source check does not know, as its log reports it. With a prefix, every other one is from the twin. */
    async send(port: number, mac: Mac, ip: Ip) {
      const isTwin = prefix !== undefined && sent++ % 2 === 0;
      const packet = Buffer.alloc(40);
      packet.set(ipBytes(isTwin ? (twinText(prefix, ip) as Ip) : ip), isTwin ? 8 : 12);
      let leased: Promise<boolean> | undefined;
      handleLoggedFrame(
        {
          prefix: "source",
          port,
          mac,
          etherType: isTwin ? 0x86dd : 0x0800,
          vlan: undefined,
          packet,
        },
        {
          ...guards,
          ipv6,
          kernel: kernel.calls,
          leaseStatic: (source) => (leased = statics.lease(source)),
          isGateway: () => false,
          flooded: () => undefined,
          serve: () => undefined,
          trouble,
        },
      );
      await leased;
      guards.ports.sync();
    },
    /** Reads the kernel's notifications, and records which VMs are absent. */
    recordAbsences() {
      services.bridge.links.catchUp();
      guards.ports.sync();
      return absences.look(stop.signal);
    },
    async reserve(request: ReserveRequest) {
      for (;;) {
        const outcome = await leasing.submit("RESERVE", (state) =>
          decideReserve(state, pool, request),
        );
        if (!(outcome instanceof Error && (await services.vms.makeRoom(pool, outcome))))
          return outcome;
      }
    },
    readCocoon: () => cocoon.look(stop.signal),
    async stop() {
      stop.abort();
      await running;
      unsubscribe();
      const failure = warnings.splice(0).find((line) => /"what":"(guest MAC|after a)/.test(line));
      if (failure !== undefined) throw new Error(failure);
    },
  };
}
