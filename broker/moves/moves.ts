// The node's part in moves of single addresses. Each look reads the moves, reports them, and takes this node's actions.

import type { Ip, Mac } from "#core/address/address.ts";
import { type Member as NodeEpoch, isSame } from "#core/cluster/move.ts";
import { toBrokerError } from "#core/errors.ts";
import type { BusinessEvent } from "#core/events.ts";
import { holdsUpVm, isAskedOf, isComingTo, isContested } from "#core/moves/next-action.ts";
import type { LinkWitness } from "#core/ports.ts";
import { isOfPool } from "#core/space/pool.ts";
import { MINUTE, type Millis, SECOND } from "#core/time.ts";
import { batched } from "#cluster/batched-store.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { typedMove } from "#cluster/moves/move-codec.ts";
import { type Move, ownerOf } from "#cluster/moves/move-record.ts";
import { type KnownMove, readMoves } from "#cluster/moves/read-moves.ts";
import { awaitingChecks } from "#cluster/moves/rollback.ts";
import type { Member } from "#cluster/registration.ts";
import { within } from "#io/wait.ts";
import { AddressCheck, type AddressCheckOptions } from "./address-check.ts";
import { type AddressStepOptions, type Target, addressSteps } from "./address-steps.ts";
import { type TargetOptions, readTarget } from "./move-target.ts";
import type { RollbackWatch } from "./notice-rollback.ts";
import { ResumedMoves } from "./resumed-moves.ts";
import { type Acting, type Awaited, advance, isLate } from "./take-action.ts";

/** Until the next look, where the served pool has not followed pool.json. */
const SOON: Millis = 200;
/** The longest wait for the node's set-up, because other moves may have begun. */
const SET_UP: Millis = 100;
/** Until somebody who changes pool.json may have ended. */
const LOCKED: Millis = 2 * SECOND;
/** Until a cloud that did not answer, or a store that lacks an address, is asked again. */
const SILENT: Millis = 30 * SECOND;

/** Moves that take their steps together. They share the writes of pool.json, the ledger and the store. */
const AT_ONCE = 128;

export interface MovesOptions extends AddressStepOptions, AddressCheckOptions, TargetOptions {
  readonly tell: (event: BusinessEvent) => void;
  /** The repairs of addresses that this node and another one both have, at each look. */
  readonly contested?: (moves: readonly KnownMove[]) => Promise<void>;
  /** Absent in a cloud. */
  readonly link?: LinkWitness | undefined;
  readonly rollback: Pick<RollbackWatch, "check" | "note" | "noteBlocks">;
  /** The moves that wait until these nodes have checked a restored store, at each look. */
  readonly waiting: (ips: readonly Ip[], nodes: readonly string[]) => void;
  /** Addresses whose way here takes so long that nobody seems to be at it, at each look. */
  readonly late: (ips: readonly Ip[]) => void;
}

export interface Moves extends Pick<RollbackWatch, "noteBlocks"> {
  /** Does what is due; answers when it is due again, if soon. Throws what the store throws. */
  look(central: CentralStore, member: Member): Promise<Millis | undefined>;
  /** The guest's address, if it is on its way here: until then it is given no other one. */
  comingFor(mac: Mac): Ip | undefined;
  /** Whether another node had asked for an address at the last look. */
  isAsked(): boolean;
  /** Sets the one listener for moves to this node that have arrived or were refused. */
  onEnd(listener: (ip: Ip) => void): void;
}

export function createMoves(options: MovesOptions): Moves {
  const { node } = options;
  const readPool = () => options.owner.write((holdings) => holdings);
  const steps = { ...addressSteps(options), readPool };
  const check = new AddressCheck(options, steps);
  const resumed = new ResumedMoves();
  let awaited: ReadonlyMap<Mac, Ip> = new Map();
  let isAsked = false;
  let ended: ((ip: Ip) => void) | undefined;

  async function look(central: CentralStore, member: Member): Promise<Millis | undefined> {
    const own = { node, epoch: member.epoch };
    await resumed.readAnswers(central, member);
    const [found, rollback] = await Promise.all([
      readMoves(central),
      options.rollback.check({ central, member }),
    ]);
    options.rollback.note(found);
    const contested = new Set(contestedIn(found, own).map(({ ip }) => ip));
    const hasCompared = await check.compareIfDue(central, member, contested, rollback.confirm);
    await rollback.answer?.();
    const moves = hasCompared ? await readMoves(central) : found;
    await options.contested?.(contestedIn(moves, own));
    isAsked = moves.some(({ move }) => isAskedOf(typedMove(move), own));
    for (const { ip, move } of moves) if (move.refused !== "") ended?.(ip);

    const owned = moves.filter(({ move }) => isSame(ownerOf(move), own));
    const waiting = await awaitingChecks(central, owned, rollback.marker);
    options.waiting(waiting.ips, waiting.nodes);
    check.leaveOut(waiting.ips);
    const checked = moves.filter(({ ip }) => !waiting.ips.includes(ip));
    const unasked = await resumed.awaitingAnswers(central, member, owned);
    const ready = checked.filter(({ ip }) => !unasked.includes(ip));
    const coming = checked.filter(({ move }) => isComingTo(typedMove(move), own));
    awaited = awaitedIn(coming);
    const staying = moves.filter(({ move }) => isSame(move.to, own) || move.step === "releasing");
    await steps.dropReservations(new Set(staying.map(({ ip }) => ip)));
    options.late(coming.flatMap(({ ip, move }) => (isLate(move) ? ip : [])));

    const waits = await advanceAll(actingAs(batched(central), member), ready);
    // What the comparison dropped leaves the store copy in a moment.
    const due = dueAfter(waits, {
      soon: hasCompared || unasked.length > 0,
      later: waiting.ips.length > 0,
    });
    if (waits.has("set-up")) return awaitSetUp(waits.get("set-up") ?? [], due);
    if (check.hasMissing) await check.findMissing(central);
    return due ?? (check.hasMissing ? SILENT : coming.length > 0 ? MINUTE : undefined);
  }

  function actingAs(central: CentralStore, { epoch, fence }: Member): Acting {
    // Moves to one node share what is read about it, and so stay in step for the writes that follow.
    const targets = new Map<string, Promise<Target>>();
    const { leasing, ports, link } = options;
    return {
      central,
      own: { node, epoch },
      fence,
      steps,
      leasing,
      ports,
      link,
      targetOf({ to }: Move) {
        const target = targets.get(to.node) ?? readTarget(options, central, to.node);
        targets.set(to.node, target);
        return target;
      },
      left: (ip, { to }) => options.tell({ event: "address.left", ip, to: to.node }),
      arrived(ip, { from }) {
        awaited = new Map([...awaited].filter(([, other]) => other !== ip));
        options.tell({ event: "address.arrived", ip, from: from.node });
        ended?.(ip);
      },
    };
  }

  /** All arrivals share one set-up, so that many VMs can migrate at once. */
  function awaitSetUp(ips: readonly Ip[], due: Millis | undefined): Promise<Millis> {
    const settled = options.owner.settle().then(
      () => (ips.some((ip) => isOfPool(options.pool, ip)) ? 0 : (due ?? SOON)),
      () => due ?? LOCKED,
    );
    return within(SET_UP, settled, () => 0);
  }

  return {
    comingFor: (mac) => awaited.get(mac),
    noteBlocks: options.rollback.noteBlocks,
    isAsked: () => isAsked,
    onEnd: (listener) => void (ended = listener),
    // Neither an init that waits for a person nor a cloud that does not answer may cost the node its membership.
    look: (central, member) =>
      look(central, member).catch((thrown: unknown) => {
        const { code } = toBrokerError(thrown);
        if (code === "already-running" || code === "provisioning-unfinished") return LOCKED;
        if (code.startsWith("cloud-")) return SILENT;
        throw thrown;
      }),
  };
}

const contestedIn = (moves: readonly KnownMove[], own: NodeEpoch): readonly KnownMove[] =>
  moves.filter(({ move }) => isContested(typedMove(move), own));

const awaitedIn = (coming: readonly KnownMove[]): ReadonlyMap<Mac, Ip> =>
  new Map(
    coming.flatMap(({ ip, move }) =>
      move.lease?.mac !== undefined && holdsUpVm(typedMove(move)) ? [[move.lease.mac, ip]] : [],
    ),
  );

type Waits = ReadonlyMap<Awaited, readonly Ip[]>;

async function advanceAll(acting: Acting, moves: readonly KnownMove[]): Promise<Waits> {
  const waits = new Map<Awaited, Ip[]>();
  for (let first = 0; first < moves.length; first += AT_ONCE) {
    const running = moves.slice(first, first + AT_ONCE).map(async (known) => {
      const awaited = await advance(acting, known);
      waits.set(awaited, [...(waits.get(awaited) ?? []), known.ip]);
    });
    // No step may outlast the look that has failed.
    await Promise.allSettled(running);
    await Promise.all(running);
  }
  return waits;
}

function dueAfter(
  waits: Waits,
  { soon, later }: { readonly soon: boolean; readonly later: boolean },
): Millis | undefined {
  if (waits.has("read")) return 0;
  if (soon || waits.has("pool")) return SOON;
  return later || waits.has("other-node") ? LOCKED : undefined;
}
