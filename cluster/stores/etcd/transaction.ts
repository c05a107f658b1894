// A transaction in etcd's terms. Two marks, bound to a lease, remember what became of it: whoever repeats it, and every try of it
// that was held up on its way, finds it decided.

import type { Condition, Entry, KeyChange, Revision, Transaction } from "#cluster/store.ts";
import { revisionOf } from "./incarnation.ts";
import type { Space } from "./space.ts";
import type { Message, Reply, Request, Response } from "./wire.ts";

/** etcd's numbers for how two values compare, and for what of a key is compared. */
const EQUAL = 0;
const GREATER = 1;
const CREATE = 1;
const MOD = 2;
const VALUE = 3;

export interface Marks {
  /** Outlives ten minutes from now. */
  readonly lease: string;
  /** A mark of this lease that etcd has acknowledged: where it is missing, etcd has lost something. */
  readonly acknowledged: string | undefined;
}

export type Decided =
  | { readonly made: true; readonly revision: Revision; readonly mark: string }
  | { readonly made: false; readonly seen: readonly (Entry | undefined)[] }
  | "lost";

export function requestOf(space: Space, transaction: Transaction, marks: Marks): Request<"Txn"> {
  const { id, conditions, changes } = transaction;
  const { lease, acknowledged = madeMark(space, id) } = marks;
  const made = { key: madeMark(space, id), lease };
  const refused = { key: refusedMark(space, id), lease };
  const found = conditions.map(({ key }) => readOf(space.keyOf(key)));
  return {
    compare: [
      isAbsent(made.key),
      isAbsent(refused.key),
      ...(marks.acknowledged === undefined ? [] : [isPresent(acknowledged)]),
      ...conditions.flatMap((condition) => comparesOf(space, condition)),
    ],
    success: [{ request_put: made }, ...changes.map((change) => changeOf(space, change))],
    failure: [readOf(made.key), readOf(acknowledged), { request_put: refused }, ...found],
  };
}

export function decidedBy(
  space: Space,
  id: string,
  answer: Response<"Txn">,
  marks: Marks,
): Decided {
  const mark = madeMark(space, id);
  if (answer.succeeded) return { made: true, revision: revisionOf(answer), mark };
  const [made, acknowledged, , ...found] = answer.responses.map(firstOf);
  if (made !== undefined) return { made: true, revision: BigInt(made.create_revision), mark };
  if (marks.acknowledged !== undefined && acknowledged === undefined) return "lost";
  return { made: false, seen: found.map((one) => one && space.entryOf(one)) };
}

export const readOf = (key: string): Message<"Operation"> => ({ request_range: { key } });

export const firstOf = (result: Reply<"Result">): Reply<"KeyValue"> | undefined =>
  result.response_range?.kvs[0];

const madeMark = (space: Space, id: string): string => space.markOf(`${id}/made`);
const refusedMark = (space: Space, id: string): string => space.markOf(`${id}/refused`);

const isAbsent = (key: string): Message<"Compare"> => ({
  key,
  result: EQUAL,
  target: CREATE,
  create_revision: "0",
});
const isPresent = (key: string): Message<"Compare"> => ({ ...isAbsent(key), result: GREATER });

function comparesOf(space: Space, { key, is, value }: Condition): Message<"Compare">[] {
  const name = space.keyOf(key);
  if (is === "absent") return [isAbsent(name)];
  if (is === "present") return [isPresent(name)];
  const revision = { key: name, result: EQUAL, target: MOD, mod_revision: `${is}` };
  return value === undefined
    ? [revision]
    : [revision, { key: name, result: EQUAL, target: VALUE, value }];
}

function changeOf(space: Space, change: KeyChange): Message<"Operation"> {
  const key = space.keyOf(change.key);
  if (change.value === undefined) return { request_delete_range: { key } };
  const lease = change.session?.id ?? "0";
  return { request_put: { key, value: change.value, lease } };
}
