// Task: follows the changes of the node's IPv6 prefix. It remembers the old prefixes, and keeps the table that refuses their packets.

import type { Ip } from "#core/address/address.ts";
import { type Prefix, containsIp, formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import { twinPrefix } from "#core/address/twin.ts";
import { problemOf } from "#core/problems/table.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { NodeMemoryFile, NodeTables } from "#broker/node/machine.ts";
import {
  OLD_PREFIX_TABLE,
  nextPrefixes,
  oldPrefixText,
  oldPrefixes,
  twinRange,
} from "#broker/node/old-prefixes.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { OutdatedPods } from "./outdated-pods.ts";

/** Also long enough for the plugin to finish an ADD that was answered before a change. */
const PERIOD = 10 * SECOND;
const LABEL = "ipv6 old prefix";

export interface PrefixChangeOptions {
  readonly current: () => Prefix | undefined;
  /** The node's IPv4 blocks. */
  readonly subnets: () => readonly Prefix[];
  readonly leaseTime: () => Millis;
  /** On the wall clock. */
  readonly now: () => Millis;
  readonly memory: NodeMemoryFile;
  readonly tables: NodeTables;
  /** Undefined if the kernel cannot log. */
  readonly logGroup: number | undefined;
  readonly pods: OutdatedPods;
  readonly health: Pick<Health, "warn" | "clear">;
}

export interface PrefixChanges extends Keeper {
  /** Whether guests may still have addresses of an earlier prefix. */
  readonly hasOld: () => boolean;
  readonly isOld: (ip: Ip) => boolean;
  /** Sets the one listener for changes of the old prefixes. */
  readonly onChange: (listener: () => void) => void;
}

export function followPrefixChanges(options: PrefixChangeOptions): PrefixChanges {
  const { memory, tables, pods, logGroup, health } = options;
  let old = oldPrefixes(memory.load().ipv6Prefixes ?? []);
  let changed: (() => void) | undefined;
  let read:
    | { readonly prefix: string | undefined; readonly isFinal: boolean; readonly at: Millis }
    | undefined;
  /** Empty: there is no table. Undefined: an earlier broker may have left one. */
  let written = old.length > 0 ? undefined : "";

  /** Once after each change, and once more when every earlier ADD has ended. */
  async function readPods(current: Prefix | undefined): Promise<void> {
    const [prefix, at] = [current && formatPrefix(current), performance.now()];
    const last = read !== undefined && read.prefix === prefix ? read : undefined;
    if (last !== undefined && (last.isFinal || at - last.at < PERIOD)) return;
    const used = memory.load().ipv6Prefixes ?? [];
    await pods.read(
      current,
      used.flatMap((one) => parsePrefix(one.prefix) ?? []),
    );
    read = { prefix, at, isFinal: last !== undefined };
  }

  async function keepTable(): Promise<void> {
    const sources = old.flatMap((prefix) =>
      options.subnets().map((one) => twinPrefix(prefix, one)),
    );
    const text =
      sources.length === 0 || logGroup === undefined ? "" : oldPrefixText(sources, logGroup);
    if (text === "" && written === "") return;
    const stands = (await tables.list(OLD_PREFIX_TABLE)) !== undefined;
    if (text === "" && stands) await tables.remove(OLD_PREFIX_TABLE);
    if (text !== "" && (text !== written || !stands)) await tables.write(text);
    written = text;
  }

  const keeper = createKeeper({
    name: "IPv6 prefix",
    async look() {
      const current = options.current();
      await readPods(current);
      const before = memory.load().ipv6Prefixes ?? [];
      const ipv6Prefixes = nextPrefixes(before, {
        current,
        now: options.now(),
        leaseTime: options.leaseTime(),
        isInUse: (prefix) => pods.uses(prefix),
      });
      old = oldPrefixes(ipv6Prefixes);
      if (JSON.stringify(ipv6Prefixes) !== JSON.stringify(before)) {
        changed?.();
        memory.save({ ...memory.load(), ipv6Prefixes });
      }
      await keepTable();
      return old.length > 0 || read?.isFinal !== true ? PERIOD : undefined;
    },
    trouble: ({ message: why }) => health.warn(LABEL, problemOf(LABEL, { why })),
    recovered: () => health.clear(LABEL),
  });
  health.warn("ipv6 pods", () => pods.reports());
  return {
    ...keeper,
    onChange: (listener) => void (changed = listener),
    hasOld: () => old.length > 0,
    isOld: (ip) => old.some((prefix) => containsIp(twinRange(prefix), ip)),
  };
}
