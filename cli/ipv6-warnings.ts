// The warnings of the commands that add an IPv6 prefix.

import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import { isPrivate } from "#core/address/twin.ts";
import type { Config } from "#config/load.ts";
import { type PoolFile, readPoolFile } from "#state/pool-file.ts";
import type { Context } from "./context.ts";

export const warningsOfPrefix = async (
  pool: PoolFile,
  config: Config,
): Promise<readonly string[]> =>
  pool.ipv6Prefix === undefined
    ? []
    : (await import("#broker/offline/ipv6-warnings.ts")).ipv6Warnings(pool, config);

/** Only a node can read its own firewall, so this names the gaps of the machine that runs the command. */
export async function warnOfClusterPrefix(
  { terminal }: Context,
  config: Config,
  prefix: Prefix | undefined,
): Promise<void> {
  if (prefix === undefined) return;
  const ipv6Prefix = formatPrefix(prefix);
  const pool = await readPoolFile(config.poolFile).catch(() => undefined);
  for (const warning of pool ? await warningsOfPrefix({ ...pool, ipv6Prefix }, config) : [])
    terminal.err(`warning: on this node: ${warning}\n`);
  if (!isPrivate(prefix))
    terminal.err(
      `warning: outside hosts can connect to the VMs and pods in ${ipv6Prefix}, unless their node has ipv6-drop-inbound\n  next, on each node: cocoon-net adopt --ipv6-drop-inbound\n`,
    );
  terminal.err(
    "warning: a node's drop-cidr, metadata-address and firewall rules for IPv4 do not limit IPv6\n  next, to list each gap with its remedy, on each node: cocoon-net status\n",
  );
}
