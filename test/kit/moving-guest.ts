// A guest on the first node of a cluster in which addresses move, and where it is to be found afterwards.

import { expect } from "vitest";
import { ip } from "#core/address/address.ts";
import { prefixOf } from "#core/address/prefix.ts";
import { isOfGuest } from "#core/ledger/lease.ts";
import { HOUR } from "#core/time.ts";
import { readMove } from "#cluster/moves/move-record.ts";
import { createReclaimer } from "#cluster/reclaim/reclaimer.ts";
import { mac } from "#test/core/lease-fixtures.ts";
import { type MovingWorld, movingWorld } from "#test/kit/moving-world.ts";
import { waitFor } from "#test/kit/wait-for.ts";

export const [ONE, TWO, THREE] = ["gke-demo-pool-1", "gke-demo-pool-2", "gke-demo-pool-3"];
export const ADDRESS = ip("10.1.1.2");
export const SUBNET = prefixOf(ADDRESS, 24);
export const GUEST = mac(1);
export const UNTIL = Date.now() + HOUR;

export async function begin(store?: string): Promise<MovingWorld> {
  const world = await movingWorld(3, {}, store);
  const [first] = world.nodes;
  if (first === undefined) throw new Error("no node");
  world.guest(first, ADDRESS, GUEST, UNTIL);
  return world;
}

export const ledgerOf = ({ nodes }: MovingWorld, name: string) =>
  nodes.find((node) => node.name === name)?.ledger;
export const at = (name: string) => ({ served: [name], routed: [name] });

/** On that node the guest has its address, for as long as it had it. */
export function expectGuestOn(world: MovingWorld, name: string): void {
  expect(world.holders(ADDRESS)).toEqual(at(name));
  const lease = ledgerOf(world, name)?.lease(ADDRESS);
  if (lease === undefined || !isOfGuest(lease)) return expect.unreachable("a guest's lease");
  expect(lease.owner.mac).toBe(GUEST);
  expect(lease.until).toBe(UNTIL);
  for (const { ledger } of world.nodes.filter((node) => node.name !== name))
    expect(ledger.lease(ADDRESS)?.state).not.toBe("leased");
}

/** As the store has it. */
export async function isOnItsWayTo({ store, keys }: MovingWorld, name: string): Promise<boolean> {
  const [move] = await store.get([keys.moves(ADDRESS)]);
  const read = readMove(move?.value ?? "");
  return "value" in read && read.value.to.node === name;
}

/** Its node has let go of it, and then the command ends that was to bring it to the other one. */
export async function leaveOnItsWay(world: MovingWorld, to: string): Promise<void> {
  const stop = new AbortController();
  const began = (step: string) => void (step === "moving" && stop.abort());
  const going = world.move(ADDRESS, to, world.hands, { signal: stop.signal, began });
  await expect(going).rejects.toThrow();
  expect(world.holders(ADDRESS).served).toEqual([]);
}

/** The node that is to have it never takes it up. */
export async function strand(world: MovingWorld): Promise<void> {
  await world.nodes[1]?.kill();
  const stop = new AbortController();
  const waiting = world.move(ADDRESS, TWO, world.hands, { signal: stop.signal });
  await waitFor(() => world.holders(ADDRESS).routed[0] === TWO, { what: "it to cross" });
  stop.abort();
  await expect(waiting).rejects.toThrow();
}

/** Minutes of its own are tenths of a second. */
const SPEED = 600;
export function lead(world: MovingWorld): AsyncDisposable {
  const stop = new AbortController();
  const running = createReclaimer({
    open: () => world.another(),
    name: "leader",
    hands: world.hands,
    clock: { boottime: () => performance.now() * SPEED },
    tell: () => undefined,
    trouble: () => undefined,
  }).run(stop.signal);
  return {
    async [Symbol.asyncDispose]() {
      stop.abort();
      await running;
    },
  };
}
