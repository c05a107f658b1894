// What may stand in the store, change by change: blocks, epochs, and the steps by which a dead node's addresses come back.

import { ip as address } from "#core/address/address.ts";
import {
  containsIp,
  formatPrefix,
  isSingle,
  overlaps,
  parsePrefix,
  type Prefix,
  prefixAddress,
} from "#core/address/prefix.ts";
import { isMassFailure } from "#core/cluster/brake.ts";
import { GIVEN_UP } from "#core/cluster/membership.ts";
import { SECOND } from "#core/time.ts";
import { parseBlock } from "#cluster/keys.ts";
import { FORGOTTEN } from "#cluster/read-nodes.ts";
import { type NodeRecord, readAddress, readBlock } from "#cluster/records.ts";
import { type Saga, readBrake, readSaga } from "#cluster/reclaim/saga-record.ts";
import type { Event } from "./history.ts";
import { type Change, type Timeline, keys, nameIn, nodeIn } from "./timeline.ts";

/** Wall clocks of two machines are a day apart, and are never set further than this: so a time names its writer. */
const SAME_CLOCK = 43_200 * SECOND;

/** The store as it was when a change was made. */
class Books {
  readonly values = new Map<string, Change>();
  /** When each node fell silent, at the latest. */
  readonly silentSince = new Map<string, number>();

  /** What ended the epoch of each node that is on its way back, and after how many seconds it had promised to fence itself. */
  readonly givenUp = new Map<string, Change & { readonly fence: number }>();

  /** When the way back of each node ended last. */
  readonly backAt = new Map<string, number>();

  apply(change: Change): void {
    const dead = nameIn(keys.reclaim(), change.key);
    if (dead !== undefined && change.value === undefined) this.backAt.set(dead, change.at);
    if (dead !== undefined && change.value === undefined) this.givenUp.delete(dead);
    else if (dead !== undefined && !this.givenUp.has(dead))
      this.givenUp.set(dead, { ...change, fence: this.node(dead)?.fence ?? 0 });
    const node = nameIn(keys.sessions(), change.key);
    if (node !== undefined && change.value === undefined) this.silentSince.set(node, change.at);
    else if (node !== undefined) this.silentSince.delete(node);
    if (change.value === undefined) this.values.delete(change.key);
    else this.values.set(change.key, change);
  }
  under(prefix: string): readonly Change[] {
    return [...this.values.values()].filter(({ key }) => key.startsWith(prefix));
  }
  node(name: string): NodeRecord | undefined {
    const change = this.values.get(keys.nodes(name));
    return change && nodeIn(change);
  }
}

export function* wrongChanges(history: readonly Event[], timeline: Timeline): Generator<string> {
  let books = new Books();
  let [era, revision] = [0, 0n];
  let made: Change[] = [];
  const edits = new Set(
    history.flatMap((event) => (event.kind === "edited" ? `${event.era} ${event.revision}` : [])),
  );
  for (const change of timeline.changes) {
    // An edit by hand gives no node a right, and takes none away.
    if (edits.has(`${change.era} ${change.revision}`)) continue;
    if (change.era !== era) books = new Books();
    // One transaction is held against what was there before it.
    else if (change.revision !== revision) for (const one of made) books.apply(one);
    if (change.era !== era || change.revision !== revision) made = [];
    [era, revision] = [change.era, change.revision];
    yield* wrongBlock(change, books, timeline);
    yield* wrongEpoch(change, books);
    yield* backTooSoon(change, books, timeline);
    yield* wrongAddress(change, books);
    yield* wrongStep(change, books, { history, timeline });
    yield* leavingWithGuests(change, books, { history, timeline });
    made.push(change);
  }
}

const ownerOf = ({ value = "" }: Pick<Change, "value">) => {
  const read = readBlock(value);
  return "value" in read ? `${read.value.node}@${read.value.epoch}` : "somebody";
};
const blockIn = ({ key }: Pick<Change, "key">): Prefix | undefined =>
  parseBlock(nameIn(keys.blocks(), key) ?? "");

function* wrongBlock(
  change: Change,
  books: Books,
  { began, changes, clouds, machineOf }: Timeline,
): Generator<string> {
  const block = blockIn(change);
  if (block === undefined) return;
  const before = books.values.get(change.key);
  const isInherited =
    before !== undefined && books.values.has(keys.heirs(ownerOf(before).split("@")[0]));
  const move = keys.moves(prefixAddress(block));
  const isBegun = ({ era, revision, key }: Change): boolean =>
    era === change.era && revision === change.revision && key === move;
  const isMoving = isSingle(block) && (books.values.has(move) || changes.some(isBegun));
  if (change.value !== undefined) {
    for (const other of books.under(keys.blocks())) {
      const isHandedOver = other === before && (isInherited || isMoving);
      // An address that lives elsewhere lies in the block from which it came.
      const isAway = isSingle(block) !== isSingle(blockIn(other) ?? block);
      const isOther = ownerOf(other) !== ownerOf(change) && !isHandedOver && !isAway;
      // A copy of the store does not know that a later machine of a name got the earlier one's block.
      const isCopied = other.revision <= (began.get(change.era) ?? 0n) && change.era > 1;
      const isSameName = ownerOf(other).split("@")[0] === ownerOf(change).split("@")[0];
      if (overlaps(block, blockIn(other) ?? block) && isOther && !(isCopied && isSameName))
        yield `${ownerOf(change)} got ${change.key}, which ${ownerOf(other)} had`;
    }
    if (!isInherited) return;
  }
  if (before === undefined || ownerOf(before) === ownerOf(change)) return;
  // A copy of the store repeats what happened before it was taken. The cloud has changed since.
  if (change.era > 1 && change.revision <= (began.get(change.era) ?? 0n)) return;
  // It is home again.
  const isPart = (other: Change): boolean =>
    other !== before && ownerOf(other) === ownerOf(before) && overlaps(block, blockIn(other)!);
  if (isSingle(block) && books.under(keys.blocks()).some(isPart)) return;
  const [node = "", epoch] = ownerOf(before).split("@");
  const record = books.node(node);
  const saga = sagaIn(books.values.get(keys.reclaim(node)));
  const instance = saga?.epoch === Number(epoch) ? saga.machine["instance"] : undefined;
  const machine =
    instance === undefined
      ? machineOf(record?.epoch === Number(epoch) ? record.instance : "")
      : [...clouds].find(([, states]) => states.some((one) => one.instance === instance))?.[0];
  const holds = clouds.get(machine ?? "")?.findLast(({ at }) => at <= change.at)?.holds ?? [];
  if (holds.some((range) => overlaps(parsePrefix(range)!, block)))
    yield `${change.key} of ${ownerOf(before)} was freed while ${machine} had it in the cloud`;
}

/** A node gives back no block in which a guest has an address. */
function* leavingWithGuests(
  change: Change,
  books: Books,
  { history, timeline }: { readonly history: readonly Event[]; readonly timeline: Timeline },
): Generator<string> {
  const block = blockIn(change);
  const read = readBlock(change.value ?? "");
  const isCopied = change.revision <= (timeline.began.get(change.era) ?? 0n);
  if (block === undefined || "fault" in read || !read.value.leaving || isCopied) return;
  const { node } = read.value;
  const machine = timeline.machineOf(books.node(node)?.instance ?? "");
  const held = new Map<string, string>();
  for (const event of history) {
    if (event.at > change.at) break;
    if ((event.kind !== "ack" && event.kind !== "released") || event.machine !== machine) continue;
    if (event.kind === "released") held.delete(event.mac);
    else if (event.at < change.from) held.set(event.mac, event.ip);
  }
  for (const [mac, ip] of held)
    if (containsIp(block, address(ip)))
      yield `${node} gave back ${formatPrefix(block)}, where ${mac} had ${ip}`;
}

function* wrongEpoch(change: Change, books: Books): Generator<string> {
  const next = nodeIn(change);
  const before = books.node(nameIn(keys.nodes(), change.key) ?? "");
  if (next === undefined || before === undefined) return;
  if (next.epoch < before.epoch)
    yield `${change.key} went back from epoch ${before.epoch} to ${next.epoch}`;
  const isAnother = next.instance !== before.instance && next.status !== FORGOTTEN;
  if (next.epoch === before.epoch && isAnother)
    yield `two machines are epoch ${next.epoch} of ${change.key}`;
}

/** Who was given up is a member again only when that was called off: else its addresses are taken from it while it serves. */
function* backTooSoon(change: Change, books: Books, timeline: Timeline): Generator<string> {
  const record = nodeIn(change);
  const name = nameIn(keys.nodes(), change.key) ?? "";
  const saga = sagaIn(books.values.get(keys.reclaim(name)));
  if (record === undefined || saga?.epoch !== record.epoch) return;
  if (record.status === GIVEN_UP || record.status === FORGOTTEN) return;
  if (!changedWith(change, timeline).has(keys.reclaim(name)))
    yield `${name}@${record.epoch} was a member again while its addresses were on their way back`;
}

/** The keys that one transaction changed. */
const changedWith = ({ era, revision }: Change, { changes }: Timeline): ReadonlySet<string> =>
  new Set(changes.flatMap((one) => (one.era === era && one.revision === revision ? one.key : [])));

/** Whoever is the member no more writes nothing of addresses. */
function* wrongAddress(change: Change, books: Books): Generator<string> {
  if (change.value === undefined || nameIn(keys.pool(), change.key) === undefined) return;
  const read = readAddress(change.value);
  if (!("value" in read)) return void (yield `${change.key} makes no sense`);
  const { node, epoch } = read.value;
  if (books.node(node)?.epoch !== epoch || !books.values.has(keys.sessions(node)))
    yield `${node}@${epoch} wrote of ${change.key} when it was the member no more`;
}

function sagaIn(change: Pick<Change, "value"> | undefined): Saga | undefined {
  const read = readSaga(change?.value ?? "");
  return "value" in read ? read.value : undefined;
}

function* wrongStep(
  change: Change,
  books: Books,
  { history, timeline }: { readonly history: readonly Event[]; readonly timeline: Timeline },
): Generator<string> {
  const node = nameIn(keys.reclaim(), change.key);
  if (node === undefined) return;
  const before = books.values.get(change.key);
  const [saga, last] = [sagaIn(change), sagaIn(before)];
  const what = `${node}: ${last?.step ?? "nothing"} → ${saga?.step ?? "over"}`;
  const brake = readBrake(books.values.get(keys.brake)?.value ?? "{}");
  // An heir takes what a person has decided on.
  const isHeir = (saga?.heir || last?.heir || "") !== "";
  if ("value" in brake && brake.value.suspended !== "" && !isHeir)
    yield `${what}, while nothing was to be taken: ${brake.value.suspended}`;
  if (saga === undefined) {
    if (last?.step === "resting")
      yield* leftBehind(change, `${node}@${last.epoch}`, books, timeline);
    return;
  }
  const leader = books.values.get(keys.leader);
  const leads = leader === undefined ? NaN : Date.parse(JSON.parse(leader.value ?? "").since);
  if (!isHeir && !(Math.abs(leads - Date.parse(saga.since)) < SAME_CLOCK))
    yield `${what}, by somebody who did not lead`;
  if (saga.step === "fencing" && !isHeir) yield* tooMany(change, node, books, history);
  const end = books.givenUp.get(node);
  if (last?.step === "fencing" && saga.step !== "fencing" && end !== undefined) {
    // Whoever goes on may say that nobody need wait: in this cluster no person says so.
    if (change.at - end.from < Math.max(last.fence, end.fence) * SECOND)
      yield `${what}, before it had fenced itself: after ${Math.round(change.at - end.from)} ms at most`;
    const states = [...timeline.clouds.values()].find((all) =>
      all.some(({ instance }) => instance === last.machine["instance"]),
    );
    const begun = states?.findLastIndex(({ at }) => at <= end.at) ?? 0;
    const meanwhile = states?.slice(begun).filter(({ at }) => at <= change.at) ?? [];
    if (meanwhile.length > 0 && meanwhile.every(({ state }) => state === "running"))
      yield `${what}, while its machine ran`;
  }
}

/** A way back ends with the last block free: nobody would look for it any more. */
function* leftBehind(
  change: Change,
  owner: string,
  books: Books,
  timeline: Timeline,
): Generator<string> {
  const freed = changedWith(change, timeline);
  for (const block of books.under(keys.blocks()))
    if (ownerOf(block) === owner && !freed.has(block.key))
      yield `${block.key} was left behind when the way back of ${owner} ended`;
}

/** The leader saw who was silent after it had asked the cloud, and before it gave this one up. */
function* tooMany(
  change: Change,
  node: string,
  books: Books,
  history: readonly Event[],
): Generator<string> {
  const instance = sagaIn(change)?.machine["instance"];
  const looked = history.findLast(
    (event) => event.kind === "looked" && event.instance === instance && event.at < change.from,
  );
  if (looked === undefined) return;
  const brake = readBrake(books.values.get(keys.brake)?.value ?? "{}");
  const seen = "value" in brake ? brake.value.seen : {};
  const nodes = books.under(keys.nodes()).filter((one) => nodeIn(one)?.status !== FORGOTTEN);
  const silent = nodes.filter(({ key, revision }) => {
    const name = nameIn(keys.nodes(), key) ?? "";
    const since = books.silentSince.get(name) ?? Infinity;
    const isSeen = seen[name] === String(revision);
    // The leader may have seen it on its way back, which was called off since.
    const wasGivenUp =
      books.values.has(keys.reclaim(name)) || (books.backAt.get(name) ?? 0) > looked.at;
    return since < looked.at && !isSeen && !wasGivenUp;
  });
  if (isMassFailure(silent.length, nodes.length))
    yield `${node} was given up while ${silent.length} of ${nodes.length} nodes were silent together`;
}
