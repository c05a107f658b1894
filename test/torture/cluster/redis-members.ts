// A real Redis with a replica as the tortured cluster's store, as docs/cluster.md has it: a sentinel on each machine, and a server on two.

import { type RedisServer, startRedis } from "#test/kit/redis-server.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import type { Member, Place, StoreMembers } from "./members.ts";

const [PORT, SENTINEL_PORT] = [6379, 26_379];
const SERVERS = 2;
const MASTER = "main";
const SERVER = {
  "protected-mode": "no",
  "min-replicas-to-write": "1",
  "repl-diskless-sync-delay": "0",
};
/** Seconds in the place of minutes, in milliseconds: what sentinels do every now and then, and when they give something up. */
const HASTE = Object.entries({
  "info-period": 500,
  "publish-period": 250,
  "tilt-period": 1_000,
  "min-link-reconnect-period": 1_000,
  "election-timeout": 2_000,
}).flatMap(([name, time]) => [name, `${time}`]);

export async function startRedisMembers(at: readonly Place[]): Promise<StoreMembers> {
  await using undo = new AsyncDisposableStack();
  const first = `${at[0]?.ip} ${PORT}`;
  const watched = {
    "protected-mode": "no",
    "sentinel monitor": `${MASTER} ${first} 2`,
    "sentinel down-after-milliseconds": `${MASTER} 1000`,
    "sentinel failover-timeout": `${MASTER} 3000`,
  };
  const machines: Machine[] = [];
  for (const [index, place] of at.entries()) {
    const { namespace, ip: bind } = place;
    const settings = { ...SERVER, bind, ...(index === 0 ? {} : { replicaof: first }) };
    const server =
      index < SERVERS ? undo.use(await startRedis(settings, { namespace, port: PORT })) : undefined;
    const options = { namespace, port: SENTINEL_PORT, sentinel: true };
    const sentinel = undo.use(await startRedis({ ...watched, bind }, options));
    machines.push({ place, server, sentinel });
  }
  /** Undefined until all sentinels know one master, its replica and each other. */
  async function master(): Promise<Machine | undefined> {
    const known = await Promise.all(machines.map(({ sentinel }) => masterOf(sentinel)));
    return machines.find(({ place }) => known.every((ip) => ip === place.ip));
  }
  const all = machines.map(memberOf);
  const kept = undo.move();
  return {
    address: `redis+sentinel://${at.map(({ ip }) => ip).join(",")}/${MASTER}`,
    all,
    async ready() {
      await Promise.all(machines.map(({ sentinel }) => hasten(sentinel)));
      const takesChanges = async () => {
        const said = await (await master())?.server?.command("INFO", "replication");
        return said?.includes("min_slaves_good_slaves:1");
      };
      await waitFor(takesChanges, { what: "the store" });
    },
    async leader() {
      const found = await master();
      return all.find(({ ip }) => ip === found?.place.ip);
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

interface Machine {
  readonly place: Place;
  readonly server: RedisServer | undefined;
  readonly sentinel: RedisServer;
}

function memberOf({ place, server, sentinel }: Machine): Member {
  const processes = server === undefined ? [sentinel] : [server, sentinel];
  return {
    ...place,
    folders: server === undefined ? [] : [`${server.folder}/appendonlydir`],
    pid: () => (server ?? sentinel).pid(),
    signal: (name) => processes.forEach((one) => one.kill(name)),
    kill: async () => void (await Promise.all(processes.map((one) => one.end()))),
    start() {
      for (const one of processes) one.start();
      // Killed again before that it begins anew.
      hasten(sentinel).catch(() => undefined);
    },
  };
}

/** It forgets this with each start. */
async function hasten(sentinel: RedisServer): Promise<void> {
  await waitFor(async () => (await sentinel.command("SENTINEL", "DEBUG", ...HASTE)) === "OK", {
    what: "a sentinel",
  });
}

async function masterOf(sentinel: RedisServer): Promise<string | undefined> {
  const words = (await sentinel.command("SENTINEL", "MASTER", MASTER)).split("\n");
  const fact = (name: string): string | undefined => words[words.indexOf(name) + 1];
  const isWhole =
    fact("flags") === "master" &&
    fact("num-slaves") === `${SERVERS - 1}` &&
    fact("num-other-sentinels") === "2";
  return isWhole ? fact("ip") : undefined;
}
