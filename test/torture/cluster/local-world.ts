// The tortured cluster on platform `local`: three nodes with a pod each, and VMs of every kind.

import { mkdir, rm } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import type { Mac } from "#core/address/address.ts";
import { mac } from "#test/core/lease-fixtures.ts";
import { addPod, addressOf } from "#test/e2e/runtime.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { type Namespaces, namespaces } from "#test/kit/namespaces.ts";
import { type RunningVm, runVm } from "#test/kit/running-vm.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import type { randomFrom } from "#test/torture/random.ts";

/** Seconds. A dead node can be forgotten or replaced after this time. */
const SESSION = 15;
const KINDS: readonly Kind[] = [
  { cards: 1 },
  { cards: 1 },
  { cards: 1, name: "router", source: "192.168.50.0/24" },
  { cards: 2, name: "two-cards", reserved: "node" },
  { cards: 1, name: "static", reserved: "node", isStatic: true },
  { cards: 1, name: "anywhere", reserved: "cluster" },
];

interface Kind {
  readonly cards: number;
  readonly name?: string;
  readonly source?: string;
  readonly reserved?: "node" | "cluster";
  /** It never asks by DHCP. */
  readonly isStatic?: boolean;
}
export type Card = { readonly mac: Mac; readonly ip: string; running: RunningVm };
export type Vm = Kind & { readonly nics: Card[]; readonly macs: Mac[]; node: LocalNode };
export type World = Awaited<ReturnType<typeof makeWorld>>;

export class Broken extends Error {}

/** A command gives a broker two seconds to show that it is alive, and then sends nothing. On a busy machine it is repeated. */
export async function run(node: LocalNode, line: string, tries = 10): Promise<string> {
  try {
    return (await node.cocoonNet(...line.split(" "))).trim();
  } catch (thrown) {
    if (tries === 1 || !String(thrown).includes("has not answered within 2 s")) throw thrown;
    return run(node, line, tries - 1);
  }
}

/** As a hypervisor's hook does before the VM starts or arrives. */
export async function nameVm({ name, macs }: Pick<Vm, "name" | "macs">, node: LocalNode) {
  if (name !== undefined) await run(node, `vm set ${name} --mac ${macs.join()}`);
}

export async function makeWorld(random: ReturnType<typeof randomFrom>) {
  await using undo = new AsyncDisposableStack();
  const program = process.env["TORTURE_PROGRAM"];
  const { nodes, store, site } = undo.use(
    await localCluster(process.env["TORTURE_STORE"] ?? "etcd", Array(3).fill(["--follow"]), {
      parent: "10.94.0.0/16",
      session: SESSION,
      command: program === undefined ? undefined : [process.execPath, program, "daemon"],
    }),
  );
  /** Of the nodes that are up. */
  const pods = new Map<LocalNode, { readonly ip: string; readonly net: Namespaces<"pod"> }>();
  const vms: Vm[] = [];
  let [cards, podCount] = [0, 0];
  const newMac = () => mac(100 + (cards++ % 150));
  undo.defer(async () => {
    for (const { running } of vms.flatMap(({ nics }) => nics)) running[Symbol.dispose]();
    for (const { net } of pods.values()) await net[Symbol.asyncDispose]();
  });

  async function startPod(node: LocalNode): Promise<void> {
    const net = await namespaces("pod");
    const result = await addPod(node, { id: `pod-${++podCount}`, namespace: net.pod });
    pods.set(node, { ip: addressOf(result), net });
    await node.route();
  }

  async function createVm(kind: Kind): Promise<Vm> {
    const node = random.pick(nodes);
    const macs = Array.from({ length: kind.cards }, (_, at) => mac(2 * vms.length + at + 1));
    const vm: Vm = { ...kind, macs, nics: [], node };
    await nameVm(vm, node);
    if (kind.source !== undefined) await run(node, `vm set ${kind.name} --source ${kind.source}`);
    for (const [at, card] of macs.entries()) {
      const holder = at === 0 ? `--vm ${kind.name}` : `--mac ${card}`;
      const scope = kind.reserved === "cluster" ? " --cluster" : "";
      const reserved = kind.reserved && (await run(node, `reserve ${holder}${scope}`));
      const running = await runVm(node, card, kind.isStatic ? reserved : undefined);
      vm.nics.push({ mac: card, ip: running.ip, running });
    }
    return vm;
  }

  for (const node of nodes) await startPod(node);
  for (const kind of KINDS) vms.push(await createVm(kind));
  const kept = undo.move();
  return {
    random,
    nodes,
    store,
    site,
    pods,
    vms,
    newMac,
    otherThan: (node: LocalNode) => random.pick([...pods.keys()].filter((one) => one !== node)),
    vmsOn: (node: LocalNode) => vms.filter((vm) => vm.node === node),

    /** A live migration. The old taps close a moment after the VM has resumed. */
    async migrate(vm: Vm, to: LocalNode): Promise<void> {
      using old = new DisposableStack();
      for (const { running } of vm.nics) old.use(running.resumeOn(to));
      vm.node = to;
      await delay(random.below(100));
    },

    /** Its VMs and its pod end, and its kernel forgets the broker's set-up. The broker must have ended. */
    async powerOff(node: LocalNode): Promise<void> {
      const { net } = pods.get(node)!;
      pods.delete(node);
      await node.plug("down");
      for (const vm of vms.filter((one) => one.node === node))
        for (const { running } of vm.nics) running[Symbol.dispose]();
      await net[Symbol.asyncDispose]();
      const forget = `ip link delete ${node.bridge}; ip route flush proto 204; nft flush ruleset; iptables -P FORWARD DROP`;
      await node.namespace.exec(["sh", "-ec", forget]);
    },

    /** With `setUp`, it is a new machine with an empty disk, on which the operator runs that command. */
    async powerOn(node: LocalNode, setUp?: string): Promise<void> {
      await node.plug("up");
      if (setUp !== undefined) {
        await rm(node.paths.state, { recursive: true });
        await mkdir(node.paths.state);
        await run(node, setUp);
      }
      await node.broker.start();
      await startPod(node);
    },

    async awaitSilence(dead: LocalNode, witness: LocalNode): Promise<void> {
      const isReady = new RegExp(`^${dead.name} +(Ready|Drain)`, "m");
      await waitFor(async () => !isReady.test(await run(witness, "nodes")), {
        what: `the end of ${dead.name}'s session`,
      });
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}
