// An answer counts once it cannot be lost: behind sentinels that is when enough replicas have all that the master has.

import { BrokerError, toBrokerError } from "#core/errors.ts";
import { SECOND, type Millis } from "#core/time.ts";
import type { RedisAddress } from "./address.ts";
import type { Connection } from "./connection.ts";
import { unavailable } from "./fault.ts";

/** A server that is silent for longer is left. */
const ANSWER_LIMIT = 3 * SECOND;
/** For replicas to say that they have a change. */
const COPY_LIMIT = 2 * SECOND;

export interface Call {
  readonly command: readonly string[];
  readonly writes?: boolean;
  /** How long the server may take on purpose. */
  readonly blocks?: Millis;
}

export async function askConfirmed(
  connection: Connection,
  { replicas, tag }: RedisAddress,
  { command, writes = false, blocks = 0 }: Call,
): Promise<unknown> {
  const limit = ANSWER_LIMIT + blocks;
  if (replicas === 0) return (await connection.send([command], limit))[0];
  // Reads too are followed by a change: replicas that have it follow this master still, so no other one was chosen before.
  const beat = ["SET", `${tag}beat`, ""];
  const wait = ["WAIT", `${replicas}`, `${COPY_LIMIT}`];
  const answered = connection.send([command], limit + COPY_LIMIT);
  const copied = connection.send([beat, wait], limit + COPY_LIMIT);
  copied.catch(() => undefined);
  try {
    const [reply] = await answered;
    const [, copies] = await copied.catch((thrown: unknown) => {
      const { message, hint } = toBrokerError(thrown);
      // The command itself was not refused: what it changed may stay.
      throw writes ? new BrokerError("outcome-unknown", message, { hint, cause: thrown }) : thrown;
    });
    if (Number(copies) >= replicas) return reply;
    throw new BrokerError(
      "outcome-unknown",
      `Redis at ${connection.server} has ${String(copies)} replicas that follow, not ${replicas}`,
      { hint: "check its replicas, then repeat the command" },
    );
  } catch (thrown) {
    const error = toBrokerError(thrown);
    const isRefused = error.code === "store-refused";
    const isReplica = isRefused && error.message.includes("READONLY");
    if (isRefused && !isReplica) throw error;
    // The sentinels may know another master by now.
    connection[Symbol.dispose]();
    throw isReplica ? unavailable(connection.server, "it is no longer the master", error) : error;
  }
}
