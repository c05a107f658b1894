// Faults after which the manual promises less, so that they cannot be mixed with the others. Each checks its own outcome.

import { join, takeSubnet } from "#cluster/join.ts";
import { Keys } from "#cluster/keys.ts";
import { toBrokerError } from "#core/errors.ts";
import { hostedAddresses } from "#core/holdings/holdings.ts";
import { command } from "./commands.ts";
import { files } from "./edges.ts";
import type { Machine } from "./machine.ts";
import { sleep, time } from "./time.ts";
import type { World } from "./world.ts";

/** A running node has seen a change of its keys by then. */
const NOTICED = 5_000;
const STRAY_FILE = "/stray/member.json";

const keys = new Keys();

function writeByHand({ store }: World, key: string, value?: string): void {
  const change = value === undefined ? { key } : { key, value };
  store.transact({
    id: `by hand ${time.random.below(2 ** 32)}`,
    conditions: [],
    changes: [change],
  });
}

export async function deleteMovedKey(world: World, machine: Machine): Promise<boolean> {
  await sleep(NOTICED);
  const [ip] = hostedAddresses(machine.holdings()!);
  if (ip === undefined) return false;
  writeByHand(world, keys.single(ip));
  await sleep(NOTICED);
  if (machine.has(ip) && world.store.get(keys.single(ip)) === undefined)
    world.fail(`the store does not know that ${ip} lives on ${machine.name}`);
  return true;
}

/** The subnet's key names a stranger while its node boots. */
export async function giveSubnetTwice(world: World, machine: Machine): Promise<void> {
  const key = keys.block(machine.holdings()!.first.subnet);
  const [own, other] = [world.store.get(key)!.value, JSON.stringify({ node: "other", epoch: 1 })];
  await machine.stopBroker();
  writeByHand(world, key, other);
  machine.startBroker();
  await sleep(NOTICED);
  if (world.store.get(key)?.value !== other)
    world.fail(`${machine.name} has written over the block of another node`);
  writeByHand(world, key, own);
}

/** A machine that was forgotten boots with its old state folder. */
export async function returnForgotten(world: World, amount: number): Promise<boolean> {
  const { node, state, subnet } =
    world.forgotten[Math.floor(amount * world.forgotten.length)] ?? {};
  if (node === undefined || state === undefined) return false;
  files.set(STRAY_FILE, state);
  await command(world, "return", async (central) => {
    const newcomer = { node, bootId: "returned", memberFile: STRAY_FILE, subnet, about: {} };
    const session = await central.store.session(30);
    const refusal = await join(central, session, { ...newcomer, serves: true }).then(
      () => undefined,
      toBrokerError,
    );
    if (refusal?.code !== "node-replaced")
      world.fail(`${node} does not learn that it was replaced`);
  });
  return true;
}

/** A new machine is adopted under the name of a node that the store lacks. */
export async function reuseName(world: World, { name: node }: Machine): Promise<void> {
  if (world.store.get(keys.nodes(node)) !== undefined) return;
  files.delete(STRAY_FILE);
  const newcomer = { node, bootId: "new", memberFile: STRAY_FILE, subnet: undefined, about: {} };
  const isTaken = await command(world, "adopt", (central) => takeSubnet(central, newcomer));
  if (!isTaken) world.count("name is refused");
  else if (world.undetectable.size === 0) world.fail(`a second machine has the name ${node}`);
}
