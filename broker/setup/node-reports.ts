// The keeper's reports as log lines, metrics and the set-up that status shows.

import { inWords } from "#core/errors.ts";
import type { ContainerLease } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { listFirst } from "#core/first-few.ts";
import { problemOf } from "#core/problems/table.ts";
import type { NodeItem } from "#api/contract.ts";
import type { NodeReport } from "#broker/node/apply.ts";
import { describeStep, itemOf, kindOf } from "#broker/node/step.ts";
import { lostRuleReports } from "./lost-rule-reports.ts";
import type { NodeKeeperOptions } from "./node-keeper.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import { BoundedMap } from "#core/bounded-map.ts";

/** Items whose last state status shows; the oldest give way. */
const MAX_ITEMS = 256;

/** Containers that one warning names at most. */
const SHOWN = 16;

type Reports = Omit<NodeKeeperOptions, "network" | "ports" | "now">;

export function nodeReports(
  health: Health,
  telemetry: Telemetry,
  containerAt: (port: number) => Promise<ContainerLease | undefined>,
  ledger?: Pick<Ledger, "leases" | "holders">,
): Reports {
  const items = new BoundedMap<string, NodeItem>(MAX_ITEMS);
  const keep = (item: NodeItem): void => void items.set(item.item, item);
  let moved: NodeReport["moved"];
  let contests = (): readonly string[] => [];
  health.warn("setup", () => [
    ...(moved === undefined ? [] : [problemOf("setup/moved-uplink", { ...moved })]),
    ...(contests().length === 0
      ? []
      : [problemOf("setup/contested", { items: listFirst(contests(), SHOWN) })]),
  ]);
  return {
    onReport(report: NodeReport) {
      const failing = new Set(report.problems.map(({ item }) => item));
      for (const { item, state } of items.values()) {
        if (state !== "failed" || failing.has(item)) continue;
        items.delete(item);
        health.setItem(item);
      }
      for (const step of report.made) {
        const item = itemOf(step);
        telemetry.metrics.nodeRepair(kindOf(step));
        keep({ item, state: "repaired", detail: describeStep(step) });
        health.setItem(item);
      }
      for (const { item, error } of report.problems) {
        keep({ item, state: "failed", detail: error.message });
        health.setItem(item, inWords(error));
      }
      moved = report.moved;
      health.closed = report.closed;
      health.setup = [...items.values()];
      telemetry.log.info(
        { changed: report.made.map(describeStep) },
        `node set-up: ${report.made.length} items changed`,
      );
      for (const { item, error } of report.problems) telemetry.log.warn({ item }, error.message);
    },
    async otherMtu(ports, mtu) {
      const containers = await Promise.all(ports.map(({ index }) => containerAt(index)));
      // Pods of an earlier network may be recorded after this call.
      const cause = (): string | undefined => {
        const found =
          ports.length === 0 || ledger === undefined ? undefined : foundPodsByPort(ledger);
        const named = ports.flatMap((port, place) => {
          const lease = containers[place];
          const name = lease === undefined ? found?.get(port.name) : holderOf(lease);
          return name === undefined ? [] : `${name} (${port.mtu})`;
        });
        if (named.length === 0) return undefined;
        return `the uplinks have MTU ${mtu} and these containers another: ${listFirst(named, SHOWN)}; recreate them`;
      };
      health.warn("mtu", cause);
      const text = cause();
      if (text !== undefined) telemetry.log.warn(text);
    },
    lostRules(owners) {
      const reports = () => lostRuleReports(owners, () => ledger?.leases() ?? []);
      health.warn("lost rules", reports);
      for (const { what, next } of reports()) telemetry.log.warn(`${what}; ${next}`);
    },
    containersSince: (time) =>
      [...(ledger?.leases() ?? [])].flatMap((lease) =>
        lease.attachment !== undefined && lease.since >= time ? lease.owner.containerId : [],
      ),
    contested(item, current) {
      contests = current;
      telemetry.log.warn({ item }, `another program keeps changing ${item}`);
    },
    trouble(error) {
      health.warn("node", inWords(error));
      telemetry.log.warn({ code: error.code }, error.message);
    },
    recovered: () => health.clear("node"),
  };
}

/** Pods of an earlier network have no name in the ledger. */
function foundPodsByPort(ledger: Pick<Ledger, "leases" | "holders">): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  for (const { ip, owner } of ledger.leases())
    if (owner?.kind === "found" && owner.evidence === "namespace")
      for (const port of ledger.holders.of(ip).flatMap(({ ports }) => ports))
        names.set(port, `the pod at ${ip}`);
  return names;
}

const holderOf = ({ owner, attachment: { podNamespace, podName } }: ContainerLease): string =>
  podName === undefined ? owner.containerId : `${podNamespace}/${podName}`;
