// `node bench/pools-load.ts SHAPE URL FOLDER`: asks a server of pools as its operator, whose token and authority lie in FOLDER,
// and prints as JSON what its clients felt. A process of its own: what the clients cost is not the server's.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type Answer, PoolsClient } from "./pools-client.ts";

/** Until both sides are compiled. */
const WARM_MS = 3_000;
const MEASURED_MS = 2_000;
const POOLS = 5;
const FILLED = 50_000;
/** Claims that all clients have together. */
const HELD = 100;
const API = "/apis/ipam.cocoonstack.io/v1alpha1";
const CLAIMS = `${API}/namespaces/default/ipclaims`;
/** The platform's own, in an address. */
const PLATFORM = "-";

const [shape = "", url = "", folder = ""] = process.argv.slice(2);
const token = readFileSync(join(folder, "operator.token"), "utf8").trim();
const ca = readFileSync(join(folder, "ca.crt"));
const connect = (): Promise<PoolsClient> => PoolsClient.connect(url, ca, token);
const operator = await connect();

interface Claim {
  readonly name: string;
  readonly pool: string;
  readonly prefixLength: number;
  readonly project?: string;
}

const makePool = (name: string, spec: object): Promise<Answer> =>
  operator.ask("POST", `/projects/${PLATFORM}${API}/ippools`, { metadata: { name }, spec });

const claim = (client: PoolsClient, { project = PLATFORM, ...asked }: Claim): Promise<Answer> =>
  client.ask("POST", `/projects/${project}${CLAIMS}`, {
    metadata: { name: asked.name },
    spec: { poolRef: { name: asked.pool }, prefixLength: asked.prefixLength },
  });

const release = (client: PoolsClient, { name, project = PLATFORM }: Claim): Promise<Answer> =>
  client.ask("DELETE", `/projects/${project}${CLAIMS}/${name}`);

type Task = (client: PoolsClient, name: string, number: number) => Promise<Answer>;

/** So many clients, each asking again as soon as it is answered. */
async function load(clients: number, status: number, task: Task): Promise<number[]> {
  const connected = await Promise.all(Array.from({ length: clients }, connect));
  const from = performance.now() + WARM_MS;
  const times: number[] = [];
  const work = async (client: PoolsClient, own: number): Promise<void> => {
    for (let number = own; performance.now() < from + MEASURED_MS; number += 1) {
      const began = performance.now();
      const answer = await task(client, `c-${process.pid}-${own}-${number}`, number);
      if (answer.status !== status) throw new Error(answer.text);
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
  const block = /"allocatedCIDR":"([^"]+)"/.exec(answer.text)?.[1] ?? "no block";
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
  return load(clients, 201, task);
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
      if (answer.status !== 201) throw new Error(answer.text);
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
