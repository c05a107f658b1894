// cocoon-net conflist: prints or writes both conflists, and notes the operator's consent to a new default network.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { Command, Option } from "commander";
import { type Conflist, containerNetwork, guestNetwork } from "#conflist/conflist.ts";
import { buildContainerNetwork } from "#conflist/container-network.ts";
import { type DefaultChange, defaultChange, listNetworks } from "#conflist/default-network.ts";
import { chooseGuestChecks, storeGuestChecks } from "#conflist/guest-checks.ts";
import { planGuestNetwork } from "#conflist/guest-network.ts";
import { containerConfFolder, pluginFolders } from "#conflist/plugin-folders.ts";
import { conflistDiffers, writeConflist } from "#conflist/write.ts";
import { uplinkMtu } from "#broker/offline/uplink-mtu.ts";
import type { Config } from "#config/load.ts";
import { BrokerError, inWords } from "#core/errors.ts";
import { awaitDefaultNetwork } from "#cli/await-default-network.ts";
import type { Context } from "#cli/context.ts";
import { hasKubelet } from "#state/image.ts";
import { readPoolFile, writePoolFile } from "#state/pool-file.ts";
import { outputOption, showAnswer } from "#cli/output.ts";
import { defaultNetworkInWords } from "#cli/plan-text.ts";
import { addSettings } from "#cli/setting-options.ts";
import { rfc3339 } from "#cli/time-text.ts";

/** Ethernet's, where the broker's own choice is not at hand. */
const DEFAULT_MTU = 1500;

interface Options {
  readonly mtu: number;
  readonly write?: true;
  readonly dryRun?: true;
}

interface PlannedConflist extends Conflist {
  readonly folder: string;
  readonly path: string;
  readonly differs: boolean;
}

export function conflistCommand(context: Context): Command {
  const command = new Command("conflist")
    .description("print the CNI configurations for containers and VMs, or write them")
    .addOption(new Option("--write", "write the files now; a running broker writes them itself"))
    .addOption(new Option("--dry-run", "with --write or --make-default: change nothing"))
    .addOption(
      new Option("--mtu <bytes>", "MTU of the containers' interfaces, and of a new network for VMs")
        .default(DEFAULT_MTU)
        .argParser(mtuOf),
    )
    .addOption(outputOption());
  addSettings(command, "conflist").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net conflist\n  cocoon-net conflist --mtu 1460 --output json\n  cocoon-net conflist --write --dry-run\n  cocoon-net conflist --make-default",
  );
  return command.action(async () => {
    const config = await context.config(command);
    const { mtu, write, dryRun }: Options = command.opts();
    if (config.makeDefault && config.vmsOnly)
      throw new BrokerError(
        "invalid-config",
        "vms-only leaves the default network to the cluster",
        {
          hint: "turn vms-only off, or leave out --make-default",
        },
      );
    // --write also works on a node that has no pool.json to record the consent in.
    const pool = write ? await readPoolFile(config.poolFile) : undefined;
    if (config.makeDefault && !dryRun && (!write || pool !== undefined))
      await agree(context, config);
    const folder = await containerConfFolder(config);
    const isMtuGiven = command.getOptionValueSource("mtu") !== "default";
    // Printing works without a readable pool.json.
    const guestMtu = isMtuGiven ? mtu : await uplinkMtu(config.poolFile).catch(() => undefined);
    const planned = await context.terminal.progress("asking the plugins for their versions", () =>
      plan(context, config, folder, { containers: mtu, guests: guestMtu }),
    );
    const change = defaultChange(
      await listNetworks(folder),
      planned.filter((one) => one.folder === folder),
    );
    const data = planned.map(({ path, differs, text }) => ({
      path,
      differs,
      content: JSON.parse(text) as unknown,
    }));
    await showAnswer(context, command, data, () =>
      write
        ? planned.map(({ path, differs }) => `${differs ? "write" : "keep"} ${path}\n`).join("") +
          defaultNetworkInWords(change)
        : planned.map(({ path, text }) => `# ${path}\n${text}`).join(""),
    );
    if (!write || dryRun) return;
    if (config.vmsOnly && change.after?.fileName === guestNetwork.fileName)
      throw new BrokerError(
        "invalid-config",
        `nothing was written: ${guestNetwork.fileName} would be the first network, and pods would get no address`,
        { hint: "install the pods' network first, with a file name that sorts before 30-" },
      );
    if (change.displaces && !config.makeDefault && pool?.makeDefault !== true)
      throw needsConsent(change);
    if (pool !== undefined) await keepInheritedGuards(config);
    for (const conflist of planned)
      if (conflist.differs) await writeConflist(conflist.folder, conflist);
  });
}

/** Until the broker's first start, an earlier version's conflist is the only record of the guard settings. */
async function keepInheritedGuards(config: Config): Promise<void> {
  if (!existsSync(config.guardsPath) && existsSync(join(config.cniConfDir, guestNetwork.fileName)))
    await storeGuestChecks(config.guardsPath, await chooseGuestChecks(config));
}

const needsConsent = ({ before, after }: DefaultChange): BrokerError =>
  new BrokerError(
    "invalid-config",
    `nothing was written: the default network of containers would change from ${before?.network} to ${after?.network}`,
    { hint: "agree with --make-default, or name another folder with --cni-conf-dir" },
  );

/** Notes in pool.json that our network may replace another default; the broker looks there until it is so. */
async function agree(context: Context, config: Config): Promise<void> {
  const { terminal, now } = context;
  const { poolFile } = config;
  if ((await readPoolFile(poolFile)) === undefined)
    throw new BrokerError("no-pool", `this node has no address pool: ${poolFile} does not exist`, {
      hint: "create one with cocoon-net init or adopt; both accept --make-default",
    });
  const { lockProvisioning } = await import("#state/instance-lock.ts");
  using _held = lockProvisioning(config);
  const pool = await readPoolFile(poolFile);
  if (pool === undefined || pool.makeDefault === true) return;
  await writePoolFile(poolFile, { ...pool, makeDefault: true, updatedAt: rfc3339(now()) });
  const { network, fileName } = containerNetwork;
  const folder = await containerConfFolder(config);
  const isWritten = await terminal.progress("waiting for the broker", () =>
    awaitDefaultNetwork(context.client(config), folder, () => existsSync(join(folder, fileName))),
  );
  terminal.err(
    `noted: ${network} may be the runtime's default network; the broker ${isWritten ? "has written" : "writes"} ${fileName}\n`,
  );
}

async function plan(
  { terminal }: Context,
  config: Config,
  confFolder: string,
  mtu: { readonly containers: number; readonly guests: number | undefined },
): Promise<readonly PlannedConflist[]> {
  const { bridge, socket, spoolPath: spool, cniConfDir } = config;
  const guests = await planGuestNetwork(
    { ...config, ...(await chooseGuestChecks(config)) },
    mtu.guests,
  );
  if (config.vmsOnly) return [await inFolder(cniConfDir, guests)];
  const { conflist, problem } = await buildContainerNetwork({
    bridge,
    mtu: mtu.containers,
    socket,
    spool,
    confFolder,
    kubernetes: config.kubernetes || hasKubelet(),
    pluginFolders: await pluginFolders(config.cniBinDir),
  });
  if (problem !== undefined) terminal.err(`warning: ${inWords(problem)}\n`);
  return [await inFolder(confFolder, conflist), await inFolder(cniConfDir, guests)];
}

const inFolder = async (folder: string, conflist: Conflist): Promise<PlannedConflist> => ({
  ...conflist,
  folder,
  path: join(folder, conflist.fileName),
  differs: await conflistDiffers(folder, conflist),
});

/** 68 is IPv4's least (RFC 791), 65,535 the most that a length field holds. */
function mtuOf(text: string): number {
  const mtu = Number(text);
  if (/^[0-9]{2,5}$/.test(text) && mtu >= 68 && mtu <= 65_535) return mtu;
  throw new BrokerError("invalid-config", `--mtu ${text} is not a number from 68 to 65535`, {
    hint: "use the smallest MTU of the node's NICs",
  });
}
