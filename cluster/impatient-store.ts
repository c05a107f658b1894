// A central store for whoever waits at a terminal: that nobody is there is said soon, while a daemon goes on trying.

import { once } from "node:events";
import { connect } from "node:net";
import { setTimeout } from "node:timers/promises";
import { BrokerError, asError } from "#core/errors.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { peerTimeout } from "#io/wait.ts";
import type { CentralStore } from "./central-store.ts";

/** A store that answers does so sooner: only behind this time is it asked for connections of their own. */
const FIRST_WAIT: Millis = SECOND / 2;
/** For one of its servers to take a connection. */
const CONNECT_LIMIT: Millis = SECOND;

/**
 * Reads throw `store-unavailable` as soon as it is known that none of the servers takes a connection. Changes do not: one may have been
 * made before the last server went.
 */
export function impatient(central: CentralStore): CentralStore {
  const { store, servers } = central;
  if (servers.length === 0) return central;
  async function soon<Result>(reading: Promise<Result>): Promise<Result> {
    const answered = new AbortController();
    const { signal } = answered;
    try {
      return await Promise.race([reading, absence(servers, signal)]);
    } finally {
      answered.abort();
      // Nobody waits for it any more.
      reading.catch(() => undefined);
    }
  }
  return {
    ...central,
    store: {
      ...store,
      get: (keys) => soon(store.get(keys)),
      range: (prefix, options) => soon(store.range(prefix, options)),
    },
  };
}

/** Rejects when nobody is there, and is silent for ever otherwise. */
async function absence(servers: readonly string[], signal: AbortSignal): Promise<never> {
  const silence = new Promise<never>(() => undefined);
  try {
    await setTimeout(FIRST_WAIT, undefined, { signal });
    await Promise.any(servers.map((server) => reach(server, signal)));
  } catch (thrown) {
    if (signal.aborted || !(thrown instanceof AggregateError)) return silence;
    throw new BrokerError(
      "store-unavailable",
      `no store answers at ${servers.join(", ")}: ${asError(thrown.errors[0]).message}`,
      { hint: "start the store, or correct --store; nodes serve without it" },
    );
  }
  return silence;
}

/** `server`: `HOST:PORT`, an IPv6 address with or without brackets. */
async function reach(server: string, signal: AbortSignal): Promise<void> {
  const [, host = "", port = ""] = /^\[?(.*?)\]?:(\d+)$/.exec(server) ?? [];
  const socket = connect({ host, port: Number(port) });
  using limit = peerTimeout(CONNECT_LIMIT);
  try {
    await once(socket, "connect", { signal: AbortSignal.any([signal, limit.signal]) });
  } catch (thrown) {
    if (limit.signal.aborted) throw new Error(`no connection within ${CONNECT_LIMIT} ms`);
    // A name with several addresses fails with a list of errors, which says nothing itself.
    throw thrown instanceof AggregateError ? thrown.errors[0] : thrown;
  } finally {
    socket.on("error", () => undefined);
    socket.destroy();
  }
}
