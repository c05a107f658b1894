// Task: reports the IPv6 gaps of the node, and checks again when its settings or the host's firewall change.

import { problemOf } from "#core/problems/table.ts";
import { SECOND } from "#core/time.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import { legacyTables } from "#broker/linux/firewall.ts";
import type { Health } from "#broker/telemetry/health.ts";
import { hasDefaultRoute } from "#state/ipv6-routes.ts";
import { checkHost } from "./check-host.ts";
import type { GapNode } from "./gaps.ts";

/** A look that finds nothing changed reads no rules. */
const PERIOD = SECOND;
/** Legacy iptables reports no changes. */
const LEGACY_PERIOD = 10 * SECOND;
/** kube-proxy changes large tables often. Checks that follow rule changes take at most one part in this many of the time. */
const SHARE = 10;
const LABEL = "ipv6 firewall";

export interface HostWatchOptions {
  /** Undefined while the node has no prefix. */
  readonly node: () => GapNode | undefined;
  /** Grows with each change of nftables. */
  readonly changes: () => number | undefined;
  readonly health: Pick<Health, "warn" | "clear">;
  readonly log: (line: string) => void;
}

export function watchHost({ node: current, changes, health, log }: HostWatchOptions): Keeper {
  let checked = { settings: "", rules: "", restUntil: 0 };
  let logged: ReadonlySet<string> = new Set();
  return createKeeper({
    name: "IPv6 gaps",
    async look() {
      const node = current();
      const begun = performance.now();
      const settings = JSON.stringify(node ?? null, (_key, value: unknown) =>
        typeof value === "bigint" ? String(value) : value,
      );
      const isLegacy = legacyTables(4) + legacyTables(6) !== "";
      const needsRoute = node?.manageIptables === false;
      const rules = [
        changes(),
        isLegacy && Math.floor(begun / LEGACY_PERIOD),
        needsRoute && hasDefaultRoute(),
      ].join();
      const isDue = rules !== checked.rules && begun >= checked.restUntil;
      if (settings === checked.settings && !isDue) return node && PERIOD;
      const { gaps = [], discovery = [] } = node === undefined ? {} : await checkHost(node);
      checked = { settings, rules, restUntil: begun + (performance.now() - begun) * SHARE };
      health.warn("ipv6 gaps", gaps);
      health.warn("ipv6 discovery", discovery);
      const lines = new Set(
        [discovery, gaps].flat().map(({ what, why, next }) => `${what}: ${why}; ${next}`),
      );
      for (const line of lines.difference(logged)) log(line);
      logged = lines;
      return node && PERIOD;
    },
    trouble: ({ message: why }) => health.warn(LABEL, problemOf(LABEL, { why })),
    recovered: () => health.clear(LABEL),
  });
}
