// Who gives containers their addresses: plugins that a runtime could call, each with what stands behind it.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { compile } from "./compiled.ts";
import { median } from "./median.ts";
import { type BenchNodeOptions, SUBNET, startNode } from "./node.ts";
import type { Subject } from "./row.ts";

const STOCK_PLUGINS = "/usr/lib/cni";
/** Calls before the first that counts: file caches, the broker's compiler. */
const WARM_UP = 100;

interface Plugin extends AsyncDisposable {
  readonly path: string;
  /** What a runtime would write to its standard input. */
  readonly conf: string;
  readonly netns: string;
}

/** Calls of one sample, and how many of them at a time. */
export interface Calls {
  readonly count: number;
  readonly crowd: number;
}

/** ADDs, and then the DELs of the same containers, which nobody times. */
export async function called(starting: Promise<Plugin>, { count, crowd }: Calls): Promise<Subject> {
  await using undo = new AsyncDisposableStack();
  const plugin = undo.use(await starting);
  const { path: folder } = undo.use(await temporaryFolder());
  const spawn = await compile("spawn");
  const conf = join(folder, "conf");
  await writeFile(conf, plugin.conf);
  const env = { CNI_NETNS: plugin.netns, CNI_IFNAME: "eth0", CNI_PATH: STOCK_PLUGINS };
  let batches = 0;
  const call = async (calls: number): Promise<number[]> => {
    batches += 1;
    const command = [spawn, String(calls), String(crowd), `${batches}-`, conf, plugin.path];
    const added = await run(command, { env: { ...env, CNI_COMMAND: "ADD" } });
    await run(command, { env: { ...env, CNI_COMMAND: "DEL" } });
    return added.trim().replace("total ", "").split("\n").map(Number);
  };
  await call(WARM_UP);
  const kept = undo.move();
  return {
    async sample() {
      const times = await call(count);
      const total = times.pop() ?? Number.NaN;
      return { "p50, ms": median(times) / 1e3, "calls a second": (count * 1e6) / total };
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

export async function cocoonIpam(options: BenchNodeOptions & { dist: string }): Promise<Plugin> {
  const node = await startNode(options);
  return {
    path: join(options.dist, "cocoon-ipam"),
    conf: node.conf,
    netns: node.containers.path,
    [Symbol.asyncDispose]: () => node[Symbol.asyncDispose](),
  };
}

export async function hostLocal(): Promise<Plugin> {
  const folder = await temporaryFolder();
  const ipam = { type: "host-local", dataDir: folder.path, ranges: [[{ subnet: SUBNET }]] };
  const conf = JSON.stringify({ cniVersion: "1.0.0", name: "bench", type: "bridge", ipam });
  return {
    path: join(STOCK_PLUGINS, "host-local"),
    conf,
    netns: "/proc/self/ns/net",
    [Symbol.asyncDispose]: () => folder[Symbol.asyncDispose](),
  };
}
