// The store goes back to its backup, and the operator does what docs/cluster.md says.

import { Keys } from "#cluster/keys.ts";
import { pauseReclaim, resumeReclaim } from "#cluster/reclaim/pause.ts";
import { readBlock, valueIn } from "#cluster/records.ts";
import type { Ip } from "#core/address/address.ts";
import { containsIp } from "#core/address/prefix.ts";
import { MEMBER_FILE, readEpoch } from "#state/member-file.ts";
import { command, forget } from "./commands.ts";
import type { Machine } from "./machine.ts";
import { sleep, time } from "./time.ts";
import { ADDRESSES, type World } from "./world.ts";

/** A running node has reconnected by then, and the backup's sessions have ended. */
const SETTLED = 45_000;
/** A node has written to its disk what it learned so long ago. */
const WRITTEN = 2_000;

const keys = new Keys();

function ownerInStore({ store }: World, ip: Ip): string | undefined {
  const entries = keys.around(ip).map((key) => store.get(key));
  return valueIn(entries.findLast(Boolean), readBlock)?.node;
}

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

/** Without `pauses`, the operator leaves it to the nodes to notice. */
export async function restoreStore(world: World, { pauses }: { pauses: boolean }) {
  const { store, backup } = world;
  if (backup === undefined || store.isDown) return false;
  store.restore(backup);
  const lost = ADDRESSES.flatMap((ip) =>
    world
      .nodes()
      .filter((node) => node.has(ip) && ownerInStore(world, ip) !== node.name)
      .map((owner) => {
        const knows = (node: Machine) =>
          routeOf(node, ip) === owner.name && time.now - node.routesSince > WRITTEN;
        return { ip, witnesses: [owner, ...world.nodes().filter(knows)] };
      }),
  );
  if (pauses) await command(world, "reclaim pause", (central) => pauseReclaim(central, "restore"));
  await sleep(SETTLED - 10_000);
  const isMember = (node: Machine) =>
    node.serving?.member.joined() !== undefined && !node.path.isCut;
  const reachable = world.nodes().filter((node) => isMember(node) && !store.isDown);
  await sleep(10_000);
  for (const { ip, witnesses } of lost)
    if (!witnesses.some((node) => reachable.includes(node) && isMember(node)))
      world.undetectable.add(ip);
  for (const { node, epoch } of world.forgotten)
    if (!(await isInUseAgain(world, node, epoch))) await forget(world, node, epoch);
  if (pauses) await command(world, "reclaim resume", resumeReclaim);
  return true;
}
