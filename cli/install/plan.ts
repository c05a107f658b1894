// Plans an installation: what goes where, and what would keep the service from using it.

import { existsSync, globSync, lstatSync, realpathSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { type Config, DEFAULT_CONFIG_FILE } from "#config/load.ts";
import { settings } from "#config/schema.ts";
import { installFolders } from "#conflist/cocoon-plugins.ts";
import { containerConfFolder } from "#conflist/plugin-folders.ts";
import { type Build, copyOf, npmHomeOf, planBuild } from "./builds.ts";
import type { Copy, Item } from "./items.ts";
import { BROKER_UNIT, SERVER_UNIT, adaptUnit } from "./units.ts";

export interface InstallOptions {
  readonly from: string;
  readonly binDir: string;
  readonly libDir?: string;
  readonly unitDir: string;
  readonly serve?: true;
}

export interface InstallPlan {
  readonly build: Build;
  readonly command: string;
  readonly items: readonly Item[];
  readonly units: readonly string[];
  readonly warnings: readonly string[];
}

/** The man page and the completions. The .deb has them in /usr/share instead. */
const SHARED_FILES = "share/{man,bash-completion,zsh,fish}/*/*";
const LIBVIRT_HOOK = "libexec/cocoon-net-libvirt-hook";

export async function planInstall(options: InstallOptions, config: Config): Promise<InstallPlan> {
  const from = resolve(options.from);
  const prefix = resolve(options.binDir, "..");
  const link = resolve(options.binDir, "cocoon-net");
  const launcher = copyOf(join(from, "cocoon-net"), "cocoon-net");
  const build = planBuild(from, resolve(options.libDir ?? join(prefix, "lib/cocoon-net")));
  const target = join(build.folder, launcher.to);
  // npm refuses to upgrade a package whose link was replaced. The units then name the copy, which npm does not change.
  const isNpmLink =
    npmHomeOf(from) !== undefined && existsSync(link) && realpathSync(link) === launcher.from;
  const command = isNpmLink ? target : link;
  const unitPath = (name: string): string => resolve(options.unitDir, `${name}.service`);
  const serves = options.serve === true || existsSync(unitPath(SERVER_UNIT));
  const units = serves ? [BROKER_UNIT, SERVER_UNIT] : [BROKER_UNIT];
  const paths = {
    ...config,
    command,
    program: build.folder,
    runtimeConfDir: await containerConfFolder(config),
  };
  const items: Item[] = [
    { kind: "folder", to: config.stateDir, mode: 0o700 },
    { kind: "folder", to: dirname(config.configFile), mode: 0o755 },
    ...(isNpmLink ? [] : [{ kind: "link", from: target, to: link } as const]),
    ...(await planPlugins(from, config, build.folder)),
    ...units.map((name) =>
      edited(copyOf(packagedFile(from, `${name}.service`), unitPath(name)), (text) =>
        adaptUnit(name, text, paths),
      ),
    ),
    // An earlier release has the hook only among its documents.
    ...[packagedFile(from, "libvirt-hook")]
      .filter((hook) => existsSync(hook))
      .map((hook) => ({ ...copyOf(hook, join(prefix, LIBVIRT_HOOK)), mode: 0o755 })),
    ...globSync(SHARED_FILES, { cwd: from }).map((name) =>
      copyOf(join(from, name), join(prefix, name)),
    ),
  ];
  const hidden = [command, build.folder]
    .filter(isHiddenFromService)
    .map(
      (path) =>
        `The service cannot reach ${path}, because the folder is temporary or private. Choose another --bin-dir or --lib-dir.`,
    );
  return { build, command, items, units, warnings: [...hidden, ...unsavedSettings(config)] };
}

/** The plugin is a copy and not a link, because a runtime may see only its plugin folder. */
export async function planPlugins(
  from: string,
  config: Config,
  program = from,
): Promise<readonly Copy[]> {
  const folders = await installFolders(config.cniBinDir);
  const ours = folders.map((folder) => {
    const plugin = {
      ...copyOf(join(from, "cocoon-ipam"), join(folder, "cocoon-ipam")),
      mode: 0o755,
    };
    if (plugin.content.toString("utf8", 0, 2) !== "#!") return plugin;
    // A build without a C compiler makes a script, which must find the installed Node.
    return edited(plugin, (text) =>
      text.replace("'/usr/lib/cocoon-net/", () => `'${program.replaceAll("'", "'\\''")}/`),
    );
  });
  return [...folders.flatMap((folder) => missingStandardPlugins(from, folder)), ...ours];
}

/** The image brings bridge, portmap, bandwidth and loopback. A node's own versions are never replaced. */
const missingStandardPlugins = (from: string, folder: string): readonly Copy[] =>
  globSync("*", { cwd: join(from, "cni") })
    .filter((name) => lstatSync(join(folder, name), { throwIfNoEntry: false }) === undefined)
    .map((name) => ({ ...copyOf(join(from, "cni", name), join(folder, name)), mode: 0o755 }));

const edited = (copy: Copy, edit: (text: string) => string): Copy => ({
  ...copy,
  content: Buffer.from(edit(copy.content.toString())),
});

function packagedFile(from: string, file: string): string {
  const places = [from, join(from, "../packaging"), "/usr/lib/cocoon-net"];
  return join(places.find((place) => existsSync(join(place, file))) ?? from, file);
}

/** The units have their own /tmp, and no capability to enter another user's private folder. */
function isHiddenFromService(path: string): boolean {
  if (path === "/") return false;
  const found = statSync(path, { throwIfNoEntry: false });
  const isPrivate = found?.isDirectory() === true && found.uid !== 0 && (found.mode & 0o001) === 0;
  return isPrivate || ["/tmp", "/var/tmp"].includes(path) || isHiddenFromService(dirname(path));
}

function unsavedSettings(config: Config): readonly string[] {
  const saved = config.configFile === DEFAULT_CONFIG_FILE ? ["default", "file"] : ["default"];
  return (["stateDir", "cniBinDir"] as const)
    .filter((name) => !saved.includes(config.sources[name]))
    .map(
      (name) =>
        `The service reads ${DEFAULT_CONFIG_FILE}. Make sure that it sets "${settings[name].key}: ${config[name]}".`,
    );
}
