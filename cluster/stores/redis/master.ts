// Which server to write to: the one of the address, or the one that the sentinels call the master now.

import { SECOND } from "#core/time.ts";
import type { RedisAddress, Server } from "./address.ts";
import { type Access, type Connection, connectTo } from "./connection.ts";
import { unavailable } from "./fault.ts";

const SENTINEL_LIMIT = 2 * SECOND;

/**
 * Every try begins with another sentinel: one that was cut off goes on naming the old master, which then fails for want of a
 * replica.
 */
export async function findMaster(
  address: RedisAddress,
  access: Access,
  tries: number,
): Promise<Server> {
  const { servers, master } = address;
  const start = tries % servers.length;
  const inTurn = [...servers.slice(start), ...servers.slice(0, start)];
  const [first] = inTurn;
  if (master === undefined && first !== undefined) return first;
  const faults: string[] = [];
  for (const sentinel of inTurn)
    try {
      using connection = await connectToSentinel(sentinel, access);
      const question = ["SENTINEL", "GET-MASTER-ADDR-BY-NAME", master ?? ""];
      const [reply] = await connection.send([question], SENTINEL_LIMIT);
      if (Array.isArray(reply)) return { host: String(reply[0]), port: Number(reply[1]) };
      faults.push(`${connection.server} does not monitor the master ${master}`);
    } catch (thrown) {
      faults.push(String(thrown));
    }
  throw unavailable(`the sentinels' ${master}`, faults.join("; "));
}

/** Most sentinels ask for no password, and refuse one. */
async function connectToSentinel(sentinel: Server, access: Access): Promise<Connection> {
  try {
    return await connectTo(sentinel, access);
  } catch (thrown) {
    if (access.password === undefined) throw thrown;
    return connectTo(sentinel, { tls: access.tls });
  }
}
