// Everyday events after which a node or a leader must stop by itself.

import { setTimeout as delay } from "node:timers/promises";
import { fencedAfter } from "#core/cluster/reclaim-rules.ts";
import { SECOND } from "#core/time.ts";
import { pauseReclaim, resumeReclaim } from "#cluster/reclaim/pause.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { HELD, type Verdict, edit, isClosed, nodeOf, unless } from "./event-kit.ts";
import { makePeace, statusOf } from "./peace.ts";
import type { Step } from "./plan.ts";
import { type World, thresholds } from "./world.ts";

/** Seconds. */
const LONG_UPTIME = 2_000_000;

export const fencing = {
  /** Its cloud says that it runs, so it keeps its blocks. It must fence itself in time, and stay fenced over a restart and a boot. */
  async "restarted while cut off"(step: Step, world: World): Verdict {
    const { central, view } = world.observer;
    const node = nodeOf(step, world);
    const { machine } = node;
    const restart = async (uptime?: number) => {
      await machine.kill();
      if (uptime !== undefined) await machine.boot(uptime);
      await machine.start();
    };
    const unlessFenced = async (when: string) =>
      (await statusOf(machine)).cluster?.closed === undefined ? `it allocates ${when}` : undefined;
    // The next boot's clock will be behind this one's.
    await restart(LONG_UPTIME);
    await makePeace(world);
    await machine.plug("down");
    await waitFor(() => !view.has(central.keys.sessions(node.name)), { what: "its silence" });
    await delay(fencedAfter(thresholds.fence) * SECOND);
    const fault =
      (await unlessFenced("after its fence")) ??
      (await restart().then(() => unlessFenced("after a restart"))) ??
      (await restart(0).then(() => unlessFenced("after a boot")));
    await machine.plug("up");
    return fault;
  },

  /** Somebody else holds the leader's key, while the leader's session lives. Then a node dies. */
  async "leader deposed"(step: Step, world: World): Verdict {
    const {
      central: { keys },
      view,
    } = world.observer;
    const leader = await waitFor(() => view.get(keys.leader)?.value, { what: "a leader" });
    const others = world.nodes.filter(({ name }) => name !== JSON.parse(leader).name);
    const { name, machine } = others[step.node % others.length]!;
    await edit(world, [{ key: keys.leader, value: JSON.stringify({ name: "another" }) }]);
    await machine.kill();
    world.cloud.turn(machine.index, "off");
    await waitFor(() => !view.has(keys.sessions(name)), { what: "its silence" });
    await delay((thresholds.giveUp + thresholds.fence) * SECOND);
    const isGivenUp = view.has(keys.reclaim(name));
    world.cloud.turn(machine.index, "on");
    await machine.start();
    await edit(world, [{ key: keys.leader }]);
    return isGivenUp ? `${name} was given up by a reclaimer that leads no more` : undefined;
  },

  /** It finds its name without a session, because its successor's broker is down. */
  async "replaced machine returns"(step: Step, world: World): Verdict {
    const { central, view } = world.observer;
    const node = nodeOf(step, world);
    const old = node.machine;
    const session = central.keys.sessions(node.name);
    const stop = async () => {
      await node.machine.kill();
      await waitFor(() => !view.has(session), { what: "its silence" });
    };
    await pauseReclaim(central, HELD);
    await stop();
    await world.settle(node, world.random.pick(world.spares));
    await stop();
    await old.start();
    const isRefused = () => isClosed({ machine: old }, "replaced");
    const fault = await unless(
      async () => view.has(session) || isRefused(),
      "it does not learn that it was replaced",
    );
    const isMember = view.has(session);
    await old.kill();
    await node.machine.start();
    await resumeReclaim(central);
    return isMember ? "it is a member again" : fault;
  },
};
