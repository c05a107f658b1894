// Everyday events in which machines die. Random troubles reach these orders of events only by chance.

import { pauseReclaim, resumeReclaim } from "#cluster/reclaim/pause.ts";
import { HELD, type Verdict, nodeOf, unless } from "./event-kit.ts";
import { LOST, statusOf } from "./peace.ts";
import type { Step } from "./plan.ts";
import { keys as storedKeys } from "./timeline.ts";
import type { Node, World } from "./world.ts";

/** Only a node whose record promises a fence is reclaimed without an operator. A new node's record does not yet. */
async function waitForFences({ nodes, observer: { central, view } }: World): Promise<void> {
  const isReady = ({ name }: Node) =>
    view.has(central.keys.sessions(name)) &&
    JSON.parse(view.get(central.keys.nodes(name))?.value ?? "{}").fence > 0;
  const fault = await unless(() => nodes.every(isReady), "a node promises no fence");
  if (fault !== undefined) throw new Error(fault);
}

async function powerOff({ machine }: Node, { cloud }: World): Promise<void> {
  await machine.kill();
  cloud.turn(machine.index, "off");
}

export const deaths = {
  /** The brake suspends reclaim until the operator resumes it. The rules check each step of both reclaims. */
  async "two machines die"(step: Step, world: World): Verdict {
    await waitForFences(world);
    const { events } = world.history;
    const dead = [nodeOf(step, world), nodeOf({ ...step, node: step.node + 1 }, world)];
    const first = events.length;
    const isReclaimed = ({ name }: Node) =>
      events
        .slice(first)
        .some(
          (one) =>
            one.kind === "stored" &&
            one.key === storedKeys.reclaim(name) &&
            one.value === undefined,
        );
    await Promise.all(dead.map((node) => powerOff(node, world)));
    const fault = await unless(() => dead.every(isReclaimed), "they are not reclaimed");
    if (fault === undefined) for (const node of dead) await world.settle(node, node.machine);
    return fault;
  },

  /** The machine was suspended, and its cloud reported it as off. */
  async "given-up machine returns"(step: Step, world: World): Verdict {
    await waitForFences(world);
    const { central, view } = world.observer;
    const { name, machine } = nodeOf(step, world);
    machine.signal("SIGSTOP");
    world.cloud.turn(machine.index, "off");
    const late = await unless(() => view.has(central.keys.reclaim(name)), "it is not given up");
    await pauseReclaim(central, HELD);
    machine.signal("SIGCONT");
    if (late !== undefined) return late;
    const isMember = () => view.has(central.keys.sessions(name));
    const fault = await unless(
      async () => isMember() || LOST.test((await statusOf(machine)).cluster?.reason ?? ""),
      "it does not learn that it was given up",
    );
    if (isMember()) return "it is a member again during its reclaim";
    world.cloud.turn(machine.index, "on");
    await resumeReclaim(central);
    return fault;
  },

  /** No reclaimer has waited for the dead node's fence, so the takeover must wait. */
  async "dead node taken over"(step: Step, world: World): Verdict {
    await waitForFences(world);
    const { central, view } = world.observer;
    const node = nodeOf(step, world);
    await pauseReclaim(central, HELD);
    await powerOff(node, world);
    const fault = await unless(
      () => !view.has(central.keys.sessions(node.name)),
      "its session stays",
    );
    let isOver = false;
    // A takeover that has begun waits while reclaim is paused.
    const hasBegun = () => isOver || view.has(central.keys.reclaim(node.name));
    await Promise.all([
      world.settle(node, world.random.pick(world.spares), true).finally(() => (isOver = true)),
      unless(hasBegun, "").then(() => resumeReclaim(central)),
    ]);
    return fault;
  },
};
