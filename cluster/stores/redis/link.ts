// The way to the store over any number of connections: a call is tried again until it is answered or its time is up.

import { BrokerError, toBrokerError } from "#core/errors.ts";
import { type Millis, SECOND, backoff } from "#core/time.ts";
import { pause } from "#io/wait.ts";
import type { RedisAddress } from "./address.ts";
import { type Call, askConfirmed } from "./confirm.ts";
import { type Connection, connectTo, readAccess } from "./connection.ts";
import { unavailable } from "./fault.ts";
import { greet, lacksLibrary } from "./greet.ts";
import type { History } from "./history.ts";
import { type FunctionName, callOf } from "./library.ts";
import { findMaster } from "./master.ts";
import { type Answer, answerOf } from "./reply.ts";

/** Of all tries of a call: about what sentinels need to choose a new master. */
const PATIENCE = 10 * SECOND;
/** So many in any case: a process that stood still itself finds its time up before it has read what came meanwhile. */
const LEAST_TRIES = 3;
const FIRST_PAUSE: Millis = 20;
const LONGEST_PAUSE = SECOND;

export interface Link extends Disposable {
  ask(call: Call): Promise<unknown>;
  /** Calls a function of the library; one that writes must be one that may be repeated. */
  call(name: FunctionName, args: readonly string[]): Promise<Answer>;
  /** Whether the store takes changes from this user: what the last connection found. */
  mayWrite(): boolean;
}

interface Ready {
  readonly connection: Connection;
  /** Why nobody should write to this server, when it was last asked. */
  refusal: BrokerError | undefined;
}

export function createLink(address: RedisAddress, history: History): Link {
  let current: Promise<Ready> | undefined;
  let opened: Ready | undefined;
  let tries = 0;
  const closed = new AbortController();

  async function open(): Promise<Ready> {
    const access = await readAccess(address);
    const server = await findMaster(address, access, tries++);
    const connection = await connectTo(server, access, address.database);
    try {
      const refusal = await greet(connection, address, history);
      if (closed.signal.aborted) throw unavailable(connection.server, "the store was closed");
      return (opened = { connection, refusal });
    } catch (thrown) {
      connection[Symbol.dispose]();
      throw thrown;
    }
  }
  /** One connection for all who wait; a broken one is replaced by the next who needs it. */
  async function ready(): Promise<Ready> {
    if (opened?.connection.usable === false) {
      opened = undefined;
      current = undefined;
    }
    const mine = (current ??= open());
    try {
      return await mine;
    } catch (thrown) {
      // Others who waited may have begun another one already.
      if (current === mine) current = undefined;
      throw thrown;
    }
  }

  async function attempt(call: Call, lostBefore: BrokerError | undefined): Promise<unknown> {
    const { writes = false } = call;
    const found = await ready();
    const { connection } = found;
    const lost = history.lost();
    // A read that waits would delay the news that the new connection has brought.
    const waitsInVain = call.blocks !== undefined && lost !== lostBefore;
    if (lost !== undefined && (writes || waitsInVain)) throw lost;
    // Whoever mends the server need not restart us: it is asked again.
    if (writes && found.refusal !== undefined)
      found.refusal = await greet(connection, address, history);
    if (writes && found.refusal !== undefined) throw found.refusal;
    return askConfirmed(connection, address, call);
  }

  async function ask(call: Call): Promise<unknown> {
    const end = performance.now() + PATIENCE;
    let doubt: BrokerError | undefined;
    const lostBefore = history.lost();
    for (let tried = 1; ; tried++)
      try {
        return await attempt(call, lostBefore);
      } catch (thrown) {
        const error = toBrokerError(thrown);
        if (error.code === "outcome-unknown") doubt = error;
        // Somebody took the functions away: a new connection loads them.
        else if (lacksLibrary(error)) opened?.connection[Symbol.dispose]();
        else if (error.code !== "store-unavailable") throw error;
        const rest = backoff(FIRST_PAUSE, LONGEST_PAUSE, tried - 1);
        const isOver = tried >= LEAST_TRIES && performance.now() + rest > end;
        if (closed.signal.aborted || isOver) {
          if (call.writes === true && doubt !== undefined) throw doubt;
          throw new BrokerError("store-unavailable", error.message, {
            hint: error.hint,
            cause: error,
          });
        }
        await pause(rest, closed.signal);
      }
  }
  return {
    ask,
    async call(name, args) {
      const before = history.seen();
      const command = callOf(name, address.tag, args);
      const answer = answerOf(await ask({ command, writes: command[0] === "FCALL" }));
      history.learn(answer.seen, before);
      return answer;
    },
    mayWrite: () => opened?.refusal === undefined && history.lost() === undefined,
    [Symbol.dispose]() {
      closed.abort();
      opened?.connection[Symbol.dispose]();
    },
  };
}
