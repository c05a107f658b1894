// Finds the VMs that already run when the broker starts: from an earlier broker's tables, or by ARP at the first takeover.

import { type Ip, type Mac, ipv4FromUint } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { isOfContainer } from "#core/ledger/lease.ts";
import { isCocoonVm } from "#core/ledger/vm.ts";
import { isOfPool } from "#core/space/pool.ts";
import { MINUTE, type Millis, SECOND } from "#core/time.ts";
import { guardSets, twinSets } from "#broker/node/guard-sets.ts";
import type { ArpAnswer, PortKernel, SetName } from "#broker/node/port-kernel.ts";
import { assignedMac } from "#broker/bridge/links.ts";
import type { PortGuards } from "./port-guards.ts";
import { readOccupant, readPlacement } from "./port-elements.ts";

/** The scan covers this many addresses of the pool, and keeps this many answers of a port without a limit. */
const SCAN_LIMIT = 65_536;

/** A broker that was down for longer cannot tell whether a port has just gone. */
const QUICK_RESTART: Millis = MINUTE;

/** The set as releases up to a7482ab1 wrote it. */
const byIndex = (set: SetName): SetName => ({
  ...set,
  type: set.type.map((field) => (field === "ifname" ? "iface_index" : field)),
});

const runningPorts = ({ bridge: { links } }: PortGuards): number[] =>
  [...links.all()]
    .filter((link) => links.isOnBridge(link) && link.carrier)
    .map(({ index }) => index);

/** A saved ruleset brings the sets of another boot. Earlier releases stored no boot, and their sets could not be loaded. */
export const isOfThisBoot = (kernel: PortKernel): boolean =>
  kernel.sets.keys(guardSets.boot)?.includes(String(kernel.boot)) ?? true;

/** The MACs that had a running port when the last broker ended, if that was a moment ago. Call it before the tables are written. */
export function ranJustBefore(kernel: PortKernel, now: Millis): readonly Mac[] {
  const [second] = kernel.sets.keys(guardSets.alive) ?? [];
  const age = now - Number(second) * SECOND;
  if (!(age >= 0 && age <= QUICK_RESTART) || !isOfThisBoot(kernel)) return [];
  return (kernel.sets.keys(guardSets.addresses) ?? []).map((key) => key.split(" . ")[1] as Mac);
}

/** Call it before the tables are written. `answers` are those of {@link scanPool}. */
export function recallPorts(
  ports: PortGuards,
  kernel: PortKernel,
  answers: readonly ArpAnswer[],
  now: Millis,
): void {
  const { table, leases, links } = ports.bridge;
  const isCurrent = isOfThisBoot(kernel);
  const sets = { keys: (set: SetName) => (isCurrent ? kernel.sets.keys(set) : undefined) };
  const occupants = sets.keys(guardSets.occupants);
  const placements = new Map(sets.keys(guardSets.placements)?.map(readPlacement));
  table.restore(new Map(occupants?.map(readOccupant)), placements, now);
  for (const [mac, { port }] of placements)
    if (table.macsOn(port).has(mac))
      for (const { ip } of leases.of(mac)) ports.bridge.charges.charge(port, ip, mac);
  const guarded = new Set(
    [guardSets.guarded, byIndex(guardSets.guarded)].flatMap((set) => sets.keys(set) ?? []),
  );
  const isolated = sets.keys(guardSets.isolated);
  const isFiltered = kernel.filtersBridge();
  const isolatedNames = new Set(isolated);
  const hairpin = new Set(sets.keys(guardSets.hairpin));
  for (const link of links.all()) {
    const { index, name, kind } = link;
    if (guarded.has(name) || guarded.has(String(index))) ports.vmPorts.add(index);
    // Without the sets, the flags of a VM's port count as an earlier broker's.
    const isVm =
      isolated === undefined &&
      !ports.isolation.spares(link) &&
      (kind === "tun" || ports.vmPorts.has(index));
    if (isolated === undefined && link.isolated) ports.isolation.presume(index);
    ports.isolation.recall(index, {
      isolated: isVm || isolatedNames.has(name),
      hairpin: (isVm && isFiltered) || hairpin.has(`${name} . ${name}`),
    });
  }
  recallCniPorts(ports, sets.keys);
  for (const key of sets.keys(guardSets.blocked) ?? []) ports.block(key);

  const place = (port: number | undefined, mac: Mac): void => {
    if (port === undefined || leases.of(mac).length === 0 || table.placement(mac) !== undefined)
      return;
    if (table.claim(port, mac, { known: true, vouched: true }, now).kind !== "refused")
      ports.place(port, mac);
  };
  for (const { port, mac, ip } of answers) if (leases.holds(mac, ip)) place(port, mac);
  if (occupants !== undefined || runningPorts(ports).length === 0) return;
  // Earlier releases stored only this set. Without it, the forwarding database is the best evidence.
  for (const key of sets.keys(byIndex(guardSets.macs)) ?? []) {
    const [port, mac] = key.split(" . ");
    place(Number(port), mac as Mac);
  }
  for (const mac of leases.macs()) place(kernel.learnedPort(mac), mac);
}

/** The namespaces are looked up only after the tables are written. No address may be unguarded until then. */
function recallCniPorts(
  { bridge }: PortGuards,
  keysOf: (set: SetName) => readonly string[] | undefined,
): void {
  const pairs = [guardSets.podAddresses, twinSets.get(guardSets.podAddresses)]
    .flatMap((set) => (set && keysOf(set)) ?? [])
    .map((key) => key.split(" . "));
  const byName = Map.groupBy(pairs, ([name]) => name);
  const confined = new Set(keysOf(guardSets.confined));
  for (const { index, name, peer } of bridge.links.all()) {
    const leases = (byName.get(name) ?? [])
      .flatMap(([, ip]) => bridge.options.ledger.lease(ip as Ip) ?? [])
      .filter(isOfContainer);
    if (peer !== undefined && (leases.length > 0 || confined.has(name)))
      bridge.cniPorts.set(index, leases, confined.has(name) || leases.some(isCocoonVm));
  }
}

export interface ScanOptions {
  readonly ports: PortGuards;
  readonly kernel: Pick<PortKernel, "scan" | "checkDhcpPort">;
  readonly pool: Pool;
  /** Answers that count for one port. 0: no limit. */
  readonly limit: number;
  readonly limited: (answer: ArpAnswer) => void;
  /** Called before the first question, with the number of addresses. */
  readonly started: (addresses: number) => void;
}

/** Asks for every address of the pool. It takes no time on a bridge without running ports. */
export async function scanPool(
  { ports, kernel, pool, limit, limited, started }: ScanOptions,
  signal: AbortSignal,
): Promise<readonly (ArpAnswer & { readonly isCniPort: boolean })[]> {
  const { bridge } = ports.bridge.links;
  // The scan happens once. A server that still runs would lease further addresses after it.
  if (bridge !== undefined) kernel.checkDhcpPort();
  const byPort = new Map(runningPorts(ports).map((port) => [port, new Map<string, ArpAnswer>()]));
  if (bridge === undefined || byPort.size === 0) return [];
  const answered = (answer: ArpAnswer): void => {
    const { port, mac, ip } = answer;
    const kept = byPort.get(port);
    const key = `${mac} ${ip}`;
    if (kept === undefined || kept.has(key) || mac === bridge.mac || !isOfPool(pool, ip)) return;
    if (kept.size < (limit || SCAN_LIMIT)) kept.set(key, answer);
    else limited(answer);
  };
  const questions = questionsFor(pool).take(SCAN_LIMIT).toArray();
  started(questions.length);
  await kernel.scan(bridge, questions, answered, signal);
  return [...byPort].flatMap(([port, kept]) => {
    const isCniPort = assignedMac(ports.bridge.links.get(port)) !== undefined;
    return [...kept.values()].map((answer) => ({ ...answer, isCniPort }));
  });
}

function* questionsFor(pool: Pool): Generator<{ wanted: Ip; sender: Ip }> {
  for (const { family, first, last, gateway = ipv4FromUint(0) } of pool.sets.flat()) {
    if (family !== 4) continue;
    for (let number = Number(first); number <= last; number++) {
      const wanted = ipv4FromUint(number);
      if (isOfPool(pool, wanted)) yield { wanted, sender: gateway };
    }
  }
}
