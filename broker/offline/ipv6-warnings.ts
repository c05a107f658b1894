// What a command that gives the node an IPv6 prefix must say about it.

import { inWords } from "#core/errors.ts";
import { withSettings } from "#config/in-force.ts";
import type { Config } from "#config/load.ts";
import { chooseGuestChecks } from "#conflist/guest-checks.ts";
import { checkHost, gapNodeOf } from "#broker/ipv6/check-host.ts";
import type { PoolFile } from "#state/pool-file.ts";

/**
 * `pool` is the file as the command writes it. Before the first init it does not show its maker yet, so `setUp` names it.
 * Never rejects: a dry run may lack the right to read the firewall.
 */
export async function ipv6Warnings(
  pool: PoolFile,
  config: Config,
  setUp?: "init",
): Promise<readonly string[]> {
  try {
    const { allowMetadata, metadataAddress } = await chooseGuestChecks(config);
    // The broker will not have this command's flags.
    const { sources } = config;
    const dropCidr = sources.dropCidr === "flag" ? "default" : sources.dropCidr;
    const later = { ...config, allowMetadata, metadataAddress, sources: { ...sources, dropCidr } };
    const node = gapNodeOf(withSettings(pool, later), later);
    const { gaps = [], discovery = [] } =
      node === undefined ? {} : await checkHost({ ...node, setUp: setUp ?? node.setUp });
    return [discovery, gaps]
      .flat()
      .map(({ what, why, next }) => `${what}: ${why}\n  next: ${next}`);
  } catch (thrown) {
    return [`cannot check whether IPv6 passes this node's IPv4 limits: ${inWords(thrown)}`];
  }
}
