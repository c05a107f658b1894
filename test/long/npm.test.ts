// npm installs a working command from a git URL and from an `npm pack` archive, with and without -g. That command sets up a node.

import { cp, open, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { quickjsSources } from "#packaging/quickjs-source.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { attempt, run } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { commandsOf, follow, followNext } from "#test/packaging/install-page.ts";
import { emptyHost } from "#test/packaging/service-host.ts";
import { systemctlOf } from "#test/packaging/systemctl.ts";

const CHECKOUT = resolve(import.meta.dirname, "../..");
const LIMIT = { limit: 1_800_000 };
const USER = [
  "env",
  // The machine's Node, not the checkout's.
  "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
  // Debian's npm has this prefix, so npm's link is where `install` puts its own.
  "npm_config_prefix=/usr/local",
  // A build runs the program, so it gets no network. Its downloads are made before.
  "npm_config_offline=true",
];

const undo = new AsyncDisposableStack();
let work: string;
let url: string;
let user: string[];
let archive: Promise<string> | undefined;

beforeAll(async () => {
  work = undo.use(await temporaryFolder()).path;
  // A repository of the work tree, with its uncommitted changes.
  const script = `git init -q "$1" && git --git-dir "$1/.git" add --all &&
    git -C "$1" -c user.name=test -c user.email=test@example.org commit -qm test`;
  await run(["sh", "-c", script, "sh", join(work, "repository")], { cwd: CHECKOUT });
  url = `file://${work}/repository`;
  const quickjs = process.env["QUICKJS_ARCHIVE"] ?? join(quickjsSources(), "source.tar.xz");
  user = [...USER, `QUICKJS_ARCHIVE=${quickjs}`, `REPOSITORY_URL=${url}`];
  const cwd = join(work, "downloads");
  await run(["git", "clone", "-q", url, cwd]);
  await run(["npm", "install", "--ignore-scripts", "--prefer-offline"], { cwd, ...LIMIT });
  await rm(cwd, { recursive: true });
});
afterAll(() => undo.disposeAsync());

/** Packs a fresh clone, and deletes the clone. */
async function pack() {
  const cwd = join(work, "clone");
  await run(["git", "clone", "-q", url, cwd]);
  // The git URL's tests compile QuickJS.
  const compiled = "node_modules/.cache/cocoon-net";
  await cp(join(CHECKOUT, compiled), join(cwd, compiled), { recursive: true });
  const words = ["npm", "pack", "--pack-destination", work];
  const output = await run([...user, ...words], { cwd, ...LIMIT });
  await rm(cwd, { recursive: true });
  return join(work, output.trim().split("\n").at(-1) ?? "");
}

async function newHost() {
  const parts = new AsyncDisposableStack();
  onTestFinished(() => parts.disposeAsync());
  const { path } = parts.use(await temporaryFolder());
  const host = parts.use(await emptyHost(parts.use(await namespaces("node")).node, path));
  const systemctl = parts.use(await systemctlOf(host, `${path}/systemd/notify`));
  const shell = (command: string) => attempt([...host.enter, ...user, "sh", "-c", command], LIMIT);
  const sh = (...commands: string[]) => follow(commands, shell, systemctl);
  return {
    host,
    sh,
    setUp: async () => {
      await followNext(shell, systemctl);
      expect(await sh("ls /etc/cni/net.d")).toMatch(/29-cocoon-net.*30-cocoon-dhcp/s);
      await using plugin = await open(host.path("/opt/cni/bin/cocoon-ipam"));
      expect((await plugin.read()).buffer.toString("latin1", 1, 4)).toBe("ELF");
    },
  };
}

test("a git URL with -g, as on the install page", async () => {
  const { sh, setUp } = await newHost();
  await sh(...(await commandsOf("With npm")).filter((command) => !command.startsWith("apt ")));
  await setUp();
});

test("a git URL in a project", async () => {
  const { sh, setUp } = await newHost();
  await sh(`mkdir /srv/project && cd /srv/project && npm install git+${url}`);
  await sh("cd /srv/project && npx --no cocoon-net install", "rm -r /srv/project");
  await setUp();
});

test("an archive with -g installs without a registry, upgrades and uninstalls", async () => {
  const file = await (archive ??= pack());
  const { sh, setUp } = await newHost();
  await sh(`npm install -g --cache /srv/empty ${file}`, "cocoon-net install");
  await setUp();
  await sh(`npm install -g ${file}`, "cocoon-net install", "systemctl restart cocoon-net");
  await sh("cocoon-net doctor", "systemctl disable --now cocoon-net");
  await sh("cocoon-net uninstall", "npm uninstall -g cocoon-net");
  expect(await sh("find /usr/local /opt/cni /etc/systemd -path '*cocoon*' ! -type d")).toBe("");
});

test("an archive in a project", async () => {
  const { host, sh, setUp } = await newHost();
  await cp(await (archive ??= pack()), host.path("/srv/project/package.tgz"));
  await sh("cd /srv/project && npm install ./package.tgz && npx --no cocoon-net install");
  await sh("rm -r /srv/project");
  await setUp();
});
