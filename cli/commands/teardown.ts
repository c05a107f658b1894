// cocoon-net teardown: takes away what is ours on this node, and nothing else.

import { existsSync } from "node:fs";
import { access, rm } from "node:fs/promises";
import { join } from "node:path";
import { Command, Option } from "commander";
import { containerNetwork, guestNetwork } from "#conflist/conflist.ts";
import { containerConfFolder } from "#conflist/plugin-folders.ts";
import { readyFileOf } from "#conflist/ready-file.ts";
import { removeConflist } from "#conflist/write.ts";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import { type Step, planFileRemoval } from "#provision/plan.ts";
import { HOLDERS_FILE } from "#state/holders-file.ts";
import {
  MEMBER_FILE,
  PEERS_FILE,
  RECENT_VMS_FILE,
  SEEN_MOVES_FILE,
  readMember,
} from "#state/member-file.ts";
import { cloneProof, readMachine, readMachineUuid } from "#state/machine-file.ts";
import { NODE_RECORD_FILE } from "#state/node-record.ts";
import { type PoolFile, readPoolFile, writePoolFile } from "#state/pool-file.ts";
import { findTeardown } from "#provision/teardown.ts";
import { type Config, cloudEnvironment } from "#config/load.ts";
import type { Holders } from "#broker/offline/holders.ts";
import { requireConsent, shown } from "#cli/consent.ts";
import type { Context } from "#cli/context.ts";
import { freeInCluster, subnetInCluster } from "#cli/new-pool.ts";
import { outputOption, showAnswer } from "#cli/output.ts";
import { reportTo } from "#cli/progress-text.ts";
import { DRY_RUN, planInWords } from "#cli/plan-text.ts";
import { addSettings } from "#cli/setting-options.ts";

const STAYS =
  "the runtime needs it to delete the remaining containers; run cocoon-net teardown again when all are gone";
/** How each real run ends. */
const REMOVED = "done: teardown is complete\n";

export function teardownCommand(context: Context): Command {
  const command = new Command("teardown")
    .description(
      "release the node's cloud resources, and remove its bridge, routes, rules and files",
    )
    .addOption(new Option("--dry-run", "print what would be removed, change nothing"))
    .addOption(new Option("--yes", "do not ask, even if addresses are in use"))
    .addOption(new Option("--force", "like --yes; also stop a running broker or Go daemon"))
    .addOption(
      new Option(
        "--keep-leases",
        "remove only the firewall rules and the container network, to switch to the Go version",
      ),
    )
    .addOption(outputOption());
  addSettings(command, "teardown").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net teardown --dry-run\n  systemctl stop cocoon-net && cocoon-net teardown\n  cocoon-net teardown --platform volcengine --include-untagged --dry-run\n  cocoon-net teardown --state-dir /var/lib/other --bridge br7\n  cocoon-net teardown --keep-leases\n\nRemoves only cloud resources that pool.json records or that carry cocoon-net's tags. An adopted node keeps them all.\nIf addresses are in use, teardown lists their holders and asks. Without a terminal it then needs --yes, or exits with 5.\nIf pool.json is lost, pass the --platform and --node-name that init was given.",
  );
  return command.action(async () => {
    const config = await context.config(command);
    const { dryRun, yes, force, keepLeases }: Options = command.opts();
    const { goCronFile } = await import("#broker/offline/go-leftovers.ts");
    const { lockBroker } = await import("#broker/offline/lock-broker.ts");
    const { lockProvisioning } = await import("#state/instance-lock.ts");
    const { planNodeRemoval, removeNode } = await import("#broker/offline/node-removal.ts");
    const { stopBroker } = await import("#broker/offline/stop-broker.ts");
    const { stopGoDaemon } = await import("#broker/offline/stop-go-daemon.ts");
    const changes = dryRun !== true && (await isThere(config.stateDir));
    const stopping = (pid: number): void =>
      context.terminal.err(`stopping the broker (process ${pid})\n`);
    // First, so that a teardown that is refused stops no broker.
    using _held = changes ? lockProvisioning(config) : undefined;
    using forced = changes && force === true ? await stopBroker(config, stopping) : undefined;
    using _goStopped =
      forced !== undefined && keepLeases !== true
        ? await stopGoDaemon(config.stateDir, (line) => context.terminal.err(`${line}\n`))
        : undefined;
    const isRunning = await brokerRuns(context, config);
    if (isRunning && dryRun !== true)
      throw new BrokerError("already-running", `the broker is running on ${config.socket}`, {
        hint: STOP_IT,
      });
    // On the way back to the Go version, its daemon starts first: the node is never without rules.
    using _stopped =
      changes && forced === undefined ? lockBroker(config, keepLeases === true) : undefined;
    const pool = await readPoolFile(config.poolFile);
    if (keepLeases === true) return await handOver(context, command, config, pool);
    const memberFile = join(config.stateDir, MEMBER_FILE);
    const member = await readMember(memberFile);
    const machine = await readMachine(memberFile, member?.instance ?? "");
    const isClone = cloneProof(machine, await readMachineUuid()) !== undefined;
    const request = {
      platform: config.platform,
      nodeName: config.nodeName,
      includeUntagged: config.includeUntagged,
      isOver: member?.over !== undefined,
      record: { pool, save: (next: PoolFile) => writePoolFile(config.poolFile, next) },
      now: context.now,
      signal: context.interrupted(),
    };
    const cloud = await context.terminal.progress("reading the cloud", () =>
      findTeardown(request, { environment: cloudEnvironment() }),
    );
    const nodeSteps = pool === undefined ? [] : (await planNodeRemoval(config, pool)).map(nodeStep);
    const { lines: holders, awaitsRelease } = isRunning
      ? await holdersByBroker(context, config)
      : await holdersOf(config, pool);
    const paths = statePaths(config, awaitsRelease);
    const cronFile = goCronFile();
    const steps = [
      ...nodeSteps,
      ...(cloud?.plan.steps ?? []),
      ...(cronFile === undefined
        ? []
        : [planFileRemoval(cronFile, true, "left by the Go version")]),
      ...(await fileSteps(config, paths)),
    ];
    const warnings = [
      ...(isRunning ? [`the broker is running: ${STOP_IT}`] : []),
      ...(cloud?.plan.warnings ?? []),
      ...shown(holders),
      ...(awaitsRelease ? [`${config.brokerLockPath} stays: ${STAYS}`] : []),
      ...(config.store === undefined || pool === undefined
        ? []
        : [subnetInCluster(pool, member, isClone)]),
    ];
    const isEmpty =
      warnings.length === 0 &&
      steps.every(
        ({ action, target }) =>
          action === "keep" ||
          [config.provisioningLockPath, config.brokerLockPath].includes(target),
      ) &&
      pool === undefined;
    await showAnswer(context, command, { dryRun: dryRun === true, steps, warnings }, () =>
      isEmpty
        ? `${dryRun === true ? DRY_RUN : ""}Nothing to remove: this node is not set up.\n`
        : planInWords({ dryRun: dryRun === true, steps, warnings }),
    );
    if (dryRun === true) return;
    await requireConsent(context, {
      yes: yes === true || force === true,
      because: shown(holders),
      question: "These pods and VMs will lose their network. Continue?",
    });
    if (pool !== undefined)
      await context.terminal.progress("removing the node's set-up", () => removeNode(config, pool));
    await cloud?.run(reportTo(context.terminal));
    // A clone, or a machine whose epoch has ended, can free nothing in the store.
    const isMember = config.store !== undefined && member?.ended === undefined && !isClone;
    if (isMember && pool !== undefined && pool.blocks.length > 0)
      await freeInCluster(context, config, pool);
    await removeConflists(context, config, ours);
    if (cronFile !== undefined) await rm(cronFile, { force: true });
    for (const path of paths) await rm(path, { recursive: true, force: true });
    if (!isEmpty) context.terminal.err(REMOVED);
  });
}

interface Options {
  readonly dryRun?: true;
  readonly yes?: true;
  readonly force?: true;
  readonly keepLeases?: true;
}

const nodeStep = (detail: string): Step =>
  detail.startsWith("keep ")
    ? { action: "keep", target: "node", detail: detail.slice("keep ".length) }
    : { action: "remove", target: "node", detail };

/** Whoever has an address keeps it: another daemon serves them from now on. */
async function handOver(
  context: Context,
  command: Command,
  config: Config,
  pool: PoolFile | undefined,
): Promise<void> {
  const { dryRun }: Options = command.opts();
  const { planNodeRemoval, removeNode } = await import("#broker/offline/node-removal.ts");
  const onNode = pool === undefined ? [] : await planNodeRemoval(config, pool, "rules");
  const steps = [...onNode.map(nodeStep), await conflistStep(config, containerNetwork)];
  await showAnswer(context, command, { dryRun: dryRun === true, steps, warnings: [] }, () =>
    planInWords({ dryRun: dryRun === true, steps }),
  );
  if (dryRun === true) return;
  if (pool !== undefined) await removeNode(config, pool, "rules");
  await removeConflists(context, config, [containerNetwork]);
  context.terminal.err(REMOVED);
}

/** A running broker would put back at once what is taken away. */
const STOP_IT = "stop it first: systemctl stop cocoon-net (or end its process)";

async function brokerRuns(context: Context, config: Config): Promise<boolean> {
  try {
    await context.client(config).ready();
    return true;
  } catch (thrown) {
    if (toBrokerError(thrown).code === "not-ready") return false;
    throw thrown;
  }
}

/** As the running broker knows them: its ledger is its own to read. */
async function holdersByBroker(context: Context, config: Config): Promise<Holders> {
  const leases = await context.client(config).leases();
  const held = leases.filter(({ state }) => state === "leased");
  return {
    lines: held.map(({ ip, owner }) => `${ip} is in use by ${owner}`),
    awaitsRelease: held.some(({ attachment }) => attachment !== undefined),
  };
}

const ours = [containerNetwork, guestNetwork];
/**
 * pool.json goes after all that it tells of, so that a teardown that was cut off can be run again; the locks that are
 * held go after it, so that no other run begins on what is left. The broker's lock stays for the DELs of containers that are
 * still there: beside it the plugin keeps them, without it each would fail for ever.
 */
const statePaths = (config: Config, awaitsRelease: boolean): readonly string[] => [
  config.ledgerPath,
  config.historyPath,
  config.spoolPath,
  config.leaseFile,
  config.nodeMemoryPath,
  config.guardsPath,
  config.guestMtuPath,
  config.additionalMacsPath,
  config.hostsPath,
  ...[PEERS_FILE, HOLDERS_FILE, RECENT_VMS_FILE, SEEN_MOVES_FILE]
    .map((name) => join(config.stateDir, name))
    .filter((path) => existsSync(path)),
  config.socket,
  readyFileOf(config.socket),
  join(config.stateDir, NODE_RECORD_FILE),
  config.poolFile,
  config.provisioningLockPath,
  ...(awaitsRelease ? [] : [config.brokerLockPath]),
];

async function fileSteps(config: Config, paths: readonly string[]): Promise<readonly Step[]> {
  return Promise.all([
    ...ours.map((network) => conflistStep(config, network)),
    ...paths.map(async (path) => planFileRemoval(path, await isThere(path), "state")),
  ]);
}

type Network = typeof containerNetwork;

const folderOf = async (config: Config, network: string): Promise<string> =>
  network === containerNetwork.network ? containerConfFolder(config) : config.cniConfDir;

async function conflistStep(config: Config, { fileName, network }: Network): Promise<Step> {
  const path = join(await folderOf(config, network), fileName);
  const detail = `network ${network}, unless another program wrote the file`;
  return planFileRemoval(path, await isThere(path), detail);
}

async function removeConflists(
  { terminal }: Context,
  config: Config,
  conflists: readonly Network[],
): Promise<void> {
  for (const conflist of conflists)
    for (const folder of new Set([await folderOf(config, conflist.network), config.cniConfDir])) {
      const outcome = await removeConflist(folder, conflist);
      if (outcome === "foreign")
        terminal.err(
          `kept ${join(folder, conflist.fileName)}: it describes another network than ${conflist.network}\n`,
        );
    }
}

/** Kept out of sight by permissions counts as there: the removal will say why it fails. */
async function isThere(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    (thrown: unknown) => !(thrown instanceof Error && "code" in thrown && thrown.code === "ENOENT"),
  );
}

/** Loads the ledger's reader only where there is a ledger. */
async function holdersOf(config: Config, pool: PoolFile | undefined): Promise<Holders> {
  if (!(await isThere(config.ledgerPath))) return { lines: [], awaitsRelease: false };
  const offline = await import("#broker/offline/holders.ts");
  return await offline.holdersOf(config, pool);
}
