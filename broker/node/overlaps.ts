// Other networks of the host that contain the pool, such as a container runtime's default network.

import { formatPrefix, isSingle, overlaps, prefixOf } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { blocksOf } from "./bridge-blocks.ts";
import type { NodeNetwork } from "./desired.ts";
import type { NodeProblem } from "./forward-problems.ts";
import type { NodeLink, NodeSysctls } from "./machine.ts";

/** An operator may give the pool a part of an uplink's network, or of a link on which the host answers ARP for the pool. */
export function overlapProblems(
  network: NodeNetwork,
  links: readonly NodeLink[],
  sysctls: NodeSysctls,
): readonly NodeProblem[] {
  const own = [network.bridge, network.primaryNic, ...network.secondaryNics];
  return links.flatMap(({ name, addresses }) => {
    if (own.includes(name)) return [];
    const other = addresses
      // Every tap has a link-local address, which is slow to parse and is in no pool.
      .filter(({ ip }) => !ip.startsWith("fe80:"))
      .map(({ ip, length }) => prefixOf(ip, length))
      .find(
        (one) => !isSingle(one) && blocksOf(network).some(({ subnet }) => overlaps(subnet, one)),
      );
    if (other === undefined || sysctls.read(`net/ipv4/conf/${name}/proxy_arp`) === "1") return [];
    const error = new BrokerError(
      "invalid-config",
      `the pool overlaps ${formatPrefix(other)} on ${name}: hosts there cannot reach VMs and pods, and may get the same addresses`,
      { hint: `give ${name} or the pool another subnet` },
    );
    return [{ item: `network of ${name}`, error }];
  });
}
