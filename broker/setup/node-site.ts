// Gathers the networks against which floating addresses and source prefixes are checked.

import type { NamedNetwork, NodeSite } from "#core/address/node-site.ts";
import { type Prefix, containsIp, prefixOf, singlePrefix } from "#core/address/prefix.ts";
import type { HostRouting } from "#core/cluster/peer-routes.ts";
import { capabilitiesOf } from "#core/platforms.ts";
import type { NodeLink } from "#broker/node/machine.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import { blocksOf } from "./node-pool.ts";
import { vpcCidrsOf } from "./recorded-uplinks.ts";

export function nodeSiteOf(
  file: PoolFile,
  links: readonly NodeLink[],
  clusterRanges: readonly Prefix[],
  routes: HostRouting["foreign"],
): NodeSite {
  const blocks = blocksOf(file);
  const addresses = links.flatMap(({ name, addresses: all }) =>
    all.map((one) => ({ ...one, name })),
  );
  return {
    subnets: [blocks[0].subnet],
    // A movable node has one alias range for each address of its pool.
    areSubnetsRouted:
      !capabilitiesOf(file.platform).secondaryNics && provisioningOf(file)?.movable !== true,
    taken: [
      ...named("the gateway", [singlePrefix(file.gateway)]),
      ...named("on another node", file.away.map(singlePrefix)),
      ...addresses.map(({ ip, name }) => ({
        prefix: singlePrefix(ip),
        what: `the address of ${name}`,
      })),
    ],
    networks: [
      ...named(
        "the pool's subnet",
        blocks.map(({ subnet }) => subnet),
      ),
      ...addresses.map(({ ip, length, name }) => ({
        prefix: prefixOf(ip, length),
        what: `${name}'s network`,
      })),
      // A route through a VM is the return route of that VM's prefix.
      ...named(
        "the host's route to",
        routes.flatMap(({ block, via }) =>
          via === undefined || blocks.some(({ subnet }) => containsIp(subnet, via)) ? [] : block,
        ),
      ),
      ...named("the cluster's range", clusterRanges),
      ...named("the VPC's range", vpcCidrsOf(file)),
    ],
  };
}

const named = (what: string, prefixes: readonly Prefix[]): readonly NamedNetwork[] =>
  prefixes.map((prefix) => ({ prefix, what }));
