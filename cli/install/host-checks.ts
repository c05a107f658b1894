// Doctor's checks of the installation: does the broker start after a reboot, and do guests have a way out?

import { existsSync, globSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { hasSourceNat } from "#broker/offline/source-nat.ts";
import { asError } from "#core/errors.ts";
import { type Finding, findingOf, ok } from "#core/problems/finding.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { readBoundedSync } from "#state/read-bounded.ts";
import { BROKER_UNIT, SYSTEMD_RUNS, UNIT_FOLDER } from "./units.ts";

const UNIT = `${BROKER_UNIT}.service`;
const UNIT_FOLDERS = [UNIT_FOLDER, "/usr/local/lib/systemd/system", "/usr/lib/systemd/system"];
const MAX_UNIT_BYTES = 1_048_576;

export async function checkHost(
  pool: PoolFile | undefined,
  brokerRuns: boolean,
): Promise<readonly Finding[]> {
  if (pool === undefined) return [];
  // A stopped broker has not written its NAT rule yet. IPv6 is routed without NAT.
  const needsRule = (brokerRuns || pool.manageIptables === false) && !pool.subnet.includes(":");
  return [...checkUnit(), ...(needsRule ? [await checkOutbound(pool)] : [])];
}

function checkUnit(): readonly Finding[] {
  const check = "start at boot";
  const file = UNIT_FOLDERS.map((folder) => join(folder, UNIT)).find((path) => existsSync(path));
  if (file === undefined)
    return existsSync(SYSTEMD_RUNS) ? [findingOf("start at boot/missing")] : [];
  if (realpathSync(file) === "/dev/null") return [findingOf("start at boot/masked")];
  const text = readBoundedSync(file, MAX_UNIT_BYTES) ?? "";
  const [, quoted, plain] = /^ExecStart=(?:"(\/[^"]+)"|(\/\S+))/m.exec(text) ?? [];
  const command = (quoted ?? plain)?.replaceAll("%%", "%");
  if (command !== undefined && !existsSync(command))
    return [findingOf("start at boot/no-program", { command })];
  if (globSync(`*.{wants,requires}/${UNIT}`, { cwd: UNIT_FOLDER }).length === 0)
    return [findingOf("start at boot/disabled")];
  return [ok(check, `${UNIT} is enabled`)];
}

async function checkOutbound({ subnet, gateway, manageIptables }: PoolFile): Promise<Finding> {
  const check = "outbound traffic";
  try {
    if (await hasSourceNat(gateway)) return ok(check, `a NAT rule covers ${subnet}`);
  } catch (thrown) {
    return findingOf("outbound traffic/unreadable", { cause: asError(thrown).message });
  }
  const key = manageIptables === false ? "outbound traffic/unmanaged" : "outbound traffic/skipped";
  return findingOf(key, { subnet });
}
