// What doctor checks of the pool: pool.json by itself, and against the bridge and the running broker.

import { parseIp } from "#core/address/address.ts";
import { toBrokerError } from "#core/errors.ts";
import { containsIp, parsePrefix, prefixSize } from "#core/address/prefix.ts";
import { type Finding, findingOf, ok } from "#core/problems/finding.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import { leftOut } from "#state/left-out.ts";
import type { PoolFile } from "#state/pool-file.ts";
import type { DoctorConfig, MachineFacts } from "./machine-facts.ts";
import { isSecondary } from "./uplink-checks.ts";

/** Larger whole-subnet pools leave `ips` out of pool.json, which the Go version needs. */
const GO_LIMIT = 4_096n;

export function checkBridge(
  { bridgeAddresses, bridgePorts, pool }: MachineFacts,
  config: DoctorConfig,
): Finding {
  const name = `bridge ${config.bridge}`;
  if (bridgeAddresses === undefined) return ok(name, "does not exist yet; the broker creates it");
  const ofBlocks = new Set(pool?.blocks.map(({ gateway }) => String(gateway)));
  const [first, ...more] = bridgeAddresses.filter((one) => !ofBlocks.has(one.split("/")[0] ?? ""));
  const wanted = gatewayPrefix(pool);
  const isFree = first === undefined && bridgePorts.length === 0;
  if (isFree || (first === wanted && more.length === 0))
    return ok(name, "is cocoon-net's or unused");
  // As a subnet has it whose addresses can move.
  if (first !== undefined && first === `${pool?.gateway}/32` && more.length === 0)
    return ok(name, "is cocoon-net's");
  if (pool !== undefined && more.length === 0 && first?.split("/")[0] === pool.gateway)
    return { ...findingOf("bridge/length", { found: first, wanted: wanted ?? "" }), check: name };
  const found = `addresses ${bridgeAddresses.join(" ") || "none"}, ports ${bridgePorts.join(" ") || "none"}${wanted === undefined ? "" : `; pool.json says ${wanted}`}`;
  return { ...findingOf("bridge/foreign", { found }), check: name };
}

/** As the bridge has it: 10.88.100.1/24. */
function gatewayPrefix(pool: PoolFile | undefined): string | undefined {
  const subnet = parsePrefix(pool?.subnet ?? "");
  return pool === undefined || subnet === undefined
    ? undefined
    : `${pool.gateway}/${subnet.length}`;
}

/** The broker reads pool.json when it starts. */
export function checkServedPool({ pool, served: found }: MachineFacts): readonly Finding[] {
  if (pool === undefined || found === undefined) return [];
  const check = "served pool";
  const [now, recorded] = [
    `${found.subnet}, gateway ${found.gateway}`,
    `${pool.subnet}, gateway ${pool.gateway}`,
  ];
  if (now === recorded) return [ok(check, "the broker serves the pool in pool.json")];
  return [findingOf(check, { served: now, recorded })];
}

/** A pool that is half made is not served. */
export function checkProvisioning({ pool }: MachineFacts): readonly Finding[] {
  if (pool === undefined) return [];
  const check = "provisioning";
  try {
    const recorded = provisioningOf(pool);
    if (recorded === undefined) return [];
    if (recorded.state === "provisioning" || recorded.state === "removing") {
      const command = recorded.state === "removing" ? "teardown" : "init";
      return [findingOf("provisioning/interrupted", { command })];
    }
    if (recorded.degraded.length === 0) return [ok(check, recorded.state)];
    return [findingOf("provisioning/degraded", { causes: recorded.degraded.join("; ") })];
  } catch (thrown) {
    const { message, hint } = toBrokerError(thrown);
    return [findingOf("provisioning/unreadable", { why: message, hint })];
  }
}

export function checkPoolFile(facts: MachineFacts, config: DoctorConfig): Finding {
  const { pool, poolFault, addresses } = facts;
  if (poolFault !== undefined) return findingOf("pool/invalid", { why: poolFault });
  if (pool === undefined) return findingOf("pool/missing", { file: config.poolFile });
  const subnet = parsePrefix(pool.subnet);
  if (subnet === undefined || !containsIp(subnet, pool.gateway))
    return findingOf("pool/invalid", {
      why: `the gateway ${pool.gateway} is not in ${pool.subnet}`,
    });
  const clash = addresses.find(
    ({ nic, ip }) =>
      nic !== config.bridge && !isSecondary(facts, nic) && containsText(pool.subnet, ip),
  );
  if (clash !== undefined) return findingOf("pool/in-use", { subnet: pool.subnet, ...clash });
  const passedOver = leftOut(pool);
  if (passedOver !== "") return findingOf("pool/left-out", { why: passedOver });
  if (pool.platform === "local" && pool.ips === undefined && prefixSize(subnet) > GO_LIMIT)
    return findingOf("pool/unlisted", { subnet: pool.subnet, limit: String(GO_LIMIT) });
  return ok("pool", `${pool.subnet}, gateway ${pool.gateway}`);
}

function containsText(subnet: string, address: string): boolean {
  const [prefix, ip] = [parsePrefix(subnet), parseIp(address)];
  return prefix !== undefined && ip !== undefined && containsIp(prefix, ip);
}
