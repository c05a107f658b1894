// cocoon-net daemon --register: a node without a pool gets one as by `adopt`, with the subnet that its cluster gives.

import { BrokerError, inWords, toBrokerError } from "#core/errors.ts";
import { isCloud } from "#core/platforms.ts";
import { type Millis, SECOND } from "#core/time.ts";
import type { Config } from "#config/load.ts";
import { planAdoption } from "#provision/adoption.ts";
import { readLocalFacts } from "#provision/local-facts.ts";
import { readPoolFile } from "#state/pool-file.ts";
import type { Context } from "#cli/context.ts";
import { EXIT_USAGE, exitCodeOf } from "#cli/exit-codes.ts";
import { planInCluster, withoutMoved, writePool } from "#cli/new-pool.ts";
import { planNetworks } from "#cli/node-networks.ts";
import { rfc3339 } from "#cli/time-text.ts";
import { pause } from "#io/wait.ts";

/** Between two tries: a fleet that starts with its store does not storm it. */
const RETRY: readonly [Millis, Millis] = [5 * SECOND, 15 * SECOND];

type Pause = (time: Millis, signal: AbortSignal) => Promise<void>;

/**
 * Tries until the node has a pool or the process is interrupted: a store that is away comes back, and a full range grows. Only
 * settings that make no sense are thrown.
 */
export async function registerNode(
  context: Context,
  config: Config,
  wait: Pause = pause,
): Promise<void> {
  const signal = context.interrupted();
  let told = "";
  while (!signal.aborted) {
    if ((await readPoolFile(config.poolFile)) !== undefined) return;
    try {
      return await takePool(context, config);
    } catch (thrown) {
      const error = toBrokerError(thrown);
      if (exitCodeOf[error.code] === EXIT_USAGE) throw error;
      if (error.message !== told)
        context.terminal.err(`this node has no pool yet, and tries again: ${inWords(error)}\n`);
      told = error.message;
    }
    const [least, most] = RETRY;
    await wait(least + Math.random() * (most - least), signal);
  }
}

async function takePool(context: Context, config: Config): Promise<void> {
  const { platform = "local" } = config;
  if (isCloud(platform))
    throw new BrokerError("invalid-config", `--register does not work on platform ${platform}`, {
      hint: "run cocoon-net init: it obtains the node's addresses from the cloud",
    });
  const { makeDefault, warnings } = await planNetworks(config, undefined);
  const facts = { ...readLocalFacts(), existing: undefined };
  const { pool, ...plan } = await planInCluster(context, config, {
    dryRun: false,
    leaveOut: withoutMoved,
    nic: config.primaryNic ?? facts.defaultNic ?? "",
    plan: (subnet, ipv6Prefix) =>
      planAdoption(
        { ...config, platform, makeDefault, subnet, ipv6Prefix },
        facts,
        rfc3339(context.now()),
      ),
  });
  await writePool(context, config, { pool, existing: undefined });
  for (const text of [...plan.warnings, ...warnings]) context.terminal.err(`warning: ${text}\n`);
  context.terminal.err(`registered: this node's subnet is ${pool.subnet}\n`);
}
