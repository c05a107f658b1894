// After a round: everything is mended, as operators do, until each node is a member again and nothing is on its way. Then all is compared.

import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { type LeaseAnswer, type StatusAnswer, leasesAnswer, statusAnswer } from "#api/contract.ts";
import { forgetNode, planForgetting } from "#cluster/forget-node.ts";
import { readMove } from "#cluster/moves/move-record.ts";
import { readAll } from "#cluster/read-all.ts";
import { readNodes } from "#cluster/read-nodes.ts";
import { resumeReclaim } from "#cluster/reclaim/pause.ts";
import { readReclaim } from "#cluster/reclaim/reclaim-view.ts";
import { valueIn } from "#cluster/records.ts";
import { type KnownBlock, readBlocks } from "#cluster/registration.ts";
import { containsPrefix, formatPrefix, isSingle } from "#core/address/prefix.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import type { BrokerProcess } from "#test/kit/broker-process.ts";
import type { Books } from "./history.ts";
import type { Machine } from "./machine.ts";
import type { Node, World } from "./world.ts";

/**
 * Looks, with a rest after each: far more than it takes. They are counted, not timed, since all of this may stand still for a while
 * on a busy machine.
 */
const MOST_LOOKS = 400;
const MAX_ENTRIES = 10_000;
const LOOK_EVERY = 500;
/** What a broker says of itself when its machine has to be set up anew (docs/node-failure.md). */
export const LOST = /forgotten or replaced|is reclaiming the subnet/;
/** What it says where its block is another machine's in the store. */
const OWN_BLOCK = /overlaps \S+ of node (\S+) \(epoch (\d+)\)/;

export async function makePeace(world: World): Promise<void> {
  world.cloud.fake.faults.clear();
  for (const machine of world.spares) {
    // Who gives nothing away since it was replaced does no harm.
    if (machine.isRunning() && !LOST.test((await statusOf(machine)).cluster?.closed ?? ""))
      await machine.kill();
    // Nothing is taken from a machine that runs, and nobody else can have it, until a person has seen to it.
    world.cloud.strip(machine.index);
  }
  await lookUntil(world, () => restless(world));
}

/** Until nothing is missing any more. */
async function lookUntil(world: World, look: () => Promise<string>): Promise<void> {
  let missing = "";
  for (let looks = 0; looks < MOST_LOOKS; looks++) {
    const found = await look().catch((thrown: unknown) => String(thrown));
    if (found === "") return;
    if (found !== missing) world.history.note({ kind: "nemesis", what: `no peace: ${found}` });
    missing = found;
    await delay(LOOK_EVERY);
  }
  throw new Error(`the cluster does not come to rest: ${missing}`);
}

/** What is not yet as it should be; does what an operator would. */
async function restless(world: World): Promise<string> {
  const { central } = world.observer;
  const { brake, sagas } = await readReclaim(central);
  if (brake.suspended !== "") await resumeReclaim(central);
  const { nodes } = await readNodes(central);
  for (const { node, epoch, status } of nodes)
    if (status === "Replaced") {
      await forgetNode(central, await planForgetting(central, node, epoch));
      return `${node}@${epoch} was replaced`;
    }
  for (const node of world.nodes) {
    const { cluster } = await statusOf(node.machine);
    const why = cluster?.reason ?? "";
    if (LOST.test(why) && !(await isPassing(node, world))) await world.settle(node, node.machine);
    // A store that was put back has an earlier machine of that name, which runs: only a person can say that it is nobody's.
    const [, name, epoch] = OWN_BLOCK.exec(why) ?? [];
    if (name === node.name)
      await forgetNode(central, await planForgetting(central, name, Number(epoch)));
    if (why !== "") return `${node.name}: ${why}`;
  }
  const moving = await finishMove(world);
  if (moving !== "") return moving;
  // A restored store may have a block that its node must release again.
  const leaving = (await readBlocks(central.store, central.keys)).find((block) => block.leaving);
  if (leaving !== undefined) return `${leaving.node} is releasing a block`;
  if (sagas.size > 0) return `${[...sagas.keys()].join(", ")} on the way back`;
  const silent = nodes.find(({ status }) => !["Ready", "Forgotten"].includes(status));
  return silent === undefined ? "" : `${silent.node} is ${silent.status}`;
}

/** Whoever began it was cut off: the same command goes on. */
async function finishMove({ observer, nodes }: World): Promise<string> {
  const { store, keys } = observer.central;
  const { entries } = await readAll(store, keys.moves(), MAX_ENTRIES);
  const [entry] = entries;
  const read = readMove(entry?.value ?? "");
  if (entry === undefined || "fault" in read) return "";
  const ip = entry.key.slice(keys.moves().length);
  const told = await nodes[0]?.machine.run("move", ip, "--to", read.value.to.node);
  return `${ip} is on its way: ${told?.stderr}`;
}

/** It was given up, and nothing was taken yet: that is called off by itself. */
async function isPassing({ name }: Node, world: World): Promise<boolean> {
  const { sagas } = await readReclaim(world.observer.central);
  return sagas.get(name)?.saga.step === "fencing";
}

const brokerOf = ({ broker, index }: Machine): BrokerProcess => {
  if (broker === undefined) throw new Error(`machine ${index} has no broker`);
  return broker;
};
export const statusOf = async (machine: Machine): Promise<StatusAnswer> =>
  statusAnswer.parse((await brokerOf(machine).ask("GET", "/v1/status")).body);

export const leasesOf = async (machine: Machine): Promise<readonly LeaseAnswer[]> =>
  leasesAnswer.parse((await brokerOf(machine).ask("GET", "/v1/leases")).body).leases;

/** Notes what everybody has, at a moment at which nothing changes. */
export async function compareBooks(world: World): Promise<void> {
  const { central, era, withoutRoot } = world.observer;
  world.allowGuests(false);
  await lookUntil(world, async () => {
    const look = async () => ({
      books: await Promise.all(world.nodes.map((node) => booksOf(node, world))),
      blocks: await readAll(central.store, central.keys.blocks(), MAX_ENTRIES),
    });
    const { books, blocks } = await look();
    const owned = await readBlocks(central.store, central.keys);
    // After the look: a cooling address may become free at any moment.
    const statuses = await Promise.all(world.nodes.map(({ machine }) => statusOf(machine)));
    const behind = statuses.find(({ cluster }) => cluster?.unsynced !== 0);
    if (behind !== undefined) return `${behind.node} has leases that the store does not have`;
    const { entries: fresh, revision } = await readAll(
      central.store,
      `${central.keys.root}/`,
      MAX_ENTRIES,
    );
    // A broker returns an unused address when it has cooled down, which may be after the peace was made.
    const returning = fresh.find(
      (entry) =>
        entry.key.startsWith(central.keys.moves()) && valueIn(entry, readMove)?.unused === true,
    );
    if (returning !== undefined) return `${returning.key} is on its way home`;
    // A node that has begun to take or give back a block shows it by then.
    await delay(LOOK_EVERY);
    const after = await look();
    const isSame =
      isDeepStrictEqual(books, after.books) &&
      isDeepStrictEqual(blocks.entries, after.blocks.entries);
    if (!isSame) return "leases or blocks change by themselves";
    const [freed] = beingFreed(owned, books);
    if (freed !== undefined) return `${freed.node} is freeing ${formatPrefix(freed.prefix)}`;
    await world.observer.catchUp();
    world.history.note({ kind: "peace", era, revision, fresh: fresh.map(withoutRoot), books });
    return "";
  });
  world.allowGuests(true);
}

/** An unused address whose block has no node leaves pool.json first, then the cloud, and the store last. */
const beingFreed = (blocks: readonly KnownBlock[], books: readonly Books[]): KnownBlock[] =>
  blocks.filter(
    ({ node, prefix }) =>
      isSingle(prefix) &&
      !blocks.some((home) => !isSingle(home.prefix) && containsPrefix(home.prefix, prefix)) &&
      !books.some((one) => one.node === node && one.blocks.includes(formatPrefix(prefix))),
  );

async function booksOf({ name, machine }: Node, world: World): Promise<Books> {
  const { pool } = await statusOf(machine);
  const leases = await leasesOf(machine);
  const file = await machine.pool();
  const { subnet, blocks } = file;
  if (blocks.some(({ ips }) => ips?.length === 0))
    throw new Error(`${name} takes a block, or gives it back`);
  // Single addresses have come from elsewhere.
  const further = blocks.flatMap(({ subnet: block, ips }) => ips?.map(single) ?? [block]);
  const first = provisioningOf(file)?.movable === true ? (file.ips ?? []).map(single) : [subnet];
  return {
    node: name,
    machine: world.guests.get(machine)?.machine ?? "",
    pool,
    leases,
    blocks: [subnet, ...further],
    ranges: [...first, ...further],
  };
}

const single = (ip: string): string => `${ip}/32`;
