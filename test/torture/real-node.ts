// The node of the run through real processes: a small pool, and many who want of it, each container in a namespace of its own.

import type { NetworkNamespace } from "#test/kit/namespaces.ts";
import { type LeasingNode, startLeasingNode } from "#test/kit/leasing-node.ts";

export const GATEWAY = "10.203.64.1";
/** 29 addresses for more than twice as many. */
const SUBNET = "10.203.64.0/27";
/** Containers alone nearly fill the pool. On a slow machine few guests get an answer in time. */
export const SLOTS = 48;
export const GUESTS = 24;

export interface RealNode extends LeasingNode {
  /** Each slot's containers live in a namespace of their own. */
  readonly pods: readonly NetworkNamespace[];
}

/** `mortal`: the broker can be told where to die; the shipped one cannot. */
export async function makeRealNode(mortal: boolean): Promise<RealNode> {
  await using undo = new AsyncDisposableStack();
  const node = undo.use(await startLeasingNode({ subnet: SUBNET, mortal }));
  const pods: NetworkNamespace[] = [];
  for (let slot = 0; slot < SLOTS; slot += 1) {
    const mac = `02:cb:41:00:00:${slot.toString(16).padStart(2, "0")}`;
    pods.push((await node.plugGuest("pod", mac)).namespace);
  }
  const cleanUp = undo.move();
  return { ...node, pods, [Symbol.asyncDispose]: () => cleanUp.disposeAsync() };
}
