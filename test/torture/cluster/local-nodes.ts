// Tortures routes and moves on platform `local`: running VMs migrate while brokers, the store and its keys fail. As root, in a lane.
// node test/torture/cluster/local-nodes.ts [--steps n] [--seed n]. TORTURE_STORE=redis: the store is a Redis.

import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { type Mac, ip as asIp } from "#core/address/address.ts";
import { isOfPool } from "#core/space/pool.ts";
import { poolOf } from "#broker/setup/node-pool.ts";
import { Keys } from "#cluster/keys.ts";
import { readPoolFile } from "#state/pool-file.ts";
import { mac } from "#test/core/lease-fixtures.ts";
import { addPod, addressOf } from "#test/e2e/runtime.ts";
import { deleteKey } from "#test/kit/central-server.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { type RunningVm, announce, runVm } from "#test/kit/running-vm.ts";
import { testSeed } from "#test/kit/seed.ts";
import { openTap } from "#test/kit/tap.ts";
import { randomFrom } from "#test/torture/random.ts";
import { leaveMachineNetwork } from "#test/setup/own-network.ts";

leaveMachineNetwork();

const VMS = 6;
/** Counted, not timed: a busy machine may stand still. */
const [MOST_LOOKS, LOOK_EVERY] = [200, 250];
/** Milliseconds for which a trouble lasts at most. */
const LONGEST = 3_000;

type Vm = { readonly mac: Mac; readonly running: RunningVm; node: LocalNode };
class Broken extends Error {}

const { values } = parseArgs({
  options: { steps: { type: "string", default: "200" }, seed: { type: "string", default: "" } },
});
const seed = values.seed === "" ? testSeed() : Number(values.seed);
const random = randomFrom(seed);

await using undo = new AsyncDisposableStack();
const program = process.env["TORTURE_PROGRAM"];
const { nodes, store, site } = undo.use(
  await localCluster(process.env["TORTURE_STORE"] ?? "etcd", Array(3).fill(["--follow"]), {
    command: program === undefined ? undefined : [process.execPath, program, "daemon"],
  }),
);
const pods: string[] = [];
for (const node of nodes) {
  const { pod } = undo.use(await namespaces("pod"));
  pods.push(addressOf(await addPod(node, { id: "pod", namespace: pod })));
}
const vms: Vm[] = [];
for (let count = 1; count <= VMS; count++) {
  const node = random.pick(nodes);
  vms.push({ mac: mac(count), node, running: undo.use(await runVm(node, mac(count))) });
}

const pause = () => delay(random.below(LONGEST));
const otherThan = (node: LocalNode) => random.pick(nodes.filter((one) => one !== node));

/** True where the old node may have lost the departure, so that the operator must run `move`. */
const TROUBLES: Record<string, (vm: Vm) => Promise<boolean>> = {
  none: async () => false,
  async "broker killed"() {
    const { broker } = random.pick(nodes);
    await delay(random.below(200));
    await broker.kill();
    await pause();
    await broker.start();
    return true;
  },
  async "broker stands still"() {
    const pid = random.pick(nodes).broker.pid();
    await delay(random.below(200));
    process.kill(pid, "SIGSTOP");
    await delay(3 * random.below(LONGEST));
    process.kill(pid, "SIGCONT");
    return false;
  },
  async "store killed"() {
    await delay(random.below(200));
    await store.kill();
    await pause();
    await store.start();
    return false;
  },
  async "key deleted"() {
    await delay(random.below(200));
    await deleteKey(site, store, new Keys().single(asIp(random.pick(vms).running.ip)));
    return true;
  },
  async "routes flushed"() {
    await random.pick(nodes).namespace.exec(["ip", "route", "flush", "proto", "204"]);
    return false;
  },
};

async function leased({ broker }: LocalNode): Promise<Map<string, number>> {
  const answer = await broker.ask("GET", "/v1/leases").catch(() => undefined);
  const { leases = [] } = (answer?.body ?? {}) as {
    leases?: { ip: string; state: string; sequence: number }[];
  };
  return new Map(
    leases.flatMap(({ ip, state, sequence }) => (state === "leased" ? [[ip, sequence]] : [])),
  );
}

/** A lease that is the same before and after the look at another node was there during that look. */
async function requireOneHolder(): Promise<void> {
  for (const [index, node] of nodes.entries()) {
    const other = nodes[(index + 1) % nodes.length]!;
    const [before, theirs, after] = [await leased(node), await leased(other), await leased(node)];
    for (const [ip, sequence] of before)
      if (theirs.has(ip) && after.get(ip) === sequence)
        throw new Broken(`${ip} is leased on ${node.name} and on ${other.name}`);
  }
}

async function faultOf({ running, node }: Vm): Promise<string | undefined> {
  const { ip } = running;
  if (!(await leased(node)).has(ip)) return `${ip} is not on ${node.name}, where its VM runs`;
  for (const pod of pods)
    if (!(await running.reaches(pod, LOOK_EVERY))) return `${ip} does not reach ${pod}`;
  return undefined;
}

async function makePeace(mayMove: boolean): Promise<void> {
  for (const vm of vms)
    for (let looks = 1, fault = await faultOf(vm); fault !== undefined; fault = await faultOf(vm)) {
      if (++looks > MOST_LOOKS) throw new Broken(fault);
      await vm.running.reaches(random.pick(pods), LOOK_EVERY);
      if (mayMove && looks % 20 === 0)
        await vm.node.tryCocoonNet("move", vm.running.ip, "--to", vm.node.name);
    }
}

/** No other node may be able to give the address to a pod or a VM. */
async function requireOnePool({ running: { ip }, node }: Vm): Promise<void> {
  for (const other of nodes.filter((one) => one !== node)) {
    const pool = await readPoolFile(join(other.paths.state, "pool.json"));
    if (pool !== undefined && isOfPool(poolOf(pool), asIp(ip)))
      throw new Broken(`${ip} is in the pools of ${node.name} and ${other.name}`);
  }
}

async function step(): Promise<string> {
  const vm = random.pick(vms);
  const [name, trouble] = random.pick(Object.entries(TROUBLES));
  const troubled = trouble(vm);
  const to = otherThan(vm.node);
  // A copy of another VM's MAC takes nothing.
  const victim = random.pick(vms.filter((one) => one !== vm));
  using copy = openTap(otherThan(victim.node));
  announce(copy, victim.mac);
  const old = vm.running.resumeOn(to);
  vm.node = to;
  await delay(random.below(100));
  old[Symbol.dispose]();
  await makePeace(await troubled);
  await requireOnePool(vm);
  return name;
}

const counts: Record<string, number> = {};
const stop = new AbortController();
const watching = (async () => {
  while (!stop.signal.aborted) await requireOneHolder().then(() => delay(50));
})();
try {
  for (let count = 0; count < Number(values.steps); count++) {
    const name = await Promise.race([step(), watching.then(() => "")]);
    counts[name] = (counts[name] ?? 0) + 1;
  }
  process.stdout.write(`no rule was broken in these migrations: ${JSON.stringify(counts)}\n`);
} catch (thrown) {
  process.stdout.write(
    `seed ${seed}, after ${JSON.stringify(counts)}:\n${thrown instanceof Broken ? thrown.message : String(thrown)}\n`,
  );
  for (const { running, node } of vms)
    process.stderr.write((await node.tryCocoonNet("why", running.ip, "--cluster")).stdout);
  for (const { name, broker } of nodes)
    process.stderr.write(`${name}:\n${broker.logs().slice(-20_000)}\n`);
  process.exitCode = 1;
} finally {
  stop.abort();
  await watching.catch(() => undefined);
}
