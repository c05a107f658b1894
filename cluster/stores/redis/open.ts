// The central store in a Redis: a library of functions makes each transaction in one step, this end words the calls.

import type { CentralStore } from "#cluster/central-store.ts";
import { checkTransaction } from "#cluster/check-transaction.ts";
import {
  MAX_PAGE,
  type Revision,
  type Store,
  type StoreSurroundings,
  type Transaction,
} from "#cluster/store.ts";
import { toBrokerError } from "#core/errors.ts";
import type { RedisAddress } from "./address.ts";
import { refused } from "./fault.ts";
import { createHistory } from "./history.ts";
import { usageIn } from "./inspect.ts";
import type { FunctionName } from "./library.ts";
import { type Link, createLink } from "./link.ts";
import { type Answer, entriesOf, listOf } from "./reply.ts";
import { openSession } from "./session.ts";
import { watchChanges } from "./watch.ts";

/** Connects when it is first asked: a store that is away stops nobody's start. */
export async function openRedisStore(
  address: RedisAddress,
  surroundings: StoreSurroundings,
): Promise<Store & Required<Pick<CentralStore, "usage" | "requireIntact">>> {
  const history = createHistory(surroundings.trouble);
  const closed = new AbortController();
  const newLink = () => createLink(address, history);
  const [data, sessions] = [newLink(), newLink()];

  return {
    async get(keys) {
      const { rest } = await read(data, "get", keys);
      return entriesOf(keys, rest[0]);
    },
    async range(prefix, { limit, after = "" }) {
      const size = Math.min(limit, MAX_PAGE);
      const behind = Buffer.compare(Buffer.from(after), Buffer.from(prefix)) < 0 ? "" : after;
      const { seen, rest } = await read(data, "range", [prefix, behind, `${size + 1}`]);
      const keys = listOf(rest[0]).map(String);
      const entries = entriesOf(keys, rest[1]).filter((entry) => entry !== undefined);
      return { entries: entries.slice(0, size), revision: seen.revision, more: keys.length > size };
    },
    async transaction(transaction) {
      checkTransaction(transaction);
      const { rest } = await data.call(
        "transaction",
        wordsOf(transaction, history.seen().revision),
      );
      const [outcome, found] = rest;
      if (outcome === "lost") throw history.lost() ?? refused("the central store went back", "");
      if (outcome === "ended")
        throw refused("a session that is to hold a key has ended", "begin another one");
      const keys = transaction.conditions.map(({ key }) => key);
      return outcome === "refused"
        ? { made: false, seen: entriesOf(keys, found) }
        : { made: true, revision: BigInt(String(outcome)) };
    },
    async *watch(prefix, from, signal) {
      using link = newLink();
      const stop = AbortSignal.any([signal, closed.signal]);
      stop.addEventListener("abort", () => link[Symbol.dispose]());
      const look = () => read(link, "get", []);
      const stream = `${address.tag}changes`;
      const { trouble } = surroundings;
      yield* watchChanges({ link, stream, history, look, trouble }, prefix, from, stop);
    },
    async requireIntact() {
      const lost = history.lost();
      if (lost !== undefined) throw lost;
    },
    usage: async () => usageIn(await data.ask({ command: ["INFO", "memory"] })),
    session: (seconds, renewWithin) =>
      openSession(sessions, seconds, surroundings, closed.signal, renewWithin),
    async [Symbol.asyncDispose]() {
      closed.abort();
      data[Symbol.dispose]();
      sessions[Symbol.dispose]();
    },
  };
}

/** Reads, and ends sessions that are over: whoever calls next does it, if he may. */
async function read(link: Link, name: FunctionName, args: readonly string[]): Promise<Answer> {
  const answer = await link.call(name, args);
  if (answer.due !== 0 || !link.mayWrite()) return answer;
  try {
    await link.call("sweep", []);
  } catch (thrown) {
    // A store that takes no change, as a full one, is read all the same.
    if (toBrokerError(thrown).code === "store-refused") return answer;
    throw thrown;
  }
  return link.call(name, args);
}

/** The arguments of the library's `transaction`. */
const wordsOf = ({ id, conditions, changes }: Transaction, seen: Revision): string[] => [
  `${seen}`,
  id,
  `${conditions.length}`,
  ...conditions.flatMap(({ key, is }) => [key, `${is}`]),
  ...changes.flatMap(({ key, value, session }) =>
    value === undefined ? [key, "-", ""] : [key, `+${session?.id ?? ""}`, value],
  ),
];
