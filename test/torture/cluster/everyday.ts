// What operators and clouds do to a cluster at peace. Each event returns what went wrong, beside what the rules find.

import { setTimeout as delay } from "node:timers/promises";
import { ipFromNumber } from "#core/address/address.ts";
import { parsePrefix, prefixLast } from "#core/address/prefix.ts";
import { SECOND } from "#core/time.ts";
import { setDrain } from "#cluster/drain-node.ts";
import { forgetNode, planForgetting } from "#cluster/forget-node.ts";
import { seeAddress } from "#cluster/moves/move-view.ts";
import { moveBetween } from "#cluster/moves/new-move.ts";
import { readAll } from "#cluster/read-all.ts";
import { readNodes } from "#cluster/read-nodes.ts";
import { pauseReclaim, resumeReclaim } from "#cluster/reclaim/pause.ts";
import { settle } from "#cluster/settle.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { deaths } from "./deaths.ts";
import { HELD, type Verdict, edit, isClosed, nodeOf, unless } from "./event-kit.ts";
import { fencing } from "./fencing.ts";
import type { Everyday, Step } from "./plan.ts";
import { leasesOf, statusOf } from "./peace.ts";
import { type Node, type World, thresholds } from "./world.ts";

const MAX_ENTRIES = 10_000;

const subnetOf = async ({ machine }: Node) => parsePrefix((await machine.pool()).subnet)!;

export const everyday: Record<Everyday, (step: Step, world: World) => Verdict> = {
  async "disk cloned"(step, world) {
    const machine = world.random.pick(world.spares);
    await world.clone(nodeOf(step, world), machine);
    const fault = await unless(
      () => isClosed({ machine }, "is a clone"),
      "the clone does not know that it is one",
    );
    // Its guests ask meanwhile.
    await delay(2 * SECOND);
    await machine.kill();
    return fault;
  },

  async "keys deleted"({ variant }, world) {
    const {
      central: { store, keys },
      view,
    } = world.observer;
    const lists = [
      keys.config,
      keys.nodes(),
      keys.subnets(),
      keys.sessions(),
      keys.blocks(),
      keys.pool(),
    ];
    const found = await Promise.all(lists.map((list) => readAll(store, list, MAX_ENTRIES)));
    const moved = found.flatMap(({ entries }) => entries).filter(({ key }) => key.endsWith("-32"));
    const gone = found
      .flatMap(({ entries }) => entries)
      .filter(() => variant < 0.4 || world.random.chance(0.3));
    await edit(
      world,
      gone.map(({ key }) => ({ key })),
    );
    if (!view.has(keys.config)) await world.found();
    const own = await Promise.all(
      world.nodes.map(async (node) => [
        keys.nodes(node.name),
        keys.subnets(node.name),
        keys.block(await subnetOf(node)),
      ]),
    );
    return unless(
      () =>
        own.flat().every((key) => view.has(key)) &&
        moved.every(
          ({ key, value }) =>
            JSON.parse(view.get(key)?.value ?? "{}").node === JSON.parse(value).node,
        ),
      "a living node's key is not restored",
    );
  },

  async "node drained"(step, world) {
    const node = nodeOf(step, world);
    await setDrain(world.observer.central, node.name, true);
    const fault = await unless(() => isClosed(node, "drained"), "it still allocates");
    await node.machine.kill();
    await node.machine.start();
    const isKept = await isClosed(node, "drained");
    await setDrain(world.observer.central, node.name, false);
    return fault ?? (isKept ? undefined : "it allocates after a restart");
  },

  async "instance recreated"(step, world) {
    const node = nodeOf(step, world);
    const { central } = world.observer;
    // As in real time, the new instance registers before the old one is given up.
    await pauseReclaim(central, HELD);
    await node.machine.kill();
    await world.settle(node, node.machine);
    await resumeReclaim(central);
    const isAlone = async () =>
      (await readNodes(central)).nodes.filter((one) => one.node === node.name).length === 1;
    return unless(isAlone, "the old instance keeps its subnet");
  },

  async "forgotten during a move"(_, world) {
    const { central, view } = world.observer;
    const home = world.nodes.find(({ supply }) => supply === "movable")!;
    const host = world.nodes.find(({ supply }) => supply === "whole")!;
    const ip = (await home.machine.pool()).ips!.at(-1)!;
    world.allowGuests(false);
    world.guests
      .get(home.machine)
      ?.sendHome(
        (await leasesOf(home.machine)).filter((one) => one.ip === ip && one.state === "leased"),
      );
    const isMoved = async () => (await host.machine.run("move", ip, "--to", host.name)).code === 0;
    if (await unless(isMoved, "stuck")) return `${ip} does not move`;
    await pauseReclaim(central, HELD);
    // The command that brings it home dies after its first step.
    const seen = await seeAddress(central, ip, home.name);
    const key = central.keys.moves(ip);
    await settle(
      central.store,
      [],
      [{ key, value: JSON.stringify(moveBetween(seen, seen.from!, seen.to!)) }],
    );
    await waitFor(() => view.get(key)?.value.includes('"moving"'), {
      what: `the release of ${ip}`,
    });
    await home.machine.kill();
    world.cloud.turn(home.machine.index, "off");
    const isForgotten = async () =>
      (await host.machine.run("node", "forget", home.name, "--confirm-powered-off")).code === 0;
    const fault = await unless(isForgotten, "the node cannot be forgotten");
    const isLeft = [...world.cloud.fake.state.resources.interfaces()].some(({ nic }) =>
      nic.aliases.some(({ ipCidrRange }) => ipCidrRange === `${ip}/32`),
    );
    if (isLeft) return fault ?? `${ip} is free, and still attached`;
    await world.settle(home, home.machine);
    return fault;
  },

  async "record outside a pool"(_, world) {
    const {
      central: { keys },
      view,
    } = world.observer;
    const node = world.nodes.find(({ supply }) => supply === "whole")!;
    const key = keys.pool(ipFromNumber(4, prefixLast(await subnetOf(node)) - 1n));
    // A restored store has the record, and not the node's session.
    await edit(world, [
      { key, value: JSON.stringify({ node: node.name, epoch: 1, state: "cooling" }) },
      { key: keys.sessions(node.name) },
    ]);
    return unless(() => !view.has(key), `${key} stays`);
  },

  /** The cloud would refuse a second machine, so the other owner exists only in the store. */
  async "block given twice"(step, world) {
    const {
      central: { keys },
      view,
    } = world.observer;
    const node = nodeOf(step, world);
    const rival = [
      { key: keys.block(await subnetOf(node)), value: JSON.stringify({ node: "rival", epoch: 1 }) },
      { key: keys.sessions("rival"), value: JSON.stringify({ instance: "rival", bootId: "boot" }) },
    ];
    await edit(world, rival);
    // A node with further blocks stays open, and reports the block.
    const isStopped = async () =>
      /allocates no new addresses.*in use on another machine/.test(
        JSON.stringify(await statusOf(node.machine)),
      );
    const isDisputed = async () =>
      (await isStopped()) && view.keys().some((key) => key.startsWith(keys.disputes("rival")));
    const fault = await unless(isDisputed, "the node allocates from another node's block");
    await edit(
      world,
      rival.map(({ key }) => ({ key })),
    );
    return fault ?? unless(async () => !(await isStopped()), "the node stays closed");
  },

  /** The record names a project that the reclaimers cannot see, so the cloud answers 404 for a machine that runs. */
  async "instance not listed"(step, world) {
    const { central, view } = world.observer;
    const { name, machine } = nodeOf(step, world);
    const key = central.keys.nodes(name);
    const doubts = () =>
      world.machines.flatMap((one) => one.logs().match(/cannot confirm that/g) ?? []).length;
    const before = doubts();
    await machine.kill();
    const record = JSON.parse(view.get(key)!.value);
    record.machine.project = "unseen-project";
    await edit(world, [{ key, value: JSON.stringify(record) }]);
    const isGivenUp = () => view.has(central.keys.reclaim(name));
    const fault = await unless(() => isGivenUp() || doubts() > before, "no reclaimer reports it");
    if (isGivenUp()) return "it counts as gone";
    await machine.start();
    return fault;
  },

  async "local node cut off"(_, world) {
    const { central, view } = world.observer;
    const machine = world.random.pick(world.spares);
    await world.adoptLocal("local", machine);
    const isAlive = () => view.has(central.keys.sessions("local"));
    if (await unless(isAlive, "silent")) return "it does not register";
    await delay(SECOND);
    await machine.plug("down");
    await delay(2 * thresholds.fence * SECOND);
    const closed = (await statusOf(machine)).cluster?.closed;
    await machine.kill();
    await machine.plug("up");
    const fault = await unless(() => !isAlive(), "its session stays");
    if (!view.has(central.keys.subnets("local"))) return "it was reclaimed";
    await forgetNode(central, await planForgetting(central, "local"));
    return closed ?? fault;
  },

  ...fencing,
  ...deaths,
};
