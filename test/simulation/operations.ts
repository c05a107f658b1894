// What can happen in a run. An operation that makes no sense in the state that it meets does nothing, so any part of a plan is a plan.

import { Keys } from "#cluster/keys.ts";
import type { Ip } from "#core/address/address.ts";
import type { Prefix } from "#core/address/prefix.ts";
import { servedBlocks } from "#core/holdings/holdings.ts";
import { MEMBER_FILE, readEpoch } from "#state/member-file.ts";
import { randomFrom } from "#test/torture/random.ts";
import { addBlock, adopt, forget, move } from "./commands.ts";
import { deleteMovedKey, giveSubnetTwice, returnForgotten, reuseName } from "./damage.ts";
import { files } from "./edges.ts";
import type { Machine } from "./machine.ts";
import { restoreStore, restoreUnnoticed } from "./restore.ts";
import { sleep, time } from "./time.ts";
import type { Vm } from "./vm.ts";
import { ADDRESSES, MACHINES, VMS, type World } from "./world.ts";

export interface Operation {
  readonly kind: Kind;
  /** The first machine and the first VM from these places on that it can happen to. */
  readonly machine: number;
  readonly vm: number;
  /** From 0 to 1: how long, how many or which variant. */
  readonly amount: number;
  /** Milliseconds until the next operation. */
  readonly wait: number;
}

export interface Plan {
  readonly seed: number;
  readonly operations: readonly Operation[];
}

interface Subject {
  readonly world: World;
  readonly machine: Machine;
  readonly vm: Vm;
  readonly amount: number;
}

interface Row {
  readonly weight: number;
  /** The machines and the VMs that it can happen to. Without a filter: all. */
  readonly on?: (machine: Machine, world: World) => boolean;
  readonly to?: (vm: Vm) => boolean;
  /** Returns false if it did nothing. */
  readonly act: (subject: Subject) => boolean | void | Promise<boolean | void>;
}

const keys = new Keys();
const isNode = (machine: Machine, world: World) => world.nodes().includes(machine);
const isUp = (machine: Machine, world: World) => machine.isOn && isNode(machine, world);
const hasBroker = ({ broker }: Machine) => broker !== undefined;

/** Sets a fault, and ends it after the time. */
function during(length: number, set: (isOn: boolean) => void): void {
  set(true);
  setTimeout(() => set(false), length);
}

const WORK = {
  "VM starts": {
    weight: 10,
    on: isUp,
    to: ({ host }) => host === undefined,
    act: ({ vm, machine }) => vm.runOn(machine),
  },
  "VM stops": {
    weight: 2,
    to: ({ host }) => host !== undefined,
    act: ({ vm, amount }) => (amount < 0.5 ? vm.stop() : vm.shutDown()),
  },
  "VM migrates": {
    weight: 12,
    on: isUp,
    to: ({ ip }) => ip !== undefined,
    act: ({ vm, machine }) => vm.host !== machine && vm.runOn(machine),
  },
  "address is moved": { weight: 4, on: isUp, act: moveByCommand },
  "node is added": { weight: 2, on: (machine, world) => !isNode(machine, world), act: addNode },
  "block is added": {
    weight: 0.5,
    on: hasBroker,
    act: ({ world, machine }) => addBlock(world, machine),
  },
  "store is backed up": {
    weight: 1.5,
    act: ({ world }) => void (world.backup = world.store.snapshot()),
  },
  "machine boots": {
    weight: 4,
    on: (machine, world) => !machine.isOn && isNode(machine, world),
    act({ machine }) {
      machine.powerOn();
      machine.startBroker();
    },
  },
} satisfies Record<string, Row>;

const FAULTS = {
  "broker is killed": {
    weight: 4,
    on: hasBroker,
    act({ machine, amount }) {
      machine.process.isDead = true;
      setTimeout(() => machine.startBroker(), amount * 10_000);
    },
  },
  "broker dies after a write": {
    weight: 5,
    on: hasBroker,
    act: ({ machine, amount }) => void (machine.process.writesLeft = 1 + Math.floor(amount * 8)),
  },
  "broker is restarted": {
    weight: 2,
    on: hasBroker,
    act: ({ machine }) => void machine.stopBroker().then(() => machine.startBroker()),
  },
  "broker stands still": {
    weight: 2,
    on: hasBroker,
    act: ({ machine, amount }) => void (machine.process.frozenUntil = time.now + amount * 45_000),
  },
  "power fails": { weight: 2, on: isUp, act: ({ machine }) => machine.powerOff() },
  "host dies and is forgotten": { weight: 1.5, on: isNode, act: forgetHost },
  "node loses the store": {
    weight: 2,
    on: hasBroker,
    act: ({ machine, amount }) => during(amount * 60_000, (isOn) => (machine.path.isCut = isOn)),
  },
  "node loses its link": {
    weight: 1.5,
    on: hasBroker,
    act: ({ machine, amount }) =>
      during(amount * 60_000, (isOn) => (machine.isOffLink = machine.path.isCut = isOn)),
  },
  "store is slow": {
    weight: 2,
    on: hasBroker,
    act: ({ machine, amount }) =>
      during(amount * 20_000, (isOn) => (machine.path.delay = isOn ? 800 : 3)),
  },
  "answers are lost": {
    weight: 4,
    on: hasBroker,
    act: ({ machine, amount }) => void (machine.path.answersToLose = 1 + Math.floor(amount * 3)),
  },
  "store is down": {
    weight: 0.5,
    act: ({ world, amount }) => during(amount * 40_000, (isOn) => (world.store.isDown = isOn)),
  },
  "session ends": {
    weight: 2,
    on: hasBroker,
    act({ world: { store }, machine }) {
      const session = store.state.entries.get(keys.sessions(machine.name))?.session;
      return session !== undefined && store.end(session);
    },
  },
  "store is restored": {
    weight: 1,
    act: ({ world, amount }) => restoreStore(world, { pauses: amount < 0.5 }),
  },
  "store is restored while a node is off": {
    weight: 1.5,
    on: isUp,
    act({ world, machine, amount }) {
      machine.powerOff();
      return restoreStore(world, { pauses: amount < 0.5 });
    },
  },
  "store is restored unnoticed while a node is off": {
    weight: 1.5,
    on: isUp,
    act(subject) {
      subject.machine.powerOff();
      return restoreUnnoticed(subject.world, subject.amount * 10_000, () => giveAway(subject));
    },
  },
} satisfies Record<string, Row>;

/** Played only where a run names them. */
const DAMAGE = {
  "key of a moved address is deleted": {
    weight: 2,
    on: hasBroker,
    act: ({ world, machine }) => deleteMovedKey(world, machine),
  },
  "subnet's key names another node": {
    weight: 2,
    on: hasBroker,
    act: ({ world, machine }) => giveSubnetTwice(world, machine),
  },
  "old state folder returns": {
    weight: 4,
    act: ({ world, amount }) => returnForgotten(world, amount),
  },
  "lost name is used again": {
    weight: 2,
    on: isUp,
    act({ world, machine }) {
      machine.powerOff();
      return restoreUnnoticed(world, 0, () => reuseName(world, machine));
    },
  },
} satisfies Record<string, Row>;

const OPERATIONS: Record<Kind, Row> = { ...WORK, ...FAULTS, ...DAMAGE };
export type Kind = keyof typeof WORK | keyof typeof FAULTS | keyof typeof DAMAGE;
export const isFault = (kind: string) => kind in FAULTS || kind in DAMAGE;

/** The command is killed in one case of three. */
function moveByCommand({ world, machine, vm, amount }: Subject): boolean {
  const leased = world.nodes().flatMap((node) => node.leases());
  const ip: Ip | undefined = vm.ip ?? leased.find(({ mac }) => mac === vm.mac)?.ip;
  if (ip === undefined) return false;
  void move(world, ip, (vm.host ?? machine).name, amount < 1 / 3 ? 1 : Infinity);
  return true;
}

/** A retired machine is repaired, and may ask for its old subnet. */
async function addNode({ world, machine, amount }: Subject, named?: Prefix): Promise<boolean> {
  const subnet = named ?? (amount < 0.5 ? machine.holdings()?.first.subnet : undefined);
  if (machine.isRetired) machine.wipe();
  machine.isRetired = false;
  machine.powerOn();
  if (await adopt(world, machine, subnet)) machine.startBroker();
  return true;
}

/** Several requests for what a restored store may wrongly list as free. A machine that was off knows least, and may boot first. */
async function giveAway({ world, machine: off, vm, amount }: Subject): Promise<void> {
  const { random } = time;
  const booted = world.nodes().filter((one) => one !== off && !one.isOn && amount >= 0.3);
  for (const machine of booted) {
    machine.powerOn();
    machine.startBroker();
  }
  await sleep(amount * 2_000);
  const running = world.nodes().filter(({ isOn }) => isOn);
  const targets = booted.length > 0 ? booted : running;
  for (const machine of running) {
    if (random.chance(0.3)) addBlock(world, machine);
    for (const ip of machine.pool()?.away ?? []) void move(world, ip, machine.name, Infinity);
  }
  for (const ip of ADDRESSES)
    if (world.store.get(keys.orphans(ip)) && running.length > 0 && random.chance(0.5))
      void move(world, ip, random.pick(targets).name, Infinity);
  for (const stopped of world.vms.filter(({ host }) => host === undefined))
    if (running.length > 0) stopped.runOn(random.pick(targets));
  const machine = world.machines.find((one) => !isNode(one, world));
  const looksFree = servedBlocks(off.holdings()!)
    .map(({ subnet }) => subnet)
    .find((subnet) => world.store.get(keys.block(subnet)) === undefined);
  if (machine !== undefined) await addNode({ world, machine, vm, amount }, looksFree);
}

async function forgetHost({ world, machine, amount }: Subject): Promise<boolean> {
  if (world.nodes().length < 3) return false;
  machine.powerOff();
  while (world.store.isDown || world.store.get(keys.sessions(machine.name))) await sleep(1_000);
  const file = `${machine.config.stateDir}/${MEMBER_FILE}`;
  const [epoch, subnet] = [await readEpoch(file), machine.holdings()?.first.subnet];
  machine.isRetired = true;
  world.forgotten.push({ node: machine.name, epoch, subnet, state: files.get(file) });
  await forget(world, machine.name, epoch);
  // Such a backup offers the addresses of the host's VMs a second time.
  if (amount < 0.3) world.backup = world.store.snapshot();
  return true;
}

const from = <Item>(items: readonly Item[], first: number) => [...items.slice(first), ...items];

/** `played` gets the operation with the machine and the VM that it met, so that it keeps them in a shorter plan. */
export async function perform(world: World, operation: Operation, played: Operation[]) {
  const { kind, amount, wait } = operation;
  const { on, to, act } = OPERATIONS[kind];
  const machine = from(world.machines, operation.machine).find((one) => on?.(one, world) ?? true);
  const vm = from(world.vms, operation.vm).find((one) => to?.(one) ?? true);
  if (machine === undefined || vm === undefined) return;
  played.push({
    ...operation,
    machine: world.machines.indexOf(machine),
    vm: world.vms.indexOf(vm),
  });
  world.note(`--- ${kind}: ${machine.name} ${vm.name}`);
  if ((await act({ world, machine, vm, amount })) === false) return;
  world.count(kind);
  await sleep(wait);
  // As systemd does.
  for (const one of world.machines) if (one.process.writesLeft === 0) one.startBroker();
}

/** Each run leaves out some kinds of fault, so that the others meet more often. With `only`, it has just those. */
export function planOf(seed: number, length: number, only?: RegExp): Plan {
  const random = randomFrom(seed);
  const kinds = Object.entries(OPERATIONS).flatMap(([kind, { weight }]) =>
    isFault(kind) && (only ? !only.test(kind) : kind in DAMAGE || random.chance(0.3))
      ? []
      : Array<Kind>(2 * weight).fill(kind as Kind),
  );
  const operations = Array.from({ length }, () => ({
    kind: random.pick(kinds),
    machine: random.below(MACHINES),
    vm: random.below(VMS),
    amount: random.below(100) / 100,
    wait: random.below(random.pick([30, 300, 3_000, 8_000])),
  }));
  return { seed, operations };
}
