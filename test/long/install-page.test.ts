// docs/install.md command by command on bare Debian 12 and 13 systems, each way to install on one of its own.

import { copyFile, cp } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { makePackages } from "#packaging/package.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { machineNetwork } from "#test/kit/machine-network.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { type BareRoot, bareRoot, enterRoot } from "#test/packaging/bare-root.ts";
import { WAYS, followNext, followWay } from "#test/packaging/install-page.ts";
import { confined } from "#test/packaging/service-host.ts";
import { systemctlOf } from "#test/packaging/systemctl.ts";

const CHECKOUT = resolve(import.meta.dirname, "../..");
/** What confines the service, put where the test's own process has it. */
const CONFINING = [
  process.execPath,
  ...["package.json", "test/packaging", "node_modules/koffi", "node_modules/@koromix"].map((path) =>
    join(CHECKOUT, path),
  ),
];
const DOWNLOADS = "/srv";
const LIMIT_MS = 1_800_000;

const undo = new AsyncDisposableStack();
let packages: readonly string[];

beforeAll(async () => {
  const made = makePackages(undo.use(await temporaryFolder()).path);
  packages = [made.deb, made.folderArchive, made.archive];
}, LIMIT_MS);
afterAll(() => undo.disposeAsync());

describe.each([
  ["Debian 12", "bookworm"],
  ["Debian 13", "trixie"],
] as const)("a bare %s", (_name, release) => {
  test.each(WAYS)("%s", { timeout: LIMIT_MS }, async (way) => {
    await using folder = await temporaryFolder();
    await using net = await namespaces("node");
    // Packages come from the network that this machine has; the node has one of its own.
    const online = await bareRoot({ release, include: "make" }, folder.path, machineNetwork);
    const root = enterRoot(folder.path, net.node);
    for (const file of packages) await copyFile(file, join(root.path, DOWNLOADS, basename(file)));

    await followWay(way, async (command) => {
      if (command === "apt update") return shell(online, command);
      // Packages' scripts, ours among them, run only with the node's network.
      if (command.startsWith("apt ")) {
        const downloaded = await shell(online, `${command} --download-only`);
        if (downloaded.code !== 0) return downloaded;
      }
      return shell(root, command);
    });
    for (const path of CONFINING) await cp(path, join(root.path, path), { recursive: true });
    await using systemctl = await systemctlOf({
      path: (path) => join(root.path, path),
      confine: (confinement, argv, env, descriptors = []) =>
        root.spawn(confined(confinement, argv, env), { descriptors }),
    });
    await followNext((command) => shell(root, command), systemctl);
    expect(await root.run(["ls", "/etc/cni/net.d"])).toMatch(/29-cocoon-net.*30-cocoon-dhcp/s);
  });
});

/** Whoever is asked whether to go on says yes. */
const shell = (root: BareRoot, command: string) =>
  root.attempt(["sh", "-c", `cd ${DOWNLOADS} && ${command}`], { input: "y\n", limit: LIMIT_MS });
