// The fetches that failed within the last hour, for `status`.

import { type Ip, parseMac } from "#core/address/address.ts";
import { BoundedMap } from "#core/bounded-map.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { problemOf } from "#core/problems/table.ts";
import { HOUR, type Millis } from "#core/time.ts";
import type { ProblemReport } from "#broker/telemetry/health.ts";
import type { MovePorts } from "./move-ports.ts";

const MAX_REPORTS = 8;

interface FailureOptions {
  readonly node: string;
  readonly ledger: Ledger;
  readonly ports: Pick<MovePorts, "portName">;
  readonly isOwn: (ip: Ip) => boolean;
  /** Never steps back. */
  readonly now: () => Millis;
}

export interface FetchFailures {
  /** `vm` is a name or a MAC. */
  note(vm: string, ip: Ip, why: string): ProblemReport;
  /** Forgets those whose addresses have come. */
  forgetArrived(): void;
  /** Forgets those whose VMs have a reservation here. */
  forgetReserved(): void;
  /** With those of `others` that are about other addresses. */
  reports(others: readonly ProblemReport[]): readonly ProblemReport[];
}

export function keepFetchFailures({
  node,
  ledger,
  ports,
  isOwn,
  now,
}: FailureOptions): FetchFailures {
  const failures = new BoundedMap<Ip, { report: ProblemReport; at: Millis; vm: string }>(
    MAX_REPORTS,
  );

  /** The remedy would take the address from the node on which such a VM runs by now. */
  function hasLeft(vm: string): boolean {
    const mac = parseMac(vm) ?? ledger.vms.get(vm)?.macs[0];
    return mac !== undefined && ports.portName(mac) === undefined;
  }

  return {
    note(vm, ip, why) {
      const report = problemOf("follow/failed", { vm, ip, node, why });
      failures.set(ip, { report, vm, at: now() });
      return report;
    },
    forgetArrived() {
      for (const [ip] of failures) if (isOwn(ip)) failures.delete(ip);
    },
    forgetReserved() {
      for (const [ip, { vm: name }] of failures)
        if (ledger.reservations.of({ kind: "vm", name }) !== undefined) failures.delete(ip);
    },
    reports(others) {
      const failed = [...failures].filter(
        ([ip, { at, vm }]) => !isOwn(ip) && now() - at <= HOUR && !hasLeft(vm),
      );
      return [
        ...failed.map(([, { report }]) => report),
        ...others.filter((report) => !failed.some(([ip]) => ip === report.ip)),
      ];
    },
  };
}
