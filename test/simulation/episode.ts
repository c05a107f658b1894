// One simulated run: a new cluster, a plan's operations, and then a time without faults.

import { adopt, clusterInit } from "./commands.ts";
import { type Operation, type Plan, perform } from "./operations.ts";
import { duplicateIn, unsettledIn } from "./rules.ts";
import { outside, resetTime, runUntilDone, sleep } from "./time.ts";
import { World } from "./world.ts";

/** Every fault has ended by then. */
const LONGEST_FAULT = 60_000;
const RECOVERY = 180_000;
const FIRST_NODES = 3;

let current: World | undefined;
process.on("unhandledRejection", (thrown: Error) => current?.fail(`uncaught: ${thrown.stack}`));

async function begin(world: World): Promise<void> {
  await clusterInit(world);
  await sleep(21_000);
  for (const machine of world.machines.slice(0, FIRST_NODES)) {
    machine.powerOn();
    if (!(await adopt(world, machine))) throw new Error(`${machine.name} was not adopted`);
    machine.startBroker();
  }
  await sleep(3_000);
  for (const [at, vm] of world.vms.slice(0, 4).entries())
    vm.runOn(world.machines[at % FIRST_NODES]!);
  await sleep(3_000);
  world.backup = world.store.snapshot();
}

async function recover(world: World): Promise<void> {
  world.note("--- the faults stop");
  for (let waited = 0; ; waited += 20_000) {
    for (const machine of world.nodes()) {
      if (!machine.process.isDead) machine.process.writesLeft = Infinity;
      machine.path.answersToLose = 0;
      machine.powerOn();
      machine.startBroker();
    }
    await sleep(20_000);
    // The manual leaves an undetectable duplicate to the operator.
    const [fault] = world.undetectable.size > 0 ? [] : unsettledIn(world);
    if (fault === undefined && waited >= LONGEST_FAULT) return;
    if (waited >= LONGEST_FAULT + RECOVERY) throw new Error(fault);
  }
}

export async function runEpisode({ seed, operations }: Plan) {
  resetTime(seed);
  const world = (current = new World());
  const played: Operation[] = [];
  async function play() {
    await begin(world);
    for (const operation of operations) await perform(world, operation, played);
    await recover(world);
  }
  function check() {
    const failure = world.failure ?? (world.isChanged ? duplicateIn(world) : undefined);
    world.isChanged = false;
    if (failure !== undefined) throw new Error(failure);
  }
  try {
    await runUntilDone(outside.run(play), check);
    return { world, played };
  } catch (thrown) {
    return {
      world,
      played,
      failure: { at: operations.length - 1, message: (thrown as Error).message },
    };
  }
}
