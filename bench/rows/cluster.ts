// What an idle cluster costs its etcd.

import { setTimeout as delay } from "node:timers/promises";
import { type Millis, SECOND } from "#core/time.ts";
import { NODES, startFleet } from "#bench/fleet.ts";
import { OURS, type Row, type Subject, atMost } from "#bench/row.ts";

/** Each session is renewed three times within it. */
const PERIOD: Millis = 30 * SECOND;
const LOAD = "etcd, % of a processor";
const GROWTH = "growth of etcd's database, bytes";
const WRITES = "writes, revisions";

async function idleFleet(): Promise<Subject> {
  const fleet = await startFleet();
  return {
    async sample() {
      const before = await fleet.read();
      await delay(PERIOD);
      const after = await fleet.read();
      await fleet.requireMembers();
      return {
        [LOAD]: (100 * (after.processor - before.processor)) / (after.at - before.at),
        [GROWTH]: after.bytes - before.bytes,
        [WRITES]: after.revision - before.revision,
      };
    },
    [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose](),
  };
}

export const clusterRows: readonly Row[] = [
  {
    name: "cluster-idle",
    title: `${NODES.toLocaleString("en")} idle nodes`,
    rounds: 1,
    ours: idleFleet,
    peers: {},
    goals: {
      "load on etcd": atMost(2.7, "% of a processor", (of) => of(OURS, LOAD)),
      "growth of its database": atMost(0, "bytes", (of) => of(OURS, GROWTH)),
    },
  },
];
