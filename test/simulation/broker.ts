// A broker as the start wires it, from the ledger to the membership, on a simulated machine. It has no sockets and no host routes.

import { createAdmission } from "#broker/addresses/admission.ts";
import { createAddressOwner } from "#broker/addresses/owner.ts";
import { ServedAddresses } from "#broker/addresses/served-addresses.ts";
import { loadLedger } from "#broker/leasing/recovery.ts";
import { createSweeper } from "#broker/leasing/sweeper.ts";
import { createServed } from "#broker/setup/served.ts";
import { joinCluster } from "#broker/start/member.ts";
import { movePorts } from "#broker/moves/bridge-ports.ts";
import { runTasks } from "#broker/task.ts";
import { Health } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import type { Config } from "#config/load.ts";
import type { Ip } from "#core/address/address.ts";
import { siteOfPool } from "#core/address/node-site.ts";
import { parsePrefix } from "#core/address/prefix.ts";
import type { PeerList } from "#core/cluster/peer-routes.ts";
import { decideReboot } from "#core/decide/reboot.ts";
import type { BusinessEvent } from "#core/events.ts";
import type { Facts } from "#core/holdings/verdict.ts";
import type { LinkWitness } from "#core/ports.ts";
import type { PoolFile } from "#state/pool-file.ts";
import type { bootKernel } from "#test/kit/fake-bridge.ts";
import { type MemoryDisk, openMemoryStore } from "#test/kit/memory-store.ts";
import { quietTelemetry, servicesOn } from "#test/kit/services-on.ts";
import { usualPolicies } from "#test/kit/usual-policies.ts";
import { writeSlowly } from "./edges.ts";
import { sleep, time } from "./time.ts";

/** How long the bridge and the firewall take to follow pool.json. */
const SET_UP = 30;
const { metrics } = quietTelemetry();

export interface BrokerHost {
  readonly name: string;
  readonly address: Ip;
  readonly config: Config;
  readonly kernel: ReturnType<typeof bootKernel>;
  readonly bootId: string;
  readonly ledger: MemoryDisk;
  readonly world: { count(kind: string): void; changed(): void; fail(message: string): void };
  pool(): PoolFile | undefined;
  link(): LinkWitness;
  note(text: string): void;
  notePeers(list: PeerList | undefined): void;
}

export type Broker = Awaited<ReturnType<typeof startBroker>>;

function telemetryOf(machine: BrokerHost): Telemetry {
  function write(...parts: unknown[]) {
    const line = String(parts.at(-1));
    machine.note(line);
    // The broker only logs a failure of its listeners.
    if (line.startsWith("after a commit")) machine.world.fail(line);
  }
  function record(event: BusinessEvent) {
    machine.note(JSON.stringify(event));
    if (event.event === "address.arrived") machine.world.count("address has arrived");
  }
  const log = { debug: write, info: write, warn: write, error: write };
  return { log, metrics, record, recordSoon: record } as unknown as Telemetry;
}

export async function startBroker(machine: BrokerHost) {
  const changed = () => machine.world.changed();
  const { config, kernel, bootId, name: node } = machine;
  const recorded = machine.pool()!;
  const telemetry = telemetryOf(machine);
  const clock = { now: () => Date.now(), boottime: () => time.now, ahead: () => 0 };
  const addresses = new ServedAddresses(recorded, () => ledger.leases());
  const { pool } = addresses;
  const admission = createAdmission(() => addresses.holdings);
  let facts: Parameters<typeof admission.listenTo>[0] = (): Facts => ({});
  admission.listenTo((mac) => facts(mac));
  const health = new Health(admission.onNode);
  const served = createServed({ config, recorded, health, addresses, log: telemetry.log });
  const store = openMemoryStore({
    disk: machine.ledger,
    beforeCommit: () => writeSlowly(() => undefined),
  });
  const services = servicesOn(
    {
      store,
      pool,
      bootId,
      telemetry,
      clock,
      health,
      admission,
      facts: (mac) => facts(mac),
      elsewhere: {
        bring: (vm) => member.moving.bring(vm),
        awaitsNames: () => member.moving.awaitsNames(),
      },
    },
    kernel,
  );
  const ledger: typeof services.ledger = services.ledger;
  const { leasing, guards, bridge, onCommit, trouble } = services;
  await loadLedger(store, ledger);
  await leasing.submit("SWEEP", (state, moment) => decideReboot(state, new Set(), moment));
  guards.load();
  await guards.start([]);
  const owner = createAddressOwner({
    paths: config,
    addresses,
    setUp: () => sleep(SET_UP),
    follow: () => true,
    onCommit,
    health,
    log: telemetry.log,
    trouble,
  });
  const own = { nic: "eth0", ip: machine.address, network: parsePrefix("192.0.2.0/24")! };
  const member: Awaited<ReturnType<typeof joinCluster>> = await joinCluster(
    {
      config,
      recorded,
      served,
      pool,
      owner,
      admission: { ...admission, listenTo: (source) => void (facts = source) },
      services,
      clock,
      bootId,
      health,
      telemetry,
      link: machine.link(),
      problems: async () => [],
      policies: usualPolicies,
      ports: movePorts(services, kernel.calls, telemetry.log),
      site: async () => siteOfPool(pool),
      peers: {
        node,
        nic: own.nic,
        addresses: async () => [own],
        set: (list) => machine.notePeers(list),
      },
    },
    node,
  );
  addresses.onChange(() => member.touch());
  addresses.onChange(changed);
  onCommit(changed);
  const stop = new AbortController();
  const sweeper = createSweeper(leasing, {
    isPresent: (mac) => bridge.isPresent(mac),
    extend: async () => undefined,
  });
  const tasks = [owner, guards.task({ leaseStatic: () => undefined }), sweeper, member];
  const running = runTasks(tasks, stop.signal);
  return {
    ...services,
    addresses,
    admission,
    owner,
    health,
    member,
    telemetry,
    running,
    async stop() {
      await member.moving.handOverDeparted();
      stop.abort();
      await running;
    },
  };
}
