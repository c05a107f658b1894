// What must hold in the tortured cluster on platform `local`: one holder for each address, and traffic and its record for each VM.

import { join } from "node:path";
import { ip as asIp } from "#core/address/address.ts";
import { isOfPool } from "#core/space/pool.ts";
import { poolOf } from "#broker/setup/node-pool.ts";
import { readPoolFile } from "#state/pool-file.ts";
import { ROUTER } from "#test/demo/site.ts";
import type { LocalNode } from "#test/kit/local-cluster.ts";
import { Broken, type Vm, type World } from "./local-world.ts";

/** Counted, not timed: a busy machine may stand still. */
const [MOST_LOOKS, LOOK_EVERY] = [200, 250];
const PING_EVERY = 25;

async function bodyOf<Body>({ broker }: LocalNode, path: string): Promise<Partial<Body>> {
  return (await broker.ask("GET", path).catch(() => undefined))?.body ?? {};
}

async function leased(node: LocalNode): Promise<Map<string, number>> {
  type Leases = { leases: { ip: string; state: string; sequence: number }[] };
  const { leases = [] } = await bodyOf<Leases>(node, "/v1/leases");
  return new Map(
    leases.flatMap(({ ip, state, sequence }) => (state === "leased" ? [[ip, sequence]] : [])),
  );
}

/** A lease that is the same before and after the look at another node was there during that look. */
export async function requireOneHolder({ nodes }: World): Promise<void> {
  for (const [index, node] of nodes.entries()) {
    const other = nodes[(index + 1) % nodes.length]!;
    const [before, theirs, after] = [await leased(node), await leased(other), await leased(node)];
    for (const [ip, sequence] of before)
      if (theirs.has(ip) && after.get(ip) === sequence)
        throw new Broken(`${ip} is leased on ${node.name} and on ${other.name}`);
  }
}

async function recordFault({ name, node, nics, macs, source, reserved }: Vm) {
  if (name === undefined) return undefined;
  type Vms = { vms: { name: string; macs: string[]; sources: string[]; addresses: string[] }[] };
  const record = (await bodyOf<Vms>(node, "/v1/vms")).vms?.find((one) => one.name === name);
  const found = [record?.macs, record?.sources, record?.addresses].flat();
  const parts = [
    ...macs,
    ...(source ? [source] : []),
    ...(reserved ? nics.map(({ ip }) => ip) : []),
  ];
  const lost = parts.filter((part) => !found.includes(part));
  if (lost.length > 0) return `the record of ${name} on ${node.name} lacks ${lost.join(", ")}`;
  if (source !== undefined && (await node.via(source)) !== nics[0]!.ip)
    return `${node.name} does not route ${source} to ${name}`;
  return undefined;
}

async function faultOf({ pods }: World, vm: Vm): Promise<string | undefined> {
  const { nics, node } = vm;
  for (const { ip, running } of nics) {
    if (!(await leased(node)).has(ip)) return `${ip} is not on ${node.name}, where its VM runs`;
    for (const target of [ROUTER, ...pods.values().map((pod) => pod.ip)])
      if (!(await running.reaches(target, LOOK_EVERY, PING_EVERY)))
        return `${ip} on ${node.name} does not reach ${target}`;
  }
  return recordFault(vm);
}

/** No other node that is up may be able to give the address to a pod or a VM. */
async function requireOnePool({ pods }: World, { nics, node }: Vm): Promise<void> {
  for (const other of pods.keys().filter((one) => one !== node)) {
    const pool = await readPoolFile(join(other.paths.state, "pool.json"));
    for (const { ip } of nics)
      if (pool !== undefined && isOfPool(poolOf(pool), asIp(ip)))
        throw new Broken(`${ip} is in the pools of ${node.name} and ${other.name}`);
  }
}

/** Waits until `fault` finds none. `meanwhile` gets the number of the look, and must take some time. */
export async function requireNo(
  fault: () => Promise<string | undefined>,
  meanwhile: (looks: number) => Promise<unknown>,
): Promise<void> {
  for (let looks = 1, found = await fault(); found !== undefined; found = await fault()) {
    if (++looks > MOST_LOOKS) throw new Broken(found);
    await meanwhile(looks);
  }
}

/** Every VM exchanges packets with the router and each pod. `mayMove`: a node was down, so the operator may have to run `move`. */
export async function makePeace(world: World, mayMove = false): Promise<void> {
  for (const vm of world.vms) {
    await requireNo(
      () => faultOf(world, vm),
      async (looks) => {
        for (const { ip, running } of vm.nics) {
          // No host has this address, so the VM sends for the whole time.
          await running.reaches("192.0.2.99", LOOK_EVERY, PING_EVERY);
          if (mayMove && looks % 20 === 0)
            await vm.node.tryCocoonNet("move", ip, "--to", vm.node.name);
        }
      },
    );
    await requireOnePool(world, vm);
  }
}
