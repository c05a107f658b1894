// The checks and warnings of the commands that add an IPv6 prefix.

import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import { isPrivate } from "#core/address/twin.ts";
import { toBrokerError } from "#core/errors.ts";
import type { Config } from "#config/load.ts";
import { type PoolFile, readPoolFile } from "#state/pool-file.ts";
import type { Context } from "./context.ts";

export const warningsOfPrefix = async (
  pool: PoolFile,
  config: Config,
  setUp?: "init",
): Promise<readonly string[]> =>
  pool.ipv6Prefix === undefined
    ? []
    : (await import("#broker/offline/ipv6-warnings.ts")).ipv6Warnings(pool, config, setUp);

/** Throws `invalid-config` if another host answers for the node's twins. Other nodes of a cluster may do so rightly, so there the broker asks. */
export async function checkNewPrefix(
  { terminal }: Context,
  config: Config,
  pool: PoolFile,
  before: PoolFile | undefined,
): Promise<void> {
  const isNew = pool.ipv6Prefix !== undefined && pool.ipv6Prefix !== before?.ipv6Prefix;
  if (!isNew || config.store !== undefined) return;
  const { refuseUsedPrefix } = await import("#broker/offline/ipv6-duplicates.ts");
  await refuseUsedPrefix(pool).catch((thrown: unknown) => {
    const { code, message } = toBrokerError(thrown);
    if (code === "invalid-config") throw thrown;
    terminal.err(`warning: cannot ask whether other hosts use ${pool.ipv6Prefix}: ${message}\n`);
  });
}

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
