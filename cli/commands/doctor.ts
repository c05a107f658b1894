// cocoon-net doctor: everything that would stop it, each with its remedy.

import { Command, Option } from "commander";
import { findingOfProblem } from "#cli/doctor/broker-checks.ts";
import { configProblem, forThisHost } from "#cli/problem-text.ts";
import type { Config } from "#config/load.ts";
import type { OtherNodes } from "#cli/doctor/traffic/other-nodes.ts";
import type { Context } from "#cli/context.ts";
import { EXIT_OK, EXIT_PROBLEMS } from "#cli/exit-codes.ts";
import { findingsInWords, summaryOf } from "#cli/doctor/findings-text.ts";
import { pathsInWords } from "#cli/doctor/paths-text.ts";
import { outputOption, showAnswer } from "#cli/output.ts";
import { addSettings } from "#cli/setting-options.ts";
import type { Finding } from "#core/problems/finding.ts";

export function doctorCommand(context: Context): Command {
  const command = new Command("doctor")
    .description("check the machine, the broker and the cloud, and give a remedy for each fault")
    .addOption(new Option("--no-cloud", "do not query the cloud"))
    .addOption(new Option("--traffic", "send packets between a temporary pod and VMs instead"))
    .addOption(
      new Option("--cluster", "with --traffic, also ping the other nodes' gateways").implies({
        traffic: true,
      }),
    )
    .addOption(
      new Option("--to <host:port>", "with --traffic, also connect to this TCP server").implies({
        traffic: true,
      }),
    )
    .addOption(outputOption());
  addSettings(command, "doctor").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net doctor\n  cocoon-net doctor --no-cloud\n  cocoon-net doctor --traffic\n  cocoon-net doctor --platform gke --subnet 172.20.100.0/24\n  cocoon-net doctor --output json | jq '.[] | select(.state != \"ok\")'\n\nOn a node without a pool, name --platform and --subnet to see what would stop init.\nExits with 7 if there is a problem, and with 0 if there are only warnings.",
  );
  return command.action(async () => {
    const unknownKeys: Finding[] = [];
    const config = await context.config(command, (error) =>
      unknownKeys.push(findingOfProblem(configProblem(error))),
    );
    const { traffic, to }: { traffic?: true; to?: string } = command.opts();
    if (traffic === true) {
      for (const { detail } of unknownKeys) context.terminal.err(`warning: ${detail}\n`);
      return testTraffic(context, command, config, to);
    }
    const { checkNode } = await import("#cli/doctor/check-node.ts");
    const { cloud }: { cloud: boolean } = command.opts();
    const findings = [...unknownKeys, ...(await checkNode(context, config, cloud))];
    const { terminal } = context;
    const summary = terminal.screen === undefined ? "" : summaryOf(findings, terminal);
    const text = () => findingsInWords(findings, terminal) + summary;
    await showAnswer(context, command, findings.map(forThisHost), text);
    context.exit(exitCodeOf(findings));
  });
}

async function readOthers(context: Context, config: Config): Promise<OtherNodes> {
  const { otherNodes } = await import("#cli/doctor/traffic/other-nodes.ts");
  const { readPoolFile } = await import("#state/pool-file.ts");
  const { nodeName } = (await readPoolFile(config.poolFile)) ?? config;
  const central = await context.store(config);
  await using _store = central.store;
  return await otherNodes(central, nodeName);
}

async function testTraffic(
  context: Context,
  command: Command,
  config: Config,
  to: string | undefined,
): Promise<void> {
  const { checkTraffic } = await import("#cli/doctor/traffic/check-traffic.ts");
  const others = command.opts()["cluster"] === true ? await readOthers(context, config) : undefined;
  // The test takes seconds. A signal waits for its end, so that the probes release their addresses.
  const interrupted = context.interrupted();
  const findings = await context.terminal.progress("sending packets", () =>
    checkTraffic(config, context.client(config), to, others),
  );
  interrupted.throwIfAborted();
  await showAnswer(context, command, findings, () => pathsInWords(findings));
  context.exit(exitCodeOf(findings));
}

const exitCodeOf = (findings: readonly Finding[]): number =>
  findings.some(({ state }) => state === "problem") ? EXIT_PROBLEMS : EXIT_OK;
