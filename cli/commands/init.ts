// cocoon-net init: obtains this node's addresses from the cloud; a run that was cut off is finished by the next.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { Command, Option } from "commander";
import { type Config, cloudEnvironment } from "#config/load.ts";
import { type ClusterPlace, directInit } from "#provision/direct-init.ts";
import type { InitResult } from "#provision/init.ts";
import { lossesOf } from "#provision/losses.ts";
import type { CloudPlan } from "#provision/plan.ts";
import { MEMBER_FILE } from "#state/member-file.ts";
import { type PoolChange, poolChanges } from "#state/pool-changes.ts";
import { readPoolFile, writePoolFile } from "#state/pool-file.ts";
import { LOSING, YES, requireConsent } from "#cli/consent.ts";
import type { Context } from "#cli/context.ts";
import { EXIT_DEGRADED } from "#cli/exit-codes.ts";
import { leaveInCluster, planInCluster } from "#cli/new-pool.ts";
import { warningsOfPrefix } from "#cli/ipv6-warnings.ts";
import { type NodeNetworks, planNetworks, writeGuestNetwork } from "#cli/node-networks.ts";
import { isForPrograms, outputOption, showAnswer } from "#cli/output.ts";
import { reportTo } from "#cli/progress-text.ts";
import { overriddenFlags } from "#cli/overridden-flags.ts";
import { NEXT_AFTER_POOL, planInWords } from "#cli/plan-text.ts";
import { addSettings } from "#cli/setting-options.ts";
import { makeStateFolder } from "#cli/state-folder.ts";

export function initCommand(context: Context): Command {
  const command = new Command("init")
    .description("obtain this node's addresses from the cloud (gke, volcengine)")
    .addOption(new Option("--dry-run", "print the plan, change nothing"))
    .addOption(new Option("--yes", YES))
    .addOption(outputOption());
  addSettings(command, "init").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net init --platform gke --subnet 172.20.100.0/24 --pool-size 253\n  cocoon-net init --platform volcengine --subnet 172.20.100.0/24 --dry-run\n  cocoon-net init --platform gke --store etcd://10.0.0.5:2379\n  cocoon-net init --subnet 172.20.100.0/24 --output json\n\nAfter a failure, run init again to resume, or cocoon-net teardown to undo it.\nA repeated init keeps the settings that you leave out. It asks before it removes addresses or changes\nthe node name or gateway. Without a terminal it then needs --yes, or exits with 5.\nExit code 8: done and usable, with fewer addresses than asked for.\nWithout a cloud: cocoon-net adopt --platform local --subnet 10.77.100.0/24 --manage-iptables",
  );
  return command.action(async () => {
    const config = await context.config(command);
    context.terminal.err(await overriddenFlags(config));
    const options: { dryRun?: true; yes?: true } = command.opts();
    const dryRun = options.dryRun === true;
    const forPrograms = isForPrograms(command);
    const networks = await planNetworks(config, await readPoolFile(config.poolFile));
    const { makeDefault } = networks;
    let shown = {};
    const result = await directInit(
      { ...config, makeDefault, dryRun },
      {
        environment: cloudEnvironment(),
        read: () => readPoolFile(config.poolFile),
        save: (pool) => writePoolFile(config.poolFile, pool),
        lock: () => lock(config),
        inCluster: config.store === undefined ? undefined : placeOf(context, config, dryRun),
        now: context.now,
        signal: context.interrupted(),
      },
      {
        progress: (text, work) => context.terminal.progress(text, work),
        async planned(plan, { before, after }) {
          const warnings = [
            ...networks.warnings,
            ...(await warningsOfPrefix(after, config, "init")),
          ];
          const whole = planOf(plan, config, { ...networks, warnings }, poolChanges(before, after));
          shown = whole;
          if (!forPrograms) context.terminal.out(planInWords({ dryRun, ...whole }));
          if (dryRun) return;
          const because = lossesOf(before, after);
          await requireConsent(context, { yes: options.yes === true, because, question: LOSING });
        },
        report: reportTo(context.terminal),
      },
    );
    if (forPrograms) {
      const all = { dryRun, ...shown, ...result };
      await showAnswer(context, command, all, () => "");
    }
    if (result === undefined) return;
    context.terminal.err(await writeGuestNetwork(config));
    tell(context, result);
  });
}

function placeOf(context: Context, config: Config, dryRun: boolean): ClusterPlace {
  // One that was a member before may have served the subnet.
  const isNew = !existsSync(join(config.stateDir, MEMBER_FILE));
  return {
    take: (plan) => planInCluster(context, config, { dryRun, plan }),
    leave: async () => (isNew ? leaveInCluster(context, config) : undefined),
  };
}

async function lock(config: Config): Promise<Disposable> {
  await makeStateFolder(config.stateDir);
  const { lockProvisioning } = await import("#state/instance-lock.ts");
  return lockProvisioning(config);
}

const planOf = (
  plan: CloudPlan,
  config: Config,
  { conflists, defaultNetwork, warnings }: NodeNetworks,
  changes: readonly PoolChange[],
) => ({
  steps: [
    ...plan.steps,
    {
      action: "write" as const,
      target: config.poolFile,
      detail: "records each step and the final pool",
    },
  ],
  warnings: [
    ...(config.primaryNic === undefined
      ? []
      : ["--primary-nic is taken from the cloud's own interface, not from the flag"]),
    ...plan.warnings,
    ...warnings,
  ],
  changes,
  conflists,
  defaultNetwork,
});

function tell(context: Context, { pool, degraded }: InitResult): void {
  const count = pool.ips?.length ?? 0;
  context.terminal.err(`${count} addresses of ${pool.subnet} are this node's\n`);
  for (const reason of degraded)
    context.terminal.err(
      `${context.terminal.colour("yellow", "less than asked for")}: ${reason}\n`,
    );
  if (degraded.length > 0) context.exit(EXIT_DEGRADED);
  context.terminal.err(NEXT_AFTER_POOL);
}
