// A day and a night without trouble, with which each round begins: nodes grow and shrink, and guests move, all of which the trouble after
// that mostly forbids.

import { setTimeout as delay } from "node:timers/promises";
import { ip as address } from "#core/address/address.ts";
import { containsIp, parsePrefix } from "#core/address/prefix.ts";
import { SECOND } from "#core/time.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { moveGuest } from "./nemesis.ts";
import { leasesOf, statusOf } from "./peace.ts";
import type { Node, World } from "./world.ts";

/** Guests that come to a node at once, for which it needs a second block, and those of them that stay. */
const CROWD = 36;
const STAYING = 4;
/** Seconds: what guests gave back has rested by then. */
const NIGHT = 200;
/** For what takes some seconds, but half a minute where a node has to find its store first. */
const LONGEST = 90 * SECOND;
/** A node that has registered decides within this time which blocks it gives back. */
const DECIDED = 5 * SECOND;

/** Who does not get that far within its time goes on while the trouble begins. */
export async function passDay(world: World): Promise<void> {
  const { nodes, history } = world;
  const those = (supply: Node["supply"]) => nodes.filter((node) => node.supply === supply);
  const [whole] = those("whole");
  const work = [
    ...those("growing").map((node, at) => growByDay(node, at === 0 ? 0 : STAYING, world)),
    ...those("movable").flatMap((node) => (whole ? moveAway(node, whole, world) : [])),
  ];
  for (const outcome of await Promise.allSettled(work))
    if (outcome.status === "rejected")
      history.note({ kind: "nemesis", what: `a calm day: ${outcome.reason}` });
  // Not earlier: the guests that stayed would leave before their node has wrongly given their block back.
  world.allowGuests(true);
}

/** And gives back by night what it took, unless guests stay there. */
async function growByDay({ name, machine }: Node, staying: number, world: World): Promise<void> {
  const guests = world.guests.get(machine);
  if (guests === undefined) return;
  const wait = (what: string, condition: () => boolean | Promise<boolean>) =>
    waitFor(condition, { what: `${name}: ${what}`, limit: LONGEST });
  const hasGrown = async (): Promise<boolean> =>
    (await machine.pool()).blocks.some(({ ips }) => ips === undefined);
  try {
    guests.crowd(CROWD);
    await wait("more guests than a block has room for", () => guests.held.size >= CROWD);
    guests.asks = false;
    const further = (await machine.pool()).blocks.flatMap(({ ips, subnet }) =>
      ips === undefined ? (parsePrefix(subnet) ?? []) : [],
    );
    const haveLeft = async (): Promise<boolean> => {
      const here = (await leasesOf(machine)).filter(({ state }) => state === "leased");
      const last = here.filter(({ ip }) => further.some((block) => containsIp(block, address(ip))));
      const leaving = here.filter((lease) => !last.slice(0, staying).includes(lease));
      guests.sendHome(leaving);
      return leaving.length === 0;
    };
    await wait("guests that go home", haveLeft);
    await machine.kill();
    await machine.sleep(NIGHT);
    await machine.start();
    if (staying === 0) await wait("a block that nobody uses", async () => !(await hasGrown()));
    else {
      await wait("its registration", async () => !(await statusOf(machine)).cluster?.reason);
      await delay(DECIDED);
    }
  } finally {
    guests.crowd(0);
  }
}

async function moveAway(from: Node, to: Node, world: World): Promise<void> {
  const guests = world.guests.get(from.machine);
  await waitFor(() => (guests?.held.size ?? 0) > 0, { what: `a guest on ${from.name}` });
  await moveGuest({ from, to, patience: LONGEST }, world);
}
