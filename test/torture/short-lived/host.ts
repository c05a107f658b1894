// A node with a /24 that can reboot, and what its broker uses of the machine.

import { randomUUID } from "node:crypto";
import { readFile, readdir, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { DIST } from "#test/kit/broker-process.ts";
import { type ServingNode, startNode } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const BOOT = `id=$COCOON_NET_STATE_DIR/../boot_id
[ ! -e "$id" ] || mount --bind "$id" /proc/sys/kernel/random/boot_id
exec "$@"`;
/** As the launcher starts the broker. The launcher itself takes no options for Node. */
const BROKER = [
  process.execPath,
  "--min-semi-space-size=1",
  "--max-semi-space-size=4",
  `--import=${join(import.meta.dirname, "report-heap.ts")}`,
  join(DIST, "cocoon-net.mjs"),
  "daemon",
];
/** The default limit of 64 MiB is more than any run reaches. */
export const HISTORY_MIB = 2;

export const startHost = (): Promise<ServingNode> =>
  startNode({
    adopt: ["--manage-iptables"],
    command: ["sh", "-ec", BOOT, "sh", ...BROKER],
    daemon: ["--history-mib", String(HISTORY_MIB)],
  });

/** Call it while no broker runs and no VM has a tap. The disk stays. */
export async function reboot(node: ServingNode): Promise<void> {
  await node.namespace.exec(["sh", "-ec", `ip link del ${node.bridge}; nft flush ruleset`]);
  await writeFile(join(node.folder, "boot_id"), `${randomUUID()}\n`);
  await node.broker.start();
}

async function liveKibOf({ broker }: ServingNode): Promise<number> {
  const reports = () => [...broker.logs().matchAll(/^live KiB: (\d+)\n/gm)];
  const { length } = reports();
  process.kill(broker.pid(), "SIGUSR2");
  return Number(await waitFor(() => reports()[length]?.[1], { what: "the broker's heap size" }));
}

export async function usageOf(node: ServingNode) {
  const process = `/proc/${node.broker.pid()}`;
  const status = await readFile(`${process}/status`, "utf8");
  const bytes = { history: 0, other: 0 };
  for (const name of await readdir(node.paths.state, { recursive: true })) {
    // A file may be replaced meanwhile.
    const found = await stat(join(node.paths.state, name)).catch(() => undefined);
    bytes[name.startsWith("history") ? "history" : "other"] += found?.isFile() ? found.size : 0;
  }
  const lines = async (...command: string[]) =>
    (await node.namespace.exec(command)).split(/[\n,]/).length;
  return {
    memoryKib: Number(/RssAnon:\s+(\d+)/.exec(status)?.[1]),
    liveKib: await liveKibOf(node),
    descriptors: (await readdir(`${process}/fd`)).length,
    historyKib: Math.round(bytes.history / 1_024),
    stateKib: Math.round(bytes.other / 1_024),
    records: (await node.status()).ledger.records,
    /** Rules and set elements. */
    ruleset: await lines("nft", "list", "ruleset"),
    routes: await lines("ip", "route"),
  };
}
