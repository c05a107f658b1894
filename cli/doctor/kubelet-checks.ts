// Checks the node against its container runtime's and its kubelet's own settings.

import { lstatSync, readFileSync, readdirSync, readlinkSync } from "node:fs";
import { join } from "node:path";
import { containerChain } from "#conflist/conflist.ts";
import { readRuntimeFolders } from "#conflist/runtime-config.ts";
import { parsePrefix } from "#core/address/prefix.ts";
import { type Finding, asFinding, findingOf } from "#core/problems/finding.ts";
import { problemOf } from "#core/problems/table.ts";
import type { Config } from "#config/load.ts";
import { hostRoot, isInImage } from "#state/image.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { poolFrom } from "#core/holdings/holdings.ts";
import { poolSize } from "#core/space/pool.ts";
import { orUndefined } from "#core/errors.ts";
import { holdingsOf } from "#state/pool-holdings.ts";

interface KubeletFacts {
  readonly maxPods: number;
  readonly isDualStack: boolean;
}

const DEFAULT_MAX_PODS = 110;

export async function checkKubelet(
  config: Pick<Config, "cniBinDir" | "ipv6Prefix" | "kubernetes" | "store" | "vmsOnly">,
  pool: PoolFile | undefined,
  { root = hostRoot(), processes = "/proc" } = {},
): Promise<readonly Finding[]> {
  if (config.vmsOnly) return [];
  const kubelet = await findKubelet(processes);
  const findings: Finding[] = [];
  // On a host, --cni-bin-dir names the folder of a runtime that we do not know.
  if (config.cniBinDir === undefined || isInImage())
    findings.push(
      ...(await checkRuntimePlugins(root, kubelet === undefined ? "warning" : "problem")),
    );
  // A broker that follows the Nodes reports these itself.
  const isReported = config.kubernetes && config.store === undefined && pool?.platform === "local";
  if (kubelet === undefined || pool === undefined || isReported) return findings;
  const [{ maxPods }, size] = [kubelet, sizeOf(pool)];
  if (maxPods > size)
    findings.push(asFinding("kubelet", problemOf("kubelet/max-pods", { maxPods, poolSize: size })));
  if (kubelet.isDualStack && parsePrefix(pool.ipv6Prefix ?? config.ipv6Prefix ?? "") === undefined)
    findings.push(asFinding("kubelet", problemOf("kubelet/dual-stack")));
  return findings;
}

async function checkRuntimePlugins(root: string, state: Finding["state"]): Promise<Finding[]> {
  // The check "cni plugins" reports an unreadable configuration.
  const [runtime] = await readRuntimeFolders(root).catch(() => []);
  const folders = runtime?.searched ?? [];
  // lstat: a link's target is a path of the host, which a pod cannot follow.
  const has = (plugin: string): boolean =>
    folders.some((folder) => orUndefined(() => lstatSync(join(root, folder, plugin))));
  const missing = containerChain.filter((plugin) => !has(plugin)).join(" and ");
  if (folders.length === 0 || missing === "") return [];
  const why = `the container runtime looks only in ${folders.join(" and ")}, which lacks ${missing}`;
  const key = isInImage() ? "runtime's plugins/volume" : "runtime's plugins/copy";
  return [{ ...findingOf(key, { why, missing, folder: folders[0] ?? "" }), state }];
}

/** The kubelet of this network namespace. Its flags override its config file. */
async function findKubelet(processes: string): Promise<KubeletFacts | undefined> {
  const read = (...path: string[]): string =>
    orUndefined(() => readFileSync(join(processes, ...path), "utf8")) ?? "";
  const network = (pid: string) => orUndefined(() => readlinkSync(join(processes, pid, "ns/net")));
  const pid = readdirSync(processes).find(
    (name) => read(name, "comm") === "kubelet\n" && network(name) === network("self"),
  );
  if (pid === undefined) return undefined;
  const words = read(pid, "cmdline").split(/[\0=]/);
  const flag = (name: string): string | undefined =>
    words.includes(name) ? words[words.lastIndexOf(name) + 1] : undefined;
  const file = flag("--config");
  // Imported here, or every command would load the parser at its start.
  const { parse } = await import("yaml");
  const settings: { maxPods?: unknown } | undefined =
    file === undefined
      ? undefined
      : orUndefined(() => parse(read(pid, file.startsWith("/") ? "root" : "cwd", file)));
  return {
    maxPods: Number(flag("--max-pods") ?? settings?.maxPods) || DEFAULT_MAX_PODS,
    isDualStack: flag("--node-ip")?.includes(",") === true,
  };
}

/** Counts the addresses that are away too. Another check reports a pool.json that cannot be read. */
function sizeOf(pool: PoolFile): number {
  const served = orUndefined(() => poolFrom({ ...holdingsOf(pool), away: [] }));
  return served === undefined ? Infinity : Number(poolSize(served.sets.flat()));
}
