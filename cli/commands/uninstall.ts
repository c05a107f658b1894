// cocoon-net uninstall: undoes `install`, keeps the state, and leaves the container runtime working.

import { spawnSync } from "node:child_process";
import { existsSync, rmSync } from "node:fs";
import { basename, dirname } from "node:path";
import { Command } from "commander";
import type { Context } from "#cli/context.ts";
import { type Action, performActions } from "#cli/install/actions.ts";
import { buildsIn, homeOf, npmHomeOf } from "#cli/install/builds.ts";
import { DISABLED, dependentNetworks, disableNetwork } from "#cli/install/networks.ts";
import { confFolders, containerConfFolder } from "#conflist/plugin-folders.ts";
import { SYSTEMD_RUNS } from "#cli/install/units.ts";
import { type InstalledFile, installedList, readInstalled } from "#cli/installed-files.ts";
import { outputOption } from "#cli/output.ts";
import { type Config, DEFAULT_CONFIG_FILE } from "#config/load.ts";
import { listNetworks } from "#conflist/default-network.ts";
import { BrokerError } from "#core/errors.ts";

const SYSTEMCTL_LIMIT_MS = 120_000;

export function uninstallCommand(context: Context): Command {
  const command = new Command("uninstall")
    .description("stop the services and remove what install added; keep the state")
    .option("--dry-run", "print the plan, change nothing")
    .option("--config <path>", `config file (default: ${DEFAULT_CONFIG_FILE})`)
    .addOption(outputOption())
    .addHelpText(
      "after",
      "\nExamples:\n  cocoon-net uninstall --dry-run\n  cocoon-net uninstall\n\nRemoving the .deb runs this command. To remove the pool, the bridge and the firewall rules too, run teardown first.",
    );
  return command.action(async () => {
    const config = await context.config(command);
    const folder = dirname(process.argv[1] ?? ".");
    const npmHome = npmHomeOf(folder);
    const home = npmHome ?? homeOf(folder);
    if (!existsSync(installedList(home)))
      throw new BrokerError("invalid-config", `nothing is installed from ${home}`, {
        hint: "run the installed command: cocoon-net uninstall",
      });
    const files = await readInstalled(home);
    const commands = files.filter(({ path }) => /(?<!\/completions)\/cocoon-net$/.test(path));
    // The Go version or another installation has replaced the command. The services and networks are its own now.
    const replaced =
      npmHome === undefined && commands.length > 0 && commands.every(({ unchanged }) => !unchanged);
    const actions = [
      ...(replaced
        ? files.map(({ path }) => keep(path, "another installation has replaced this one"))
        : await removeFromNode(files, config, context)),
      ...[installedList(home), ...buildsIn(home)].map(remove),
    ];
    if (!(await performActions(context, command, actions)) || replaced) return;
    systemctl(context, "daemon-reload");
    context.terminal.err(await remainder(config));
  });
}

async function removeFromNode(
  files: readonly InstalledFile[],
  config: Config,
  context: Context,
): Promise<readonly Action[]> {
  const units = new Set(
    files.map(({ path }) => basename(path)).filter((name) => name.endsWith(".service")),
  );
  const networks = await Promise.all((await confFolders(config)).map(dependentNetworks));
  return [
    // First, because a running broker writes its networks again.
    ...[...units].map((target): Action => ({
      step: { action: "update", target, detail: "stop and disable" },
      perform: () => systemctl(context, "disable", "--now", target),
    })),
    ...networks.flat().map((target): Action => ({
      step: { action: "update", target, detail: `needs cocoon-net; add ${DISABLED} to its name` },
      perform: () => disableNetwork(target),
    })),
    ...files.map(({ path, unchanged }) =>
      unchanged ? remove(path) : keep(path, "changed since install"),
    ),
  ];
}

const keep = (target: string, detail: string): Action => ({
  step: { action: "keep", target, detail },
});

const remove = (target: string): Action => ({
  step: { action: "remove", target, detail: "added by install" },
  perform: () => rmSync(target, { recursive: true, force: true }),
});

function systemctl({ terminal }: Context, ...words: readonly string[]): void {
  if (!existsSync(SYSTEMD_RUNS)) return;
  const { status, stderr, error } = spawnSync("systemctl", words, {
    encoding: "utf8",
    timeout: SYSTEMCTL_LIMIT_MS,
  });
  if (status !== 0)
    terminal.err(
      `warning: systemctl ${words.join(" ")} failed: ${error?.message ?? stderr.trim()}\n`,
    );
}

async function remainder(config: Config): Promise<string> {
  const { stateDir, configFile, poolFile, bridge } = config;
  const cniConfDir = await containerConfFolder(config);
  const lines = [
    `done: the state in ${stateDir} and the settings in ${dirname(configFile)} remain`,
  ];
  if (existsSync(poolFile))
    lines.push(
      `The bridge ${bridge}, its routes and its firewall rules remain until a reboot. Cloud addresses stay attached.`,
      "To remove these too, install again and run cocoon-net teardown.",
    );
  const [network] = await listNetworks(cniConfDir);
  lines.push(
    network === undefined
      ? `${cniConfDir} has no other network. Add one before you start containers that need an address.`
      : `New containers use ${network.fileName}.`,
  );
  return `${lines.join("\n")}\n`;
}
