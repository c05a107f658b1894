// The node's part in moves of single addresses: it lets go of one, or takes one up, and says so in the store. Each part can be cut off
// anywhere and is made again: pool.json and the ledger say how far it came.

import { randomUUID } from "node:crypto";
import type { Ip, Mac } from "#core/address/address.ts";
import { type Feature, isSame } from "#core/cluster/move.ts";
import { isClaimed } from "#core/decide/keep-address.ts";
import { toBrokerError } from "#core/errors.ts";
import type { BusinessEvent } from "#core/events.ts";
import { isCloud } from "#core/platforms.ts";
import type { LinkWitness } from "#core/ports.ts";
import { isOfPool } from "#core/space/pool.ts";
import { MINUTE, type Millis, SECOND } from "#core/time.ts";
import { hasAddress, isHome } from "#core/holdings/holdings.ts";
import { batched } from "#cluster/batched-store.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import {
  type Move,
  arrivalChanges,
  leavingChanges,
  needsHolder,
  ownerOf,
} from "#cluster/moves/move-record.ts";
import { type KnownMove, readMoves } from "#cluster/moves/read-moves.ts";
import { awaitingChecks, lastStep } from "#cluster/moves/rollback.ts";
import { readBlock, readNode, readSession, valueIn } from "#cluster/records.ts";
import type { Member } from "#cluster/registration.ts";
import { type Condition, type KeyChange, MAX_PAGE } from "#cluster/store.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import { policiesOf } from "#cluster/node-policies.ts";
import { within } from "#io/wait.ts";
import { type AddressStepOptions, type Target, addressSteps } from "./address-steps.ts";
import { isHosted } from "#broker/cluster/link-checks.ts";
import {
  type OwnInCloud,
  compareAddresses,
  fetchMissing,
  recordBlocks,
} from "./moved-addresses.ts";
import type { RollbackWatch } from "./notice-rollback.ts";
import { answerRepair, repairsHere } from "./repair-store.ts";

/** Until the next look, where the served pool has not followed pool.json. */
const SOON: Millis = 200;
/** The longest wait for the node's set-up, because other moves may have begun. */
const SET_UP: Millis = 100;
/** Until somebody who changes pool.json may have ended. */
const LOCKED: Millis = 2 * SECOND;
/** Until a cloud that did not answer, or a store that lacks an address, is asked again. */
const SILENT: Millis = 30 * SECOND;
/** A move takes a minute or two, and a reclaimer ends one that was left after three more. */
const LATE: Millis = 10 * MINUTE;

/** Moves that take their steps together. They share the writes of pool.json, the ledger and the store. */
const AT_ONCE = 128;

/** No membership's fence. */
const OUTDATED: Condition = { key: "", is: "absent" };

const LOST = "the store has lost where the address is";
const HOSTED =
  "another node on the link still serves it, or it answers a ping; let its node reach the store first";

export interface MovesOptions extends AddressStepOptions {
  readonly node: string;
  readonly ownInCloud: OwnInCloud;
  readonly tell: (event: BusinessEvent) => void;
  /** pool.json lists no address any more that the store records for another node. */
  readonly compared?: () => Promise<void>;
  /** Addresses that the store gives to this node, and that no node is known to serve. */
  readonly missing?: (ips: readonly Ip[]) => void;
  /** The repairs of addresses that this node and another one both have, at each look. */
  readonly contested?: (moves: readonly KnownMove[]) => Promise<void>;
  /** Why this node cannot route an address to that one. */
  readonly unreachable?: (central: CentralStore, node: string) => Promise<string | undefined>;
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
  const { node, leasing, owner, ports } = options;
  const steps = addressSteps(options);
  const { inPoolFile, drop, release, forgetVm, accept, dropReservations } = steps;
  const repairing = { ledger: leasing.ledger, steps, ports, link: options.link };
  const readPool = () => owner.write((holdings) => holdings);
  let awaited: ReadonlyMap<Mac, Ip> = new Map();
  /** The membership in which pool.json and the store were compared. */
  let compared: Condition | undefined;
  let missing: readonly Ip[] = [];
  let isAsked = false;
  let ended: ((ip: Ip) => void) | undefined;
  let contested: ReadonlySet<Ip> = new Set();

  /** What others own by now is given to nobody here; what nobody has comes back. */
  async function compare(central: CentralStore, member: Member): Promise<void> {
    const file = await readPool();
    const me = { ...member, node };
    const witness = isCloud(file.platform) ? options.ownInCloud : ownWithoutCloud;
    const { lost, missing: lacking } = await compareAddresses(central, me, file, witness, {
      contested,
      macOf: (ip) => leasing.ledger.lease(ip)?.mac,
    });
    missing = [...lacking];
    for (const ip of lost) await drop(ip);
    for (const ip of missing) await fetchMissing(central, me, ip);
    compared = member.fence;
    await options.compared?.();
    options.missing?.(missing);
  }

  /** The node that has an address may restore its key after this one has compared. Without a key, an address is its block's. */
  async function findMissing({ store, keys }: CentralStore): Promise<void> {
    const found = await store.get(missing.slice(0, MAX_PAGE).map(keys.single));
    const holdings = holdingsOf(await readPool());
    missing = missing.filter((ip, at) => {
      const holder = valueIn(found[at], readBlock)?.node;
      const isOurs = holder === undefined ? isHome(holdings, ip) : holder === node;
      return (isOurs || at >= MAX_PAGE) && !isOfPool(options.pool, ip);
    });
    options.missing?.(missing);
  }

  async function readTarget(central: CentralStore, to: string): Promise<Target> {
    const [noRoute, [session, record]] = await Promise.all([
      options.unreachable?.(central, to),
      central.store.get([central.keys.sessions(to), central.keys.nodes(to)]),
    ]);
    const { features = [] } = valueIn(session, readSession) ?? {};
    return {
      noRoute,
      takesRecords: to !== node && features.includes("vm-records" satisfies Feature),
      policies: policiesOf(features, valueIn(record, readNode)),
    };
  }

  /** A pool.json that this process has compared before is no old copy. Neither is one whose VM runs here. */
  const ownWithoutCloud: OwnInCloud = async (ips) =>
    new Set(ips.filter((ip) => compared !== undefined || isInUse(ip)));

  function isInUse(ip: Ip): boolean {
    const { state, mac } = leasing.ledger.lease(ip) ?? {};
    return state === "leased" && mac !== undefined && ports.isPresent(mac);
  }

  return {
    comingFor: (mac) => awaited.get(mac),
    noteBlocks: options.rollback.noteBlocks,
    isAsked: () => isAsked,
    onEnd: (listener) => void (ended = listener),
    // Neither an init that waits for a person nor a cloud that does not answer may cost the node its membership.
    look: (central, member) =>
      step(central, member).catch((thrown: unknown) => {
        const { code } = toBrokerError(thrown);
        if (code === "already-running" || code === "provisioning-unfinished") return LOCKED;
        if (code.startsWith("cloud-")) return SILENT;
        throw thrown;
      }),
  };

  async function step(central: CentralStore, member: Member): Promise<Millis | undefined> {
    const { epoch, fence } = member;
    const shared = batched(central);
    const { store } = shared;
    const own = { node, epoch };
    const contestedIn = (all: readonly KnownMove[]): readonly KnownMove[] =>
      all.filter(({ move }) => repairsHere(move, own) && move.repair !== "asked");
    const [found, rollback] = await Promise.all([
      readMoves(central),
      options.rollback.check({ central, member }),
    ]);
    let moves = found;
    options.rollback.note(moves);
    const before = contested;
    contested = new Set(contestedIn(moves).map(({ ip }) => ip));
    // After a conflict, the store may name the node that has given the address up.
    const isDoubtful = !before.isSubsetOf(contested) || rollback?.confirm !== undefined;
    if (isDoubtful && compared !== undefined) compared = OUTDATED;
    const isFirst = compared !== fence;
    if (isFirst) {
      await compare(central, member);
      if (rollback?.confirm !== undefined) {
        await recordBlocks(central, { ...member, node }, await readPool());
        await rollback.confirm();
      }
      moves = await readMoves(central);
    }
    await options.contested?.(contestedIn(moves));
    isAsked = moves.some(
      ({ move }) => move.step === "releasing" && move.refused === "" && isSame(move.from, own),
    );
    for (const { ip, move } of moves) if (move.refused !== "") ended?.(ip);
    const isOwn = ({ move }: KnownMove): boolean => isSame(ownerOf(move), own);
    const waiting = await awaitingChecks(central, moves.filter(isOwn), rollback?.marker);
    options.waiting(waiting.ips, waiting.nodes);
    missing = missing.filter((ip) => !waiting.ips.includes(ip));
    if (waiting.ips.length > 0) options.missing?.(missing);
    // One that was refused ends with that, also when nobody is left to end it.
    const ready = moves.filter(({ ip }) => !waiting.ips.includes(ip));
    const coming = ready.filter(
      ({ move }) => isSame(move.to, own) && move.refused === "" && move.repair !== "taken",
    );
    awaited = new Map(
      coming.flatMap(({ ip, move }) =>
        // A broker's own fetch has a shorter limit for the old node.
        move.lease?.mac === undefined || (isClaimed(move) && move.step === "releasing")
          ? []
          : [[move.lease.mac, ip]],
      ),
    );
    const stays = (move: Move) => isSame(move.to, own) || move.step === "releasing";
    await dropReservations(new Set(moves.flatMap(({ ip, move }) => (stays(move) ? ip : []))));
    const isLate = ({ since }: Move) => Date.now() - Date.parse(since) > LATE;
    options.late(coming.flatMap(({ ip, move }) => (isLate(move) ? ip : [])));
    // What the comparison dropped leaves the store copy in a moment.
    let due: Millis | undefined = isFirst ? SOON : ready.length < moves.length ? LOCKED : undefined;
    // All arrivals share one set-up, so that many VMs can migrate at once.
    const arriving: Ip[] = [];
    // Moves to one node share what is read about it, and so stay in step for the writes that follow.
    const targets = new Map<string, Promise<Target>>();
    function targetOf({ to }: Move): Promise<Target> {
      const target = targets.get(to.node) ?? readTarget(shared, to.node);
      targets.set(to.node, target);
      return target;
    }
    async function advance({ ip, entry, move }: KnownMove): Promise<void> {
      const conditions = [fence, { key: entry.key, is: entry.revision }];
      const last = lastStep(central, node, move.to.node);
      const make = (changes: readonly KeyChange[]) =>
        store.transaction({ id: randomUUID(), conditions, changes: [...changes, ...last] });
      /** Takes the next step from the new record, without reading it again. */
      const record = async (next: Move): Promise<void> => {
        const outcome = await make([{ key: entry.key, value: JSON.stringify(next) }]);
        if (!outcome.made) return void (due = 0);
        await advance({ ip, entry: { ...entry, revision: outcome.revision }, move: next });
      };
      const isLeaving = move.step === "releasing" && isSame(move.from, own);
      if (repairsHere(move, own)) {
        const answer = await answerRepair(repairing, central, { ip, entry, move });
        if (answer === undefined) due ??= LOCKED;
        else await make(answer);
      } else if (isLeaving && move.refused !== "" && isLate(move)) await make([{ key: entry.key }]);
      // One that is in its node's subnet, and was in nobody's pool, comes home by this way too.
      else if (isLeaving && isSame(move.to, own) && (await steps.isHere(ip)))
        await make([{ key: entry.key }]);
      else if (isLeaving && move.refused === "" && needsHolder(move)) {
        const [file] = await Promise.all([readPool(), targetOf(move)]);
        const refused = file.away.includes(ip) ? LOST : "it is not an address of its pool";
        const next = hasAddress(holdingsOf(file), ip) ? { held: true } : { refused };
        await record({ ...move, ...next });
      } else if (isLeaving && move.refused === "") {
        const done =
          isSame(move.to, own) && (await isHosted(options.link, ip, move.home))
            ? { refused: HOSTED }
            : await release(ip, move, await targetOf(move));
        if (done === undefined) due ??= SOON;
        else if (done.refused !== undefined) await record({ ...move, ...done });
        else if ((await make(leavingChanges(central, ip, { ...move, ...done }))).made) {
          await forgetVm(ip, done);
          options.tell({ event: "address.left", ip, to: move.to.node });
        }
      } else if (move.step === "accepting" && isSame(move.to, own)) {
        if (move.refused !== "") return;
        // No node has released a dead node's address. A restored store may have lost that a third node has it.
        const isUnconfirmed = move.orphan !== undefined && move.held !== true;
        const isTaken = isUnconfirmed && (await isHosted(options.link, ip, move.home));
        // Until this stands it may be sent elsewhere, and nothing here may know of it.
        await record(isTaken ? { ...move, refused: HOSTED } : { ...move, step: "arriving" });
      } else if (move.step === "arriving" && isSame(move.to, own)) {
        if (!(await accept(ip, move))) arriving.push(ip);
        else if ((await make(arrivalChanges(central, ip, await inPoolFile(ip, isHome)))).made) {
          awaited = new Map([...awaited].filter(([, other]) => other !== ip));
          options.tell({ event: "address.arrived", ip, from: move.from.node });
          ended?.(ip);
        }
      }
    }
    for (let first = 0; first < ready.length; first += AT_ONCE) {
      const running = ready.slice(first, first + AT_ONCE).map((one) => advance(one));
      // No step may outlast the look that has failed.
      await Promise.allSettled(running);
      await Promise.all(running);
    }
    if (arriving.length > 0) {
      const isServed = (): boolean => arriving.some((ip) => isOfPool(options.pool, ip));
      const settled = owner.settle().then(
        () => (isServed() ? 0 : (due ?? SOON)),
        () => due ?? LOCKED,
      );
      return within(SET_UP, settled, () => 0);
    }
    if (missing.length > 0) await findMissing(central);
    return due ?? (missing.length > 0 ? SILENT : coming.length > 0 ? MINUTE : undefined);
  }
}
