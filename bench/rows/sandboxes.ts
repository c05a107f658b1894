// Short-lived VMs on a /24 whose addresses have all been used before: how soon one has a network, and how many start in a second.

import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";
import { type DhcpServer, startDnsmasq, startKea, startOurs } from "#bench/dhcp-servers.ts";
import { median } from "#bench/median.ts";
import { SMALL_POOL, attachVm } from "#bench/node.ts";
import { processorTime } from "#bench/processor.ts";
import { type Figures, type Row, type Subject, against, atMost } from "#bench/row.ts";
import { Sandbox } from "#bench/sandbox.ts";
import { ip } from "#core/address/address.ts";
import { DIST } from "#test/kit/broker-process.ts";

/** So many VMs run at a time, and are then deleted together. */
const BATCH = 50;
/** More VMs than the pool has addresses. */
const WRAPPING_BATCHES = 6;
/** VMs of one sample that each find the server idle, and the time between them. */
const LONE_VMS = 10;
const APART_MS = 50;

const P50 = "p50, ms";
const RATE = "VMs a second";
const TIME = "processor time for a VM, ms";
const ATTACHED = "with `vm attach`";
const NEW_VM = "a VM that is not attached";

/** A server, and how a manager starts and ends VMs on it. */
interface Host {
  readonly server: DhcpServer;
  /** Gives the VM its address before it boots. */
  readonly attach?: (vm: Sandbox) => Promise<void>;
  /** The peers keep a deleted VM's lease for a day, so their VMs must send a RELEASE. */
  readonly releases: boolean;
}

const peer = (start: typeof startKea) => async (): Promise<Host> => ({
  server: await start(0, SMALL_POOL),
  releases: true,
});
const [kea, dnsmasq] = [peer(startKea), peer(startDnsmasq)];

async function ours(dist: string, attaches: boolean): Promise<Host> {
  const server = await startOurs({ dist, subnet: SMALL_POOL.subnet }, 0);
  const attach = async (vm: Sandbox): Promise<void> => {
    vm.address = ip(await attachVm(server.node, vm.tap.name, vm.mac));
  };
  return { server, releases: false, ...(attaches ? { attach } : {}) };
}

/** Starts VMs one after another, and deletes them. */
async function batch<Result>(
  { server, releases }: Host,
  count: number,
  boot: (plug: () => Sandbox) => Promise<Result>,
): Promise<Result[]> {
  const running: Sandbox[] = [];
  const results: Result[] = [];
  const plug = (): Sandbox => {
    const { tap, mac } = server.vms.plugOne();
    const vm = new Sandbox(tap, mac);
    running.push(vm);
    return vm;
  };
  while (results.length < count) {
    results.push(await boot(plug));
    // This process reads the server's log, and a guest blocks it.
    await nextTurn();
  }
  if (new Set(running.map(({ address }) => address)).size < count)
    throw new Error("two running VMs have the same address");
  if (releases) for (const vm of running) vm.release();
  await server.vms.deleteAll();
  return results;
}

/** Milliseconds from a new tap to the reply to the VM's first ping. An attached VM boots with its address. */
async function firstPacket({ attach }: Host, plug: () => Sandbox): Promise<number> {
  const began = performance.now();
  const vm = plug();
  if (attach === undefined) vm.lease();
  else await attach(vm);
  vm.ping();
  return performance.now() - began;
}

async function wrapPool(host: Host): Promise<void> {
  for (let round = 0; round < WRAPPING_BATCHES; round++)
    await batch(host, BATCH, (plug) => firstPacket(host, plug));
}

async function onWrappedPool(
  starting: Promise<Host>,
  sample: (host: Host) => Promise<Figures>,
): Promise<Subject> {
  await using undo = new AsyncDisposableStack();
  const host = await starting;
  undo.use(host.server);
  await wrapPool(host);
  const kept = undo.move();
  return { sample: () => sample(host), [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

async function untilFirstPacket(host: Host): Promise<Figures> {
  const times = await batch(host, LONE_VMS, async (plug) => {
    await delay(APART_MS);
    return firstPacket(host, plug);
  });
  return { [P50]: median(times) };
}

async function sustainedRate(host: Host): Promise<Figures> {
  const count = BATCH * WRAPPING_BATCHES;
  const [began, used] = [performance.now(), processorTime(host.server.pids())];
  await wrapPool(host);
  return {
    [RATE]: (1_000 * count) / (performance.now() - began),
    [TIME]: (processorTime(host.server.pids()) - used) / count,
  };
}

async function dhcpTime(host: Host): Promise<Figures> {
  const times = await batch(host, LONE_VMS, async (plug) => {
    const vm = plug();
    await host.attach?.(vm);
    await delay(APART_MS);
    const began = performance.now();
    vm.lease();
    return performance.now() - began;
  });
  return { [P50]: median(times) };
}

/** Our VMs use DHCP. A second broker attaches them instead. */
const byDhcpOrAttach = (sample: (host: Host) => Promise<Figures>): Pick<Row, "ours" | "peers"> => ({
  ours: (dist) => onWrappedPool(ours(dist, false), sample),
  peers: {
    [ATTACHED]: () => onWrappedPool(ours(DIST, true), sample),
    Kea: () => onWrappedPool(kea(), sample),
    dnsmasq: () => onWrappedPool(dnsmasq(), sample),
  },
});

export const sandboxRows: readonly Row[] = [
  {
    name: "sandbox-start",
    title: "From a new tap to the first answered packet, by DHCP",
    rounds: 7,
    ...byDhcpOrAttach(untilFirstPacket),
    goals: {},
  },
  {
    name: "sandbox-rate",
    title: "VMs that start and end on a wrapped /24, by DHCP",
    rounds: 3,
    ...byDhcpOrAttach(sustainedRate),
    goals: {},
  },
  {
    name: "sandbox-dhcp",
    title: "An attached VM, DISCOVER to ACK",
    rounds: 7,
    ours: (dist) => onWrappedPool(ours(dist, true), dhcpTime),
    peers: {
      [NEW_VM]: () => onWrappedPool(ours(DIST, false), dhcpTime),
      Kea: () => onWrappedPool(kea(), dhcpTime),
      dnsmasq: () => onWrappedPool(dnsmasq(), dhcpTime),
    },
    goals: { [`against ${NEW_VM}`]: atMost(0.5, "×", against(NEW_VM, P50)) },
  },
];
