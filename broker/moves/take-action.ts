// Carries out what core/moves/next-action.ts decides for this node. Each action can be cut off anywhere, and is then repeated.

import { randomUUID } from "node:crypto";
import type { Ip } from "#core/address/address.ts";
import { type Member, isSame } from "#core/cluster/move.ts";
import { hasAddress, isHome } from "#core/holdings/holdings.ts";
import { type NodeAction, nextNodeAction } from "#core/moves/next-action.ts";
import type { LinkWitness } from "#core/ports.ts";
import { MINUTE, type Millis } from "#core/time.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { confirmed, typedMove, withState } from "#cluster/moves/move-codec.ts";
import { type Move, arrivalChanges, leavingChanges } from "#cluster/moves/move-record.ts";
import type { KnownMove } from "#cluster/moves/read-moves.ts";
import { lastStep } from "#cluster/moves/rollback.ts";
import type { Condition, KeyChange, Outcome } from "#cluster/store.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import { isHosted } from "#broker/cluster/link-checks.ts";
import type { AddressStepOptions, Target, addressSteps } from "./address-steps.ts";
import { answerRepair } from "./repair-store.ts";

/** A move takes a minute or two, and a reclaimer ends one that was left after three more. */
const LATE: Millis = 10 * MINUTE;

const LOST = "the store has lost where the address is";
const HOSTED =
  "another node on the link still serves it, or it answers a ping; let its node reach the store first";

export const isLate = ({ since }: Move): boolean => Date.now() - Date.parse(since) > LATE;

export type AddressSteps = ReturnType<typeof addressSteps> & { readPool(): Promise<PoolFile> };

export interface Acting extends Pick<AddressStepOptions, "leasing" | "ports"> {
  readonly central: CentralStore;
  readonly own: Member;
  readonly fence: Condition;
  readonly steps: AddressSteps;
  readonly link: LinkWitness | undefined;
  readonly targetOf: (move: Move) => Promise<Target>;
  readonly left: (ip: Ip, move: Move) => void;
  readonly arrived: (ip: Ip, move: Move) => void;
}

/**
 * What the move waits for now. `store`: any change of its record. `read`: the record has changed already. `pool`: the served pool
 * has not let the address go yet. `set-up`: it has not taken the address yet. `other-node`: no event will tell when a repair can go on.
 */
export type Awaited = "store" | "read" | "pool" | "set-up" | "other-node";

/** Takes actions until the move waits. */
export async function advance(acting: Acting, known: KnownMove): Promise<Awaited> {
  const { ip, move } = known;
  const isToItself =
    move.step === "releasing" && [move.from, move.to].every((one) => isSame(one, acting.own));
  const facts = { isLate: isLate(move), isHere: isToItself && (await acting.steps.isHere(ip)) };
  return perform(acting, known, nextNodeAction(typedMove(move), acting.own, facts));
}

async function perform(acting: Acting, known: KnownMove, action: NodeAction): Promise<Awaited> {
  const { ip, entry, move } = known;
  switch (action) {
    case "wait":
      return "store";
    case "end":
      await write(acting, known, [{ key: entry.key }]);
      return "store";
    case "answer-repair":
      return repair(acting, known);
    case "confirm":
      return confirm(acting, known);
    case "release-if-unused":
    case "accept-if-unused":
      if (await isHosted(acting.link, ip, move.home)) return refuse(acting, known, HOSTED);
      return perform(acting, known, action === "release-if-unused" ? "release" : "accept");
    case "release":
      return release(acting, known);
    case "accept":
      return record(acting, known, withState(move, { is: "arriving" }));
    case "arrive":
      return arrive(acting, known);
    default:
      return action satisfies never;
  }
}

async function repair(acting: Acting, known: KnownMove): Promise<Awaited> {
  const { central, leasing } = acting;
  const answer = await answerRepair({ ...acting, ledger: leasing.ledger }, central, known);
  if (answer === undefined) return "other-node";
  await write(acting, known, answer);
  return "store";
}

async function confirm(acting: Acting, known: KnownMove): Promise<Awaited> {
  const { ip, move } = known;
  // The release needs the target next.
  const [file] = await Promise.all([acting.steps.readPool(), acting.targetOf(move)]);
  if (hasAddress(holdingsOf(file), ip)) return record(acting, known, confirmed(move));
  return refuse(acting, known, file.away.includes(ip) ? LOST : "it is not an address of its pool");
}

async function release(acting: Acting, known: KnownMove): Promise<Awaited> {
  const { central, steps } = acting;
  const { ip, move } = known;
  const released = await steps.release(ip, move, await acting.targetOf(move));
  if (released === undefined) return "pool";
  if (released.refused !== undefined) return refuse(acting, known, released.refused);
  if ((await write(acting, known, leavingChanges(central, ip, { ...move, ...released }))).made) {
    await steps.forgetVm(ip, released);
    acting.left(ip, move);
  }
  return "store";
}

async function arrive(acting: Acting, known: KnownMove): Promise<Awaited> {
  const { central, steps } = acting;
  const { ip, move } = known;
  if (!(await steps.accept(ip, move))) return "set-up";
  const changes = arrivalChanges(central, ip, await steps.inPoolFile(ip, isHome));
  if ((await write(acting, known, changes)).made) acting.arrived(ip, move);
  return "store";
}

const refuse = (acting: Acting, known: KnownMove, why: string): Promise<Awaited> =>
  record(acting, known, withState(known.move, { is: "refused", at: known.move.step, why }));

/** Goes on from the new record, without reading it again. */
async function record(acting: Acting, known: KnownMove, next: Move): Promise<Awaited> {
  const { ip, entry } = known;
  const outcome = await write(acting, known, [{ key: entry.key, value: JSON.stringify(next) }]);
  if (!outcome.made) return "read";
  return advance(acting, { ip, entry: { ...entry, revision: outcome.revision }, move: next });
}

function write(
  { central, own, fence }: Acting,
  { entry, move }: KnownMove,
  changes: readonly KeyChange[],
): Promise<Outcome> {
  return central.store.transaction({
    id: randomUUID(),
    conditions: [fence, { key: entry.key, is: entry.revision }],
    changes: [...changes, ...lastStep(central, own.node, move.to.node)],
  });
}
