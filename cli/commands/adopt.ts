// cocoon-net adopt: takes a node over as it is and gives it a pool; only --verify asks the cloud.

import { Command, Option } from "commander";
import type { Ip } from "#core/address/address.ts";
import { toBrokerError } from "#core/errors.ts";
import { type Platform, capabilitiesOf, isCloud } from "#core/platforms.ts";
import { type AdoptionPlan, planAdoption, samePool } from "#provision/adoption.ts";
import { detectPlatform, withCloud } from "#provision/clouds.ts";
import { compareWithCloud } from "#provision/difference.ts";
import { readIpsFile } from "#provision/ips-file.ts";
import { readLocalFacts } from "#provision/local-facts.ts";
import { lossesOf } from "#provision/losses.ts";
import type { Step } from "#provision/plan.ts";
import { poolChanges } from "#state/pool-changes.ts";
import { type PoolFile, readPoolFile } from "#state/pool-file.ts";
import { type Config, cloudEnvironment } from "#config/load.ts";
import { LOSING, YES, requireConsent } from "#cli/consent.ts";
import type { Context } from "#cli/context.ts";
import { differencesInWords } from "#cli/cloud-text.ts";
import { EXIT_PROBLEMS } from "#cli/exit-codes.ts";
import { checkNewPrefix, warningsOfPrefix } from "#cli/ipv6-warnings.ts";
import { planNetworks, writeGuestNetwork } from "#cli/node-networks.ts";
import { rfc3339 } from "#cli/time-text.ts";
import { planInCluster, withoutMoved, writePool } from "#cli/new-pool.ts";
import { outputOption, showAnswer } from "#cli/output.ts";
import { overriddenFlags } from "#cli/overridden-flags.ts";
import { NEXT_AFTER_POOL, planInWords } from "#cli/plan-text.ts";
import { addSettings } from "#cli/setting-options.ts";

interface Options {
  readonly dryRun?: true;
  readonly ipsFile?: string;
  readonly verify?: true;
  readonly yes?: true;
}

export function adoptCommand(context: Context): Command {
  const command = new Command("adopt")
    .description("create the pool of a local or hand-made node; changes nothing in the cloud")
    .addOption(new Option("--dry-run", "print the plan, change nothing"))
    .addOption(
      new Option("--verify", "read the cloud too and report what differs; change nothing at all"),
    )
    .addOption(new Option("--ips-file <path>", "take the pool's addresses from a file, one a line"))
    .addOption(new Option("--yes", YES))
    .addOption(outputOption());
  addSettings(command, "adopt").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net adopt --platform local --subnet 10.77.100.0/24 --manage-iptables\n  cocoon-net adopt --platform local --subnet 10.77.0.0/16 --pool-size 500 --dry-run\n  cocoon-net adopt --platform local --store etcd://10.0.0.5:2379\n  cocoon-net adopt --platform local --subnet 10.77.100.0/24 --manage-iptables --make-default\n  cocoon-net adopt --platform gke --subnet 172.20.100.0/24\n  cocoon-net adopt --platform volcengine --subnet 172.20.100.0/24 --ips-file ips.txt --verify\n  cocoon-net adopt --dns 10.0.0.2\n\nA repeated adopt keeps the settings that you leave out. It asks before it removes an address in use or changes\nthe node name or gateway. Without a terminal it then needs --yes, or exits with 5.",
  );
  return command.action(async () => {
    const config = await context.config(command);
    context.terminal.err(await overriddenFlags(config));
    const { verify, yes, ...options }: Options = command.opts();
    const dryRun = options.dryRun === true || verify === true;
    const existing = await readPoolFile(config.poolFile);
    const platform = await context.terminal.progress(
      "asking the metadata servers",
      async () =>
        config.platform ??
        existing?.platform ??
        detectPlatform({ environment: cloudEnvironment() }, context.interrupted()),
    );
    const { makeDefault, ...networks } = await planNetworks(config, existing);
    const listed = options.ipsFile === undefined ? undefined : await readIpsFile(options.ipsFile);
    const routed = listed === undefined ? await routedAddresses(context, platform) : undefined;
    const facts = { ...readLocalFacts(), existing, listed, routed };
    const planWith = (subnet: string | undefined, ipv6Prefix = config.ipv6Prefix): AdoptionPlan =>
      planAdoption(
        { ...config, platform, makeDefault, subnet, ipv6Prefix },
        facts,
        rfc3339(context.now()),
      );
    // A node that has its pool asks for nothing: its broker tells the cluster what it serves.
    const asksCluster = config.store !== undefined && existing === undefined;
    const nic = isCloud(platform) ? undefined : (config.primaryNic ?? facts.defaultNic ?? "");
    const plan = asksCluster
      ? await planInCluster(context, config, {
          dryRun,
          nic,
          plan: planWith,
          leaveOut: withoutMoved,
        })
      : planWith(config.subnet);
    await checkNewPrefix(context, config, plan.pool, existing);
    const steps = [poolStep(config, plan, existing)];
    const changes = poolChanges(existing, plan.pool);
    const warnings = [
      ...plan.warnings,
      ...networks.warnings,
      ...(await warningsOfPrefix(plan.pool, config)),
    ];
    const differences = verify === true ? await verified(context, plan.pool) : [];
    await showAnswer(
      context,
      command,
      {
        dryRun,
        pool: plan.pool,
        size: plan.size,
        steps,
        changes,
        ...networks,
        warnings,
        ...(verify === true ? { differences } : {}),
      },
      () =>
        `${planInWords({ dryRun, steps, changes, ...networks, warnings })}${verify === true ? differencesInWords(differences) : ""}`,
    );
    if (differences.length > 0) context.exit(EXIT_PROBLEMS);
    if (dryRun) return;
    let because = lossesOf(existing, plan.pool);
    if (because.length > 0 && yes !== true) {
      const { leasedAddresses } = await import("#broker/offline/leased-addresses.ts");
      because = lossesOf(existing, plan.pool, await leasedAddresses(config, context.now()));
    }
    await requireConsent(context, { yes: yes === true, because, question: LOSING });
    if (steps.some(({ action }) => action === "write"))
      await writePool(context, config, { pool: plan.pool, existing });
    context.terminal.err(await writeGuestNetwork(config));
    context.terminal.err(
      `done: ${config.poolFile} ${steps.some(({ action }) => action === "write") ? "is written" : "is as it was"}\n`,
    );
    // A running broker may need a restart for a changed pool.
    if (existing !== undefined && changes.length > 0) context.terminal.err(NEXT_AFTER_POOL);
  });
}

async function routedAddresses(
  context: Context,
  platform: Platform,
): Promise<readonly Ip[] | undefined> {
  if (!isCloud(platform) || !capabilitiesOf(platform).secondaryNics) return undefined;
  return withCloud(platform, { environment: cloudEnvironment() }, async ({ access }) =>
    access.routedAddresses?.(context.interrupted()),
  ).catch((thrown: unknown) => {
    const { code, message } = toBrokerError(thrown);
    if (code !== "cloud-unavailable") throw thrown;
    context.terminal.err(`warning: ${message}\n`);
    return undefined;
  });
}

const verified = async (context: Context, pool: PoolFile) => {
  const { platform } = pool;
  if (platform === "local") return [];
  return context.terminal.progress("reading the cloud", () =>
    withCloud(platform, { environment: cloudEnvironment() }, (cloud) =>
      compareWithCloud(cloud, pool, context.interrupted()),
    ),
  );
};

function poolStep(config: Config, plan: AdoptionPlan, existing: PoolFile | undefined): Step {
  const target = config.poolFile;
  if (existing !== undefined && samePool(existing, plan.pool))
    return { action: "keep", target, detail: "already as wanted" };
  return { action: "write", target, detail: `${plan.size} addresses of ${plan.pool.subnet}` };
}
