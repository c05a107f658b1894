// Task: keeps the hosts files of the trusted VM names, for a DNS server to serve.

import type { Ip } from "#core/address/address.ts";
import type { Prefix } from "#core/address/prefix.ts";
import { twinOf } from "#core/address/twin.ts";
import { listFirst } from "#core/first-few.ts";
import { type RemoteVm, clusterHosts } from "#core/ledger/cluster-hosts.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { Change } from "#core/ledger/record.ts";
import { VmHostTable, type VmHosts } from "#core/ledger/vm-hosts.ts";
import { MINUTE, type Millis } from "#core/time.ts";
import { problemOf } from "#core/problems/table.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { Health } from "#broker/telemetry/health.ts";
import { removePublicFile, replacePublicFile } from "#state/public-file.ts";
import { readBounded } from "#state/read-bounded.ts";

const SETTLE: Millis = 200;
const MAX_BYTES = 32 * 1024 * 1024;
/** Names that one report lists. */
const SHOWN = 5;
const [FILE, NAMES, CLUSTER] = ["hosts-file", "vm-names", "cluster-names"] as const;

type Changes = readonly Change[];

export interface HostsFileOptions {
  readonly folder: string;
  readonly ledger: Ledger;
  readonly onCommit: (action: (changes: Changes, inverses: readonly Changes[]) => void) => void;
  /** The node's IPv6 prefix. `isShared`: the other nodes have the same one. */
  readonly ipv6?: () => { readonly prefix: Prefix | undefined; readonly isShared: boolean };
  readonly health: Pick<Health, "warn" | "clear">;
  /** Subscribes to the VMs of the other nodes. Without it, there is no file for the cluster. */
  readonly followCluster?: ((take: (vms: readonly RemoteVm[] | Error) => void) => void) | undefined;
}

export function createHostsFile(options: HostsFileOptions): Keeper {
  const { folder, ledger, onCommit, health, followCluster } = options;
  const [path, clusterPath] = [`${folder}/vms`, `${folder}/cluster`];
  /** Undefined until the store has answered. Until then, the last broker's file stays. */
  let remote: readonly RemoteVm[] | undefined;
  const table = new VmHostTable(ledger);
  let readWholeAt = performance.now();
  const keeper = createKeeper({
    name: "hosts file",
    period: MINUTE,
    settle: SETTLE,
    trouble: ({ message: why }) => health.warn(FILE, problemOf(FILE, { path, why })),
    recovered: () => health.clear(FILE),
    async look() {
      // The table may have read a change that a failed commit has undone since.
      if (performance.now() - readWholeAt >= MINUTE) {
        table.forget();
        readWholeAt = performance.now();
      }
      const own = table.read();
      const all = remote && clusterHosts(own, remote);
      const { colliding } = all ?? own;
      const names = listFirst(
        colliding.map((name) => `"${name}"`),
        SHOWN,
      );
      health.warn(NAMES, colliding.length === 0 ? [] : problemOf(NAMES, { names }));
      const { prefix, isShared = false } = options.ipv6?.() ?? {};
      const local = new Set(own.entries.map(({ ip }) => ip));
      const twin = (ip: Ip) =>
        prefix && (isShared || local.has(ip)) ? twinOf(prefix, ip) : undefined;
      const isChanged = await write(path, textOf("this node's", own, twin));
      // dnsmasq keeps an entry of both files once, and drops it when it leaves the first. It must then read the second again.
      if (all !== undefined)
        await write(clusterPath, textOf("the cluster's", all, twin), isChanged);
      if (followCluster === undefined) await removePublicFile(clusterPath);
    },
  });
  followCluster?.((vms) => {
    if (vms instanceof Error)
      return health.warn(CLUSTER, problemOf(CLUSTER, { path: clusterPath, why: vms.message }));
    health.clear(CLUSTER);
    remote = vms;
    keeper.touch();
  });
  onCommit((changes, inverses) => {
    if (table.follow([changes, ...inverses].flat())) keeper.touch();
  });
  return keeper;
}

const textOf = (whose: string, { entries }: VmHosts, twin: (ip: Ip) => Ip | undefined): string =>
  `# The trusted names of ${whose} VMs. cocoon-net replaces this file.\n` +
  entries
    .map(({ ip, name }) => {
      const ipv6 = twin(ip);
      return `${ip} ${name}\n${ipv6 === undefined ? "" : `${ipv6} ${name}\n`}`;
    })
    .join("");

/** Returns whether it replaced the file. */
async function write(path: string, text: string, isForced = false): Promise<boolean> {
  const found = await readBounded(path, MAX_BYTES).catch(() => undefined);
  if (text === found && !isForced) return false;
  await replacePublicFile(path, text);
  return true;
}
