// `node bench/pools-load.ts SHAPE URL FOLDER`: asks a server of pools as its operator, whose token and authority lie in FOLDER,
// and prints as JSON what its clients felt. A process of its own: what the clients cost is not the server's.
// Without FOLDER, the URL is that of an etcd.

import type { Answer, PoolsClient } from "./pools-client.ts";
import { type Claim, PLATFORM, etcdTarget, serveTarget } from "./pools-targets.ts";

/** Until both sides are compiled. */
const WARM_MS = 3_000;
const MEASURED_MS = 2_000;
const POOLS = 5;
const FILLED = 50_000;
/** Claims that all clients have together. */
const HELD = 100;

const [shape = "", url = "", folder = ""] = process.argv.slice(2);
const { connect, makePool, claim, release } =
  folder === "" ? etcdTarget(url) : await serveTarget(url, folder);

type Task = (client: PoolsClient, name: string, number: number) => Promise<Answer>;

/** So many clients, each asking again as soon as it is answered. */
async function load(clients: number, task: Task): Promise<number[]> {
  const connected = await Promise.all(Array.from({ length: clients }, connect));
  const from = performance.now() + WARM_MS;
  const times: number[] = [];
  const work = async (client: PoolsClient, own: number): Promise<void> => {
    for (let number = own; performance.now() < from + MEASURED_MS; number += 1) {
      const began = performance.now();
      const answer = await task(client, `c-${process.pid}-${own}-${number}`, number);
      if (began >= from) times.push(answer.took);
    }
  };
  await Promise.all(connected.map(work));
  return times;
}

/** By their blocks, the oldest first. */
const held = new Map<string, Claim>();

/** Claims, and gives back the oldest. */
async function takeTurn(client: PoolsClient, asked: Claim): Promise<Answer> {
  const answer = await claim(client, asked);
  const { block } = answer;
  if (held.has(block)) throw new Error(`${block} was given twice`);
  held.set(block, asked);
  const [oldest] = held;
  if (oldest !== undefined && held.size > HELD) {
    held.delete(oldest[0]);
    await release(client, oldest[1]);
  }
  return answer;
}

/** Blocks of five pools, a tenth of them for another project than the pools'. */
async function claims(clients: number): Promise<number[]> {
  const shared = { visibility: "shared", allowedProjects: ["*"] };
  for (let pool = 0; pool < POOLS; pool += 1)
    await makePool(`p${pool}`, { cidr: `10.${pool}.0.0/16`, ...shared });
  const task: Task = (client, name, number) => {
    const project = number % 10 === 0 ? "other" : PLATFORM;
    return takeTurn(client, { name, pool: `p${number % POOLS}`, prefixLength: 28, project });
  };
  return load(clients, task);
}

/** Creates claims and keeps them all. */
async function fill(clients: number): Promise<number[]> {
  await makePool("large", { cidr: "10.8.0.0/16" });
  const times: number[] = [];
  let next = 0;
  const work = async (): Promise<void> => {
    const client = await connect();
    while (next < FILLED) {
      const answer = await claim(client, {
        name: `machine-${next++}`,
        pool: "large",
        prefixLength: 32,
      });
      times.push(answer.took);
    }
  };
  await Promise.all(Array.from({ length: clients }, work));
  return times;
}

const times = (await (shape === "fill" ? fill(32) : claims(10))).toSorted(
  (one, other) => one - other,
);
const part = (share: number): number => times[Math.floor(times.length * share)] ?? NaN;
const figures = {
  "p50, ms": part(0.5),
  "p95, ms": part(0.95),
  "p99, ms": part(0.99),
  ...(shape === "fill" ? {} : { "a second": (times.length * 1e3) / MEASURED_MS }),
};
process.stdout.write(JSON.stringify(figures));
process.exit();
