// The store goes back to its backup, and the operator does what docs/cluster.md says.

import { Keys } from "#cluster/keys.ts";
import { pauseReclaim, resumeReclaim } from "#cluster/reclaim/pause.ts";
import { readSession, valueIn } from "#cluster/records.ts";
import type { Ip } from "#core/address/address.ts";
import { containsIp } from "#core/address/prefix.ts";
import { MEMBER_FILE, readEpoch } from "#state/member-file.ts";
import { command, forget } from "./commands.ts";
import { files } from "./edges.ts";
import type { Machine } from "./machine.ts";
import { holderInStore, ownerInStore } from "./rules.ts";
import type { Snapshot } from "./store.ts";
import { sleep, time } from "./time.ts";
import { ADDRESSES, type World } from "./world.ts";

/** A running node has reconnected by then, and the backup's sessions have ended. */
const SETTLED = 45_000;
/** A node whose connection broke without a reset finds out at the next renewal of its session. */
const RECONNECTED = 15_000;
/** A node has written to its disk what it learned so long ago. */
const WRITTEN = 2_000;

const keys = new Keys();

/** The closest route decides. */
function routeOf({ routes }: Machine, ip: Ip): string | undefined {
  const around = routes.filter(({ block }) => containsIp(block, ip));
  return around.toSorted((one, other) => other.block.length - one.block.length)[0]?.node;
}

/** A store that has lost a name gives its next machine the same epoch. */
async function isInUseAgain(world: World, node: string, epoch: number): Promise<boolean> {
  const machine = world.nodes().find(({ name }) => name === node);
  return machine !== undefined && (await readEpoch(`/${node}/${MEMBER_FILE}`)) <= epoch;
}

/** Restores the backup. Returns each address whose owner the store has lost, with the nodes that know that owner. */
function goBack(world: World, backup: Snapshot) {
  const before = new Map(ADDRESSES.map((ip) => [ip, holderInStore(world, ip)]));
  world.store.restore(backup);
  /** The backup may give the address to a forgotten machine of the same name. */
  function isLost(ip: Ip, { name }: Machine): boolean {
    const [was, is] = [before.get(ip), holderInStore(world, ip)];
    return is?.node !== name || (was?.node === name && was.epoch > is.epoch);
  }
  return ADDRESSES.flatMap((ip) =>
    world
      .nodes()
      .filter((node) => node.has(ip) && isLost(ip, node))
      .map((owner) => {
        const knows = (node: Machine) =>
          routeOf(node, ip) === owner.name && time.now - node.routesSince > WRITTEN;
        return { ip, witnesses: [owner, ...world.nodes().filter(knows)] };
      }),
  );
}

const isMember = (node: Machine) => node.serving?.member.joined() !== undefined && !node.path.isCut;

async function forgetAgain(world: World): Promise<void> {
  for (const { node, epoch } of world.forgotten)
    if (!(await isInUseAgain(world, node, epoch))) await forget(world, node, epoch);
}

/** The operator waits for the nodes. Without `pauses`, they must notice the restore themselves. */
export async function restoreStore(world: World, { pauses }: { pauses: boolean }) {
  const { store, backup } = world;
  if (backup === undefined || store.isDown) return false;
  const lost = goBack(world, backup);
  if (pauses) await command(world, "reclaim pause", (central) => pauseReclaim(central, "restore"));
  await sleep(SETTLED - 10_000);
  const reachable = world.nodes().filter((node) => isMember(node) && !store.isDown);
  await sleep(10_000);
  for (const { ip, witnesses } of lost)
    if (!witnesses.some((node) => reachable.includes(node) && isMember(node)))
      world.undetectable.add(ip);
  await forgetAgain(world);
  if (pauses) await command(world, "reclaim resume", resumeReclaim);
  return true;
}

/**
 * Nobody waits: `next` happens at once, while the running nodes take from `soonest` to `RECONNECTED` to find the store again. A node counts as
 * a witness if the backup shows it as running, and no other fault keeps it from answering.
 */
export async function restoreUnnoticed(
  world: World,
  soonest: number,
  next: () => Promise<unknown>,
) {
  const { store, backup } = world;
  if (backup === undefined || store.isDown) return false;
  const members = world.nodes().filter((node) => node.broker?.member.joined() !== undefined);
  const lost = goBack(world, backup);
  function isShown({ name, config }: Machine): boolean {
    const { broker, instance } = valueIn(store.get(keys.sessions(name)), readSession) ?? {};
    const state = files.get(`${config.stateDir}/${MEMBER_FILE}`);
    return broker !== undefined && state?.includes(`"${instance}"`) === true;
  }
  const isHealthy = (node: Machine) =>
    isMember(node) &&
    node.path.delay < 100 &&
    node.path.answersToLose === 0 &&
    node.process.writesLeft === Infinity;
  const unwitnessed = lost.filter(({ ip, witnesses }) => {
    // Such a node was cut off from before the change until the restore, and may vouch for the store.
    const isMissed = members.some((node) => !witnesses.includes(node));
    const isWitnessed = !isMissed && witnesses.some((node) => isHealthy(node) && isShown(node));
    return !isWitnessed && !world.undetectable.has(ip);
  });
  for (const { ip } of unwitnessed) world.undetectable.add(ip);
  for (const { path } of members)
    path.reconnectsAt = time.now + soonest + time.random.below(RECONNECTED - soonest);
  await Promise.all([next(), sleep(SETTLED)]);
  for (const { ip, witnesses } of unwitnessed) {
    const owner = witnesses[0]!;
    const isAlone = world.nodes().every((node) => node.has(ip) === (node === owner));
    const isRecorded = ownerInStore(world, ip) === owner.name && !store.get(keys.moves(ip));
    if (isAlone && isRecorded && isMember(owner) && world.nodes().every(isMember))
      world.undetectable.delete(ip);
  }
  await forgetAgain(world);
  return true;
}
