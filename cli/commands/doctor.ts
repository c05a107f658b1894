// cocoon-net doctor: everything that would stop it, each with its remedy.

import { Command, Option } from "commander";
import { findingOfProblem } from "#cli/doctor/broker-checks.ts";
import { configProblem, forThisHost } from "#cli/problem-text.ts";
import type { Config } from "#config/load.ts";
import type { OtherNodes } from "#cli/doctor/traffic/other-nodes.ts";
import type { PathFinding } from "#cli/doctor/traffic/path-finding.ts";
import type { Context } from "#cli/context.ts";
import { EXIT_OK, EXIT_PROBLEMS } from "#cli/exit-codes.ts";
import { findingsInWords, summaryOf } from "#cli/doctor/findings-text.ts";
import { pathsInWords, verdictOf } from "#cli/doctor/paths-text.ts";
import { outputOption, showAnswer } from "#cli/output.ts";
import { addSettings } from "#cli/setting-options.ts";
import { wrap } from "#cli/wrap-text.ts";
import { BrokerError } from "#core/errors.ts";
import { subjectOf, withoutTwin } from "./why.ts";
import type { Finding } from "#core/problems/finding.ts";

const MAX_WATCH_SECONDS = 60;

export function doctorCommand(context: Context): Command {
  const command = new Command("doctor")
    .description("check the machine, the broker and the cloud, and give a remedy for each fault")
    .argument(
      "[subject]",
      "with --traffic, test this running VM or pod: its address, MAC, name or port",
    )
    .addOption(new Option("--no-cloud", "do not query the cloud"))
    .addOption(
      new Option(
        "--traffic",
        "send packets instead: the subject's, or those of a temporary pod and VMs",
      ),
    )
    .addOption(
      new Option(
        "--cluster",
        "with --traffic, also ping the other nodes' gateways; beside flannel, test the link without its overlay",
      ).implies({
        traffic: true,
      }),
    )
    .addOption(
      new Option("--to <host:port>", "with --traffic, also connect to this TCP server").implies({
        traffic: true,
      }),
    )
    .addOption(
      new Option("--watch <seconds>", "with a subject, summarise its own packets instead")
        .implies({ traffic: true })
        .conflicts(["to", "cluster"]),
    )
    .addOption(outputOption());
  addSettings(command, "doctor").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net doctor\n  cocoon-net doctor --no-cloud\n  cocoon-net doctor --traffic\n  cocoon-net doctor --traffic db-0 --to 192.0.2.10:443\n  cocoon-net doctor --traffic db-0 --watch 10\n  cocoon-net doctor --platform gke --subnet 172.20.100.0/24\n  cocoon-net doctor --output json | jq '.[] | select(.state != \"ok\")'\n\nOn a node without a pool, name --platform and --subnet to see what would stop init.\nExits with 7 if there is a problem, and with 0 if there are only warnings.",
  );
  return command.action(async (subject: string | undefined) => {
    const unknownKeys: Finding[] = [];
    const config = await context.config(command, (error) =>
      unknownKeys.push(findingOfProblem(configProblem(error))),
    );
    if (command.opts()["traffic"] === true || subject !== undefined) {
      for (const { detail } of unknownKeys) context.terminal.err(`warning: ${detail}\n`);
      return testTraffic(context, command, config, subject);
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
  const { listedNodes, otherNodes } = await import("#cli/doctor/traffic/other-nodes.ts");
  const { knownPeers } = await import("#broker/offline/known-peers.ts");
  const peers = config.store === undefined ? await knownPeers(config.stateDir) : undefined;
  if (peers !== undefined) return listedNodes(peers);
  const { readPoolFile } = await import("#state/pool-file.ts");
  const { nodeName } = (await readPoolFile(config.poolFile)) ?? config;
  const central = await context.store(config);
  await using _store = central.store;
  return await otherNodes(central, nodeName);
}

/** Undefined unless an overlay carries the pods' packets between this node and others. */
async function testOverlay(): Promise<readonly PathFinding[] | undefined> {
  const { checkOverlayLink, overlayPeers } = await import("#cli/doctor/traffic/overlay-link.ts");
  const peers = await overlayPeers();
  return peers.length === 0 ? undefined : checkOverlayLink(peers);
}

async function testTraffic(
  context: Context,
  command: Command,
  config: Config,
  text: string | undefined,
): Promise<void> {
  const { to, cluster, watch }: { to?: string; cluster?: true; watch?: string } = command.opts();
  const refuse = (message: string) =>
    new BrokerError("invalid-request", message, { hint: "cocoon-net doctor --help" });
  if (text === undefined && watch !== undefined) throw refuse("--watch needs a VM or pod to watch");
  if (text !== undefined && cluster === true)
    throw refuse("--cluster tests temporary guests, and takes no subject");
  const seconds = watch === undefined ? undefined : Number(watch);
  if (seconds !== undefined && !(seconds > 0 && seconds <= MAX_WATCH_SECONDS))
    throw refuse(`--watch ${watch}: give a number of seconds up to ${MAX_WATCH_SECONDS}`);
  const subject = text === undefined ? undefined : subjectOf(text);
  const overlay = cluster === true && config.store === undefined ? await testOverlay() : undefined;
  const others =
    cluster === true && overlay === undefined ? await readOthers(context, config) : undefined;
  // The test takes seconds. A signal waits for its end, so that the probes release their addresses.
  const signal = context.interrupted();
  const client = context.client(config);
  const findings = await context.terminal.progress(
    watch === undefined ? "sending packets" : "watching packets",
    async () => {
      if (overlay !== undefined) return overlay;
      if (subject === undefined) {
        const { checkTraffic } = await import("#cli/doctor/traffic/check-traffic.ts");
        return checkTraffic(config, client, to, others);
      }
      const { checkSubject } = await import("#cli/doctor/traffic/check-subject.ts");
      const known = await withoutTwin(client, subject);
      const { guestDnsServers } = await import("#broker/offline/guest-dns.ts");
      const dnsServers = await guestDnsServers(client);
      return checkSubject(config, client, {
        subject: known,
        to,
        watch: seconds,
        dnsServers,
        signal,
      });
    },
  );
  signal.throwIfAborted();
  const verdict = verdictOf(
    findings,
    text,
    [to, watch, cluster].every((one) => one === undefined),
  );
  await showAnswer(
    context,
    command,
    findings,
    (wide) =>
      `${pathsInWords(findings, wide, context.terminal)}\n${wrap(verdict, 0, context.terminal)}\n`,
  );
  context.exit(exitCodeOf(findings));
}

const exitCodeOf = (findings: readonly Finding[]): number =>
  findings.some(({ state }) => state === "problem") ? EXIT_PROBLEMS : EXIT_OK;
