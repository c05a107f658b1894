// Does to the cluster what a plan says, and undoes it after its time.

import { setTimeout as delay } from "node:timers/promises";
import { SECOND } from "#core/time.ts";
import { FAULT_KINDS } from "#test/clouds/shared/fault-plan.ts";
import { ipOf } from "#test/demo/gke-site.ts";
import { start } from "#test/kit/process.ts";
import type { Machine } from "./machine.ts";
import type { Place } from "./members.ts";
import { type Step, isEveryday } from "./plan.ts";
import type { Node, World } from "./world.ts";

/** Clocks are set by less than this, in seconds. */
const CLOCK_STEP = 3 * 3_600;
/** Seconds for which a machine was on at its start, at most. */
const UPTIME = 1_000_000;
/** An address moves within some seconds, where nothing is in its way. */
const LEAST_MOVE = 10 * SECOND;
/** From a refusal to the next try. */
const TRY_AGAIN = 2 * SECOND;
/** Seconds between two boots. */
const OFF = 200;
/** Shorter ones nobody notices. */
const LEAST_OFF = 3 * SECOND;
/** From a look at a dead machine to the next step of its way back. */
const STEP_AFTER_LOOK = 60;
/** Within which another reclaimer leads, if one can. */
const LONGEST_CHANGE = 10 * SECOND;
/** Microseconds by which a slow disk is late. */
const DISK_DELAY = 30_000;

const placeOf = ({ namespace, index }: Machine): Place => ({ namespace, ip: ipOf(index) });

/** Resolves when the step is over. */
export async function carryOut(step: Step, world: World): Promise<void> {
  const { kind, lasts, variant, member: number } = step;
  const node = world.nodes[step.node % world.nodes.length];
  const member = world.members.all[number % world.members.all.length];
  if (node === undefined || member === undefined || isEveryday(kind)) return;
  switch (kind) {
    case "cut in one direction":
    case "cut in both directions": {
      const others = world.members.all.filter((other) => other !== member);
      const pairs: (readonly [Place, Place])[] =
        variant < 0.3
          ? [[member, others[0] ?? member]]
          : // A node whose way to one member is cut asks another one.
            (variant < 0.5 ? [member] : world.members.all).map((to) => [placeOf(node.machine), to]);
      const directed =
        kind === "cut in one direction" && variant * 10 - Math.floor(variant * 10) < 0.5;
      const cuts = pairs.flatMap(([one, other]) =>
        kind === "cut in both directions"
          ? [[one, other] as const, [other, one] as const]
          : [directed ? ([one, other] as const) : ([other, one] as const)],
      );
      return cut(cuts, lasts);
    }
    case "node stands still":
      return inTurn(node, ({ machine }) => standStill(machine, lasts));
    case "reclaimer stands still":
      return variant < 0.5
        ? standStillAtWork(step, world)
        : inTurn(leaderOf(world) ?? node, ({ machine }) => standStill(machine, lasts));
    case "store's leader stands still": {
      const leader = (await world.members.leader()) ?? member;
      leader.signal("SIGSTOP");
      await delay(lasts);
      return leader.signal("SIGCONT");
    }
    case "broker killed":
      return inTurn(node, async ({ machine }) => {
        await machine.kill();
        await delay(Math.min(lasts, 3 * SECOND));
        await machine.start();
      });
    case "member of the store killed":
      await member.kill();
      await delay(Math.min(lasts, 3 * SECOND));
      return member.start();
    case "machine started anew":
      return inTurn(node, ({ machine }) => startAnew(machine, variant));
    case "clock set":
      // A broker that only begins does not know the signal that tells it.
      return inTurn(node, ({ machine }) =>
        machine.setClock(Math.round((variant - 0.5) * 2 * CLOCK_STEP)),
      );
    case "slow disk":
      return slowDisk(variant < 0.5 ? member.pid() : (node.machine.broker?.pid() ?? 0), lasts);
    case "cloud fails": {
      const kind = FAULT_KINDS[Math.floor(variant * FAULT_KINDS.length)] ?? "throttle";
      return world.cloud.fake.faults.plan({ call: "any", nth: 1, times: 1 + (number % 3), kind });
    }
    case "machine off":
      return inTurn(node, () => turnOff(step, node, world));
    case "address moves": {
      const sources = world.nodes.filter((one) => one.supply === "movable" && one !== node);
      const from = sources[number % sources.length];
      return from && moveGuest({ from, to: node, patience: lasts }, world);
    }
    case "store put back":
      await world.changeStore(variant < 0.5 ? "put back" : "empty");
      return delay(lasts);
    default:
      return kind satisfies never;
  }
}

interface MovingGuest {
  readonly from: Node;
  readonly to: Node;
  /** For how long a refusal is no answer. */
  readonly patience: number;
}

/** The command is repeated where it is refused, as others' troubles pass, and cut off when it takes too long. */
export async function moveGuest({ from, to, patience }: MovingGuest, world: World): Promise<void> {
  const gone = world.guests.get(from.machine)?.leave();
  if (gone === undefined) return;
  const last = performance.now() + patience;
  for (let isDone = false; !isDone;) {
    const command = to.machine.begin("move", gone.ip, "--to", to.name);
    await Promise.race([command.exited, delay(last + LEAST_MOVE - performance.now())]);
    command.kill("SIGKILL");
    const { code, stderr } = await command.exited;
    world.history.note({ kind: "nemesis", what: `${gone.ip} to ${to.name}: ${stderr}` });
    isDone = code === 0 || performance.now() + TRY_AGAIN > last;
    if (!isDone) await delay(TRY_AGAIN);
  }
  world.guests.get(to.machine)?.arrive(gone.mac);
}

async function startAnew(machine: Machine, variant: number): Promise<void> {
  await machine.kill();
  await machine.boot(Math.floor(variant * UPTIME));
  await machine.sleep(OFF);
  await machine.start();
}

function inTurn(node: Node, work: (node: Node) => Promise<void>): Promise<void> {
  node.turn = node.turn.then(() => work(node));
  return node.turn;
}

async function standStill(machine: Machine, time: number): Promise<void> {
  machine.signal("SIGSTOP");
  await delay(time);
  machine.signal("SIGCONT");
}

function leaderOf({ nodes, observer: { view, central } }: World): Node | undefined {
  const leader = JSON.parse(view.get(central.keys.leader)?.value ?? "{}") as { name?: string };
  return nodes.find(({ name }) => name === leader.name);
}

/** The leader is about to make a dead node's next step, stands still until another one leads, and goes on with it. */
async function standStillAtWork({ variant, lasts }: Step, world: World): Promise<void> {
  const { events } = world.history;
  const { instances } = world.cloud.fake.state.resources;
  const isOff = (id: string): boolean =>
    instances.some((one) => one.id === id && one.status !== "RUNNING");
  let seen = events.length;
  const isAsked = (): boolean => {
    const fresh = events.slice(seen);
    seen = events.length;
    return fresh.some((event) => event.kind === "looked" && isOff(event.instance));
  };
  if (!(await isSoon(isAsked, lasts))) return;
  const leader = leaderOf(world);
  if (leader === undefined) return;
  await delay(2 * variant * STEP_AFTER_LOOK);
  return inTurn(leader, async ({ machine }) => {
    machine.signal("SIGSTOP");
    await isSoon(() => ![undefined, leader].includes(leaderOf(world)), LONGEST_CHANGE);
    machine.signal("SIGCONT");
  });
}

/** Looks all the time, as what it waits for may be over in some milliseconds. */
async function isSoon(isSo: () => boolean, within: number): Promise<boolean> {
  const end = performance.now() + within;
  while (!isSo()) {
    if (performance.now() > end) return false;
    await delay(1);
  }
  return true;
}

/** From the first of each pair to the second nothing arrives. */
async function cut(ways: readonly (readonly [Place, Place])[], time: number): Promise<void> {
  const rule = (verb: "-I" | "-D") =>
    Promise.all(
      ways.map(([from, to]) =>
        to.namespace.exec(["iptables", "-w", verb, "INPUT", "-s", from.ip, "-j", "DROP"]),
      ),
    );
  await rule("-I");
  await delay(time);
  await rule("-D");
}

async function slowDisk(pid: number, time: number): Promise<void> {
  const calls = "fsync,fdatasync";
  const late = `inject=${calls}:delay_exit=${DISK_DELAY}`;
  const tracer = start(["strace", "-qq", "-f", "-p", `${pid}`, "-e", calls, "-e", late]);
  await delay(time);
  // It lets the process go.
  await tracer.stop();
}

/** Its power goes; or it is suspended while its cloud takes it for off, and goes on with what it knew. */
async function turnOff({ variant, lasts }: Step, node: Node, world: World): Promise<void> {
  const { machine } = node;
  const isDead = variant < 0.4;
  world.off.add(machine);
  await machine.plug("down");
  if (isDead) await machine.kill();
  world.cloud.turn(machine.index, "off");
  const draw = variant * 10 - Math.floor(variant * 10);
  const isInherited = draw < 0.3;
  // What an heir could have is being freed soon.
  await delay(LEAST_OFF + (isInherited ? lasts / 2 : 2 * lasts));
  const isReplaced = draw < 0.6 && world.spares.length > 0;
  if (isReplaced) await world.settle(node, world.random.pick(world.spares), isInherited);
  // As nobody's machine it goes on as well.
  if (!isDead || !isReplaced) {
    world.cloud.turn(machine.index, "on");
    await machine.plug("up");
  }
  if (isDead && !isReplaced) {
    await machine.boot(Math.floor(variant * UPTIME));
    await machine.start();
  }
  world.off.delete(machine);
}
