// cocoon-net install: puts the program, the command, the plugin, the units and the folders in place.

import { existsSync, rmSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { Command, Option } from "commander";
import type { Context } from "#cli/context.ts";
import { type Action, performActions } from "#cli/install/actions.ts";
import { type Build, homeOf, unusedBuilds } from "#cli/install/builds.ts";
import { isInPlace, place, stepOf } from "#cli/install/items.ts";
import { restorableNetworks, restoreNetwork } from "#cli/install/networks.ts";
import {
  type InstallOptions,
  type InstallPlan,
  planInstall,
  planPlugins,
} from "#cli/install/plan.ts";
import { confFolders } from "#conflist/plugin-folders.ts";
import { BROKER_UNIT, UNIT_FOLDER } from "#cli/install/units.ts";
import { noteInstalled } from "#cli/installed-files.ts";
import { outputOption } from "#cli/output.ts";
import { addSettings } from "#cli/setting-options.ts";

export function installCommand(context: Context): Command {
  const command = new Command("install")
    .description("install or upgrade the command, the CNI plugin and the systemd units")
    .addOption(
      new Option("--from <folder>", "folder of the build to install").default(
        dirname(process.argv[1] ?? "."),
        "the folder of this command",
      ),
    )
    .addOption(new Option("--bin-dir <path>", "folder of the command").default("/usr/local/bin"))
    .option(
      "--lib-dir <path>",
      "folder for the copy of the build (default: lib/cocoon-net beside --bin-dir)",
    )
    .addOption(new Option("--unit-dir <path>", "folder of the systemd units").default(UNIT_FOLDER))
    .option("--serve", "also install the unit of the pools server")
    .addOption(
      new Option(
        "--plugin-only",
        "install only the CNI plugin, for a broker that runs in a container",
      ).conflicts(["serve", "binDir", "libDir", "unitDir"]),
    )
    .option("--dry-run", "print the plan, change nothing")
    .addOption(outputOption());
  addSettings(command, "install").addHelpText(
    "after",
    "\nExamples:\n  dist/cocoon-net install --dry-run\n  dist/cocoon-net install\n  dist/cocoon-net install --cni-bin-dir /usr/lib/cni\n  dist/cocoon-net install --serve\n\nThe build is copied, so you can delete its folder afterwards. A package in /usr/lib is used in place.\nNo service is started or restarted.",
  );
  return command.action(async () => {
    const options = command.opts<InstallOptions & { pluginOnly?: true }>();
    const config = await context.config(command);
    if (options.pluginOnly === true) {
      const plugins = await planPlugins(resolve(options.from), config);
      await performActions(
        context,
        command,
        plugins.map((item) => ({ step: stepOf(item), perform: () => place(item) })),
      );
      return;
    }
    const plan = await planInstall(options, config);
    const hasPool = existsSync(config.poolFile);
    const restorable = (await confFolders(config)).map((folder) =>
      restorableNetworks(folder, config.poolFile),
    );
    const actions = actionsOf(plan, (await Promise.all(restorable)).flat());
    if (!(await performActions(context, command, actions, plan.warnings))) return;
    await noteInstalled(homeOf(plan.build.folder), plan.items);
    const kept = actions.filter(({ step }) => step.action === "keep").length;
    context.terminal.err(`done: ${actions.length - kept} changed, ${kept} up to date\n`);
    context.terminal.err(nextSteps(plan.units, hasPool));
  });
}

function actionsOf(
  { build, command, items }: InstallPlan,
  networks: readonly string[],
): readonly Action[] {
  const copies = build.files.length > 0;
  return [
    ...(copies ? [copyAction(build)] : []),
    ...items.map((item): Action => ({
      step: stepOf(item),
      async perform() {
        // Listed first, so that an interrupted installation can be removed.
        await noteInstalled(homeOf(build.folder), [item]);
        place(item);
      },
    })),
    ...networks.map((target): Action => ({
      step: { action: "update", target, detail: "enable the network that uninstall disabled" },
      perform: () => restoreNetwork(target),
    })),
    ...(copies ? unusedBuilds(build.folder, command) : []).map((target): Action => ({
      step: { action: "remove", target, detail: "an old build that no process uses" },
      perform: () => rmSync(target, { recursive: true }),
    })),
  ];
}

function copyAction({ folder: target, files }: Build): Action {
  const missing = files.filter((file) => !isInPlace(file));
  if (missing.length === 0) return { step: { action: "keep", target, detail: "up to date" } };
  return {
    step: { action: "make", target, detail: `a copy of the program (${missing.length} files)` },
    perform: () => missing.forEach(place),
  };
}

/** The broker's unit cannot start without a pool. `enable` also reloads the units. */
function nextSteps(units: readonly string[], hasPool: boolean): string {
  const ready = units.filter((name) => hasPool || name !== BROKER_UNIT).join(" ");
  return [
    ready === "" ? "" : `next: systemctl enable ${ready} && systemctl restart ${ready}\n`,
    hasPool
      ? ""
      : "next: cocoon-net adopt --platform local --subnet <cidr> --manage-iptables (on GKE or Volcengine: cocoon-net init --subnet <cidr>), then systemctl enable --now cocoon-net\n",
  ].join("");
}
