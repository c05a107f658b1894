// What must hold in a simulated cluster: at every moment, and once the faults have stopped.

import { Keys } from "#cluster/keys.ts";
import { readAddress, readBlock, valueIn } from "#cluster/records.ts";
import type { Ip } from "#core/address/address.ts";
import { ADDRESSES, type World } from "./world.ts";

const keys = new Keys();

/** A machine that is off counts too: it serves what its disk says when it boots. */
export function duplicateIn(world: World): string | undefined {
  const nodes = world.nodes().map((node) => ({ node, leases: node.leases().map(({ ip }) => ip) }));
  for (const ip of ADDRESSES) {
    // A block's first, second and last address are given to nobody.
    if (world.undetectable.has(ip) || [0, 1, 7].includes(ADDRESSES.indexOf(ip) % 8)) continue;
    const [one, other] = nodes.filter(({ node }) => node.has(ip));
    if (other !== undefined)
      return `${ip} is in the pools of ${one!.node.name} and ${other.node.name}`;
    const [first, second] = nodes.filter(({ leases }) => leases.includes(ip));
    if (second !== undefined)
      return `${ip} is leased on ${first!.node.name} and on ${second.node.name}`;
  }
  return undefined;
}

export const ownerInStore = (world: World, ip: Ip): string | undefined =>
  holderInStore(world, ip)?.node;

/** The same with the epoch, which tells two machines of one name apart. */
export function holderInStore({ store }: World, ip: Ip) {
  const entries = keys.around(ip).map((key) => store.get(key));
  return valueIn(entries.findLast(Boolean), readBlock);
}

/** Empty once the cluster has recovered. */
export function unsettledIn(world: World): readonly string[] {
  return [...nodeFaults(world), ...vmFaults(world), ...copyFaults(world)];
}

function* nodeFaults(world: World) {
  for (const { name, broker } of world.nodes()) {
    const standing = broker?.member.standing() ?? { reason: "no broker runs" };
    if ("reason" in standing) yield `${name} is no member: ${standing.reason}`;
    const why = broker?.admission.onAll().why;
    if (why !== undefined) yield `${name} does not allocate: ${why}`;
  }
}

function* vmFaults({ vms }: World) {
  for (const { name, mac, ip, host } of vms) {
    const broker = host?.broker;
    if (broker === undefined || ip === undefined || broker.bridge.leases.holds(mac, ip)) continue;
    if (!broker.health.warnings().some((text) => text.includes(ip)))
      yield `${name} runs on ${host?.name} with ${ip}, and is neither served nor reported`;
  }
}

function* copyFaults(world: World) {
  for (const node of world.nodes())
    for (const { ip, mac } of node.leases()) {
      // A restore lost the move that the node had begun to release. The operator brings the address home, with this lease.
      const isReported = node.broker?.health.warnings().some((text) => text.includes(ip));
      if (!node.has(ip) && isReported === true) continue;
      const copy = valueIn(world.store.get(keys.pool(ip)), readAddress);
      if (copy?.node !== node.name || copy.mac !== mac || copy.state !== "leased")
        yield `the store lacks the lease of ${ip} on ${node.name}`;
      if (ownerInStore(world, ip) !== node.name)
        yield `the store does not know that ${ip} lives on ${node.name}`;
    }
}
