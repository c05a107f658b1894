// Changes and reads the kernel's routing tables without blocking the event loop for long. A call cannot be aborted.

import { setImmediate as nextTurn } from "node:timers/promises";
import { BrokerError } from "#core/errors.ts";
import { oneAtATime } from "#core/one-at-a-time.ts";
import { NetlinkCalls, protocol } from "./netlink-calls.ts";
import { NetlinkChanges, closed, overloaded } from "./netlink-changes.ts";
import { type Message, type NetlinkRequest, flag, messageType } from "./netlink-codec.ts";

export const DUMP_QUEUE_LIMIT = 64;
/** How often a dump that a change interrupted (NLM_F_DUMP_INTR) is made again. */
export const DUMP_RETRY_LIMIT = 16;
/** Milliseconds of reading after which other requests get the event loop. */
const SLICE = 1;

export interface Netlink extends AsyncDisposable {
  /** Port of the socket that makes changes: notifications of our own changes carry it. */
  readonly port: number;
  /** Makes every change in order and answers for each, `undefined` or what the kernel said. Rejects with `overloaded`. */
  request(requests: readonly NetlinkRequest[]): Promise<readonly (Error | undefined)[]>;
  /**
   * Reads a whole table, or the one `entry` that the body asks for; `read` may leave entries out by answering `undefined`.
   * Rejects with a NetlinkError where the kernel has no such entry.
   */
  dump<Entry>(
    type: number,
    body: Buffer,
    read: (message: Message) => Entry | undefined,
    extent?: Extent,
  ): Promise<readonly Entry[]>;
}

export type Extent = "table" | "entry";

export function openNetlink(): Netlink {
  const changes = new NetlinkChanges();
  const socket = new NetlinkCalls(protocol.route);
  /** A socket makes one dump at a time. */
  const inTurn = oneAtATime();
  let waiting = 0;
  async function pause(): Promise<number> {
    await nextTurn();
    if (socket.fd < 0) throw closed();
    return performance.now() + SLICE;
  }
  const readTable: Netlink["dump"] = async (type, body, read, extent = "table") => {
    const flags = extent === "table" ? flag.dump : flag.acknowledge;
    for (let attempt = 0; attempt < DUMP_RETRY_LIMIT; attempt++) {
      let sliceEnd = await pause();
      let isConsistent = true;
      const entries = [];
      for (const messages of socket.parts(type, flags, body, "read a kernel table")) {
        for (const message of messages) {
          if ((message.flags & flag.dumpInterrupted) !== 0) isConsistent = false;
          const entry = message.type > messageType.done ? read(message) : undefined;
          if (entry !== undefined) entries.push(entry);
        }
        if (performance.now() > sliceEnd) sliceEnd = await pause();
      }
      if (isConsistent) return entries;
    }
    throw new BrokerError(
      "system-failure",
      `the kernel's table changed during each of ${DUMP_RETRY_LIMIT} attempts to read it`,
      { hint: "something changes links or routes without pause: ip monitor shows what" },
    );
  };
  return {
    port: changes.port,
    request: (requests) => changes.request(requests),
    async dump(type, body, read, extent) {
      if (waiting >= DUMP_QUEUE_LIMIT)
        throw overloaded(`more than ${DUMP_QUEUE_LIMIT} netlink dumps wait`);
      waiting++;
      return inTurn(() => readTable(type, body, read, extent)).finally(() => waiting--);
    },
    async [Symbol.asyncDispose]() {
      changes.close();
      socket[Symbol.dispose]();
    },
  };
}
