// The pools server with default settings: how long a claim takes, and how much memory 50,000 claims need.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import * as z from "zod/mini";
import { startEtcd } from "#test/kit/etcd-server.ts";
import { run } from "#test/kit/process.ts";
import { type ServeProcess, startServe } from "#test/kit/serve-process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { type Figures, OURS, type Row, type Subject, atMost } from "#bench/row.ts";

const LOAD = join(import.meta.dirname, "../pools-load.ts");
/** An idle server returns unused memory within this time. */
const SETTLE_MS = 5_000;
/** 50,000 claims take several minutes on a busy machine. */
const LOAD_LIMIT_MS = 900_000;
const figures = z.record(z.string(), z.number());

async function served(
  dist: string,
  measure: (server: ServeProcess) => Promise<Figures>,
): Promise<Subject> {
  await using undo = new AsyncDisposableStack();
  const { path } = undo.use(await temporaryFolder());
  const server = undo.use(await startServe([join(dist, "cocoon-net")], path));
  const kept = undo.move();
  return { sample: () => measure(server), [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

const ETCD = "etcd, only storing (no TLS)";
type Server = Pick<ServeProcess, "url" | "files" | "pid" | "kill"> & {
  start(): Promise<void> | void;
};

async function etcd(measure: (server: Server) => Promise<Figures>): Promise<Subject> {
  const started = await startEtcd();
  const [member] = started.members;
  return {
    sample: () => measure({ ...member, url: `http://${member.address}`, files: "" }),
    [Symbol.asyncDispose]: () => started[Symbol.asyncDispose](),
  };
}

const load = async ({ url, files }: Server, shape: "claims" | "fill"): Promise<Figures> =>
  z.parse(
    figures,
    JSON.parse(await run([process.execPath, LOAD, shape, url, files], { limit: LOAD_LIMIT_MS })),
  );

async function memory(server: Server): Promise<Figures> {
  const mebibytes = async (field: string): Promise<number> => {
    const status = await readFile(`/proc/${server.pid()}/status`, "utf8");
    return Number(new RegExp(`^${field}:\\s+(\\d+)`, "m").exec(status)?.[1]) / 1_024;
  };
  await load(server, "fill");
  await delay(SETTLE_MS);
  const filled = {
    "RSS, MiB": await mebibytes("VmRSS"),
    "peak RSS, MiB": await mebibytes("VmHWM"),
  };
  await server.kill();
  await server.start();
  await delay(SETTLE_MS);
  return { ...filled, "RSS after a restart, MiB": await mebibytes("VmRSS") };
}

export const poolsRows: readonly Row[] = [
  {
    name: "pools-claims",
    title: "A claim over TLS, 10 clients at full speed, embedded store",
    rounds: 3,
    ours: (dist) => served(dist, (server) => load(server, "claims")),
    peers: { [ETCD]: () => etcd((server) => load(server, "claims")) },
    goals: { p95: atMost(8, "ms", (of) => of(OURS, "p95, ms")) },
  },
  {
    name: "pools-memory",
    title: "Memory of the pools server with 50,000 claims, embedded store",
    rounds: 1,
    ours: (dist) => served(dist, memory),
    peers: { [ETCD]: () => etcd(memory) },
    goals: {
      "RSS 5 s after the last claim": atMost(250, "MiB", (of) => of(OURS, "RSS, MiB")),
      "peak RSS": atMost(250, "MiB", (of) => of(OURS, "peak RSS, MiB")),
    },
  },
];
