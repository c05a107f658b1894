// The packages: complete by themselves, and content with the libraries of Ubuntu 22.04.

import { globSync, mkdirSync, readFileSync, statSync, symlinkSync } from "node:fs";
import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { makePackages } from "#packaging/package.ts";
import {
  compareVersions,
  NEWEST_ALLOWED,
  tooNew,
  versionNeeds,
} from "#packaging/symbol-versions.ts";
import { foldersElves, setTimes } from "#packaging/tree.ts";
import { fullName } from "#cli/named-command.ts";
import { leafCommands } from "#reference/cli.ts";
import { attempt, run } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const ADDONS = ["koffi"];
const undo = new AsyncDisposableStack();
let folder: string;
let made: ReturnType<typeof makePackages>;

beforeAll(async () => {
  folder = undo.use(await temporaryFolder()).path;
  for (const name of ["first", "deb", "archive"]) mkdirSync(join(folder, name));
  made = makePackages(join(folder, "first"));
  await run(["dpkg-deb", "--extract", made.deb, join(folder, "deb")]);
  await run(["tar", "-C", join(folder, "archive"), "-xzf", made.folderArchive]);
});
afterAll(() => undo.disposeAsync());

const installed = (): string => join(folder, "deb/usr/lib/cocoon-net");

test("setting times does not follow a link out of the tree", () => {
  for (const name of ["tree", "outside/private"])
    mkdirSync(join(folder, name), { recursive: true, mode: 0o700 });
  symlinkSync(join(folder, "outside"), join(folder, "tree/link"));
  setTimes(join(folder, "tree"), 1);
  expect(statSync(join(folder, "outside/private")).mode & 0o777).toBe(0o700);
});

test("are what SHA256SUMS says", async () => {
  const checked = await run(["sha256sum", "--check", "SHA256SUMS"], { cwd: join(folder, "first") });
  const files = [made.archive, made.folderArchive, made.deb, made.image, made.daemonImage];
  expect(checked).toBe(files.map((file) => `${basename(file)}: OK\n`).join(""));
});

describe("glibc 2.28 and later", () => {
  test("every ELF file of the package needs nothing newer", () => {
    const elves = new Map(foldersElves(installed()));
    // Found nothing would also be nothing too new.
    expect([...elves.keys()].filter((file) => file.endsWith(".node"))).toHaveLength(ADDONS.length);
    expect(elves.get("bin/node")).toContain("GLIBC_2.28");
    expect(elves.get("cocoon-ipam")).toEqual([]);
    expect([...elves].flatMap(([file, needs]) => tooNew(needs).map((n) => `${file} ${n}`))).toEqual(
      [],
    );
  });

  test("the reader finds what readelf finds", async () => {
    for (const [file, needs] of foldersElves(installed())) {
      const text = await run(["readelf", "--version-info", "--wide", join(installed(), file)]);
      const section = text.split(".gnu.version_r")[1] ?? "";
      const names = [...section.matchAll(/Name: (\S+)/g)].map((match) => match[1] ?? "");
      expect(needs, file).toEqual([...new Set(names)].toSorted());
    }
  });

  test.each([
    ["GLIBC_2.28", []],
    ["GLIBC_2.29", ["GLIBC_2.29"]],
    ["GLIBC_2.4", []],
    ["GLIBCXX_3.4.25", []],
    ["GLIBCXX_3.4.26", ["GLIBCXX_3.4.26"]],
    ["GLIBC_ABI_DT_RELR", ["GLIBC_ABI_DT_RELR"]],
    ["LIBFOO_1", ["LIBFOO_1"]],
  ])("%s: too new are %j", (need, refused) => {
    expect(tooNew([need])).toEqual(refused);
  });

  test("refuses what is no ELF file", () => {
    expect(() => versionNeeds(made.archive)).toThrow("Not an ELF file");
    expect(compareVersions(NEWEST_ALLOWED["GLIBC"] ?? "", "2.28")).toBe(0);
  });
});

test("neither brings source maps, which Node is not told to read", async () => {
  const files = async (name: string) =>
    run(["find", installed(), "-name", "node_modules", "-prune", "-o", "-name", name, "-print"]);
  expect(await files("*.map")).toBe("");
  // Found nothing could also be looked for nothing.
  expect((await files("*.mjs")).split("\n").length).toBeGreaterThan(2);
});

test("every add-on loads in the package's own Node, with nothing else to find modules in", async () => {
  for (const name of ADDONS) {
    const code = `import(${JSON.stringify(name)}).then(() => console.log("loaded"))`;
    const node = [join(installed(), "bin/node"), "--input-type=module", "--eval", code];
    expect(await run(["env", "-i", ...node], { cwd: installed() }), name).toBe("loaded\n");
  }
});

test("both bring the same private folder, and dpkg owns nothing outside of it but documents", async () => {
  const archive = join(folder, "archive/cocoon-net");
  const differing = await run([
    "sh",
    "-c",
    'diff -rq "$1" "$2" || true',
    "sh",
    archive,
    installed(),
  ]);
  expect(differing).toMatch(
    /^Files \S+files.json and \S+ differ\nOnly in \S+archive\/cocoon-net: share\n$/,
  );
  const owned = (await run(["dpkg-deb", "--contents", made.deb])).trim().split("\n");
  const paths = owned
    .map((line) => line.split(/\s+/)[5] ?? "")
    .filter((path) => !path.endsWith("/"));
  const outside = paths.filter((path) => !path.startsWith("./usr/lib/cocoon-net/"));
  const documents = "./usr/share/doc/cocoon-net/";
  expect(outside.filter((path) => !path.startsWith(documents))).toEqual([
    "./usr/share/bash-completion/completions/cocoon-net",
    "./usr/share/fish/vendor_completions.d/cocoon-net.fish",
    "./usr/share/man/man8/cocoon-net.8.gz",
    "./usr/share/zsh/vendor-completions/_cocoon-net",
  ]);
  const pages = globSync("*.md", { cwd: join(import.meta.dirname, "../../docs") });
  for (const name of [
    ...pages,
    "alerts.yaml",
    "copyright",
    "gke-role.yaml",
    "volcengine-policy.json",
  ])
    expect(outside).toContain(documents + name);
  expect(owned.filter((line) => !/ root\/root /.test(line))).toEqual([]);
});

test("the archive that is named as the Go version's is installed as that one is, and runs alone", async () => {
  const script = `set -e
    mkdir -p "$1" && cd "$1" && tar -xzf "$2"
    test "$(ls)" = cocoon-net
    mount -t tmpfs tmpfs /usr/local/bin
    mount -t overlay -o "lowerdir=/usr/lib,upperdir=$3,workdir=$4" overlay /usr/lib
    install -m 0755 cocoon-net /usr/local/bin/
    cd / && rm -r "$1"
    /usr/local/bin/cocoon-net --version & /usr/local/bin/cocoon-net --version; wait
    ls /usr/lib/cocoon-net-unpacked | wc -l
    /usr/local/bin/cocoon-net teardown --dry-run --state-dir /nonexistent >/dev/null; echo "ended with $?"`;
  const layers = ["upper", "work"].map((name) => join(folder, "layers", name));
  const mounted = `mount -t tmpfs tmpfs "$0" && mkdir "$3" "$4" && eval "$SCRIPT"`;
  mkdirSync(join(folder, "layers"));
  const place = join(folder, "downloads");
  const within = "unshare --mount --propagation private sh -c".split(" ");
  const words = [mounted, join(folder, "layers"), place, made.archive, ...layers];
  const said = await run([...within, ...words], { env: { SCRIPT: script } });
  expect(said).toMatch(/^(\d+\.\d+\.\d+\n){2}1\nended with 0\n$/);
});

test("the man page has every command and flag, and groff renders it without a warning", async () => {
  const page = join(folder, "archive/cocoon-net/share/man/man8/cocoon-net.8");
  const { stdout, stderr } = await attempt([
    "groff",
    "-man",
    "-ww",
    "-Tutf8",
    "-P-cbou",
    "-rLL=200n",
    page,
  ]);
  expect(stderr).toBe("");
  for (const command of leafCommands())
    for (const text of [
      fullName(command),
      ...command.options.filter(({ hidden }) => !hidden).map(({ flags }) => flags),
    ])
      expect(stdout.includes(text), text).toBe(true);
});

test("names every bundled part with its licence", () => {
  const text = readFileSync(join(folder, "deb/usr/share/doc/cocoon-net/copyright"), "utf8");
  for (const part of [...ADDONS, "commander", "yaml", "zod", "pino", "Node.js", "QuickJS"]) {
    expect(text).toMatch(new RegExp(`^- ${part} [\\d.-]+ \\(.+\\)$`, "m"));
  }
});

test("holds no path of the machine that built it", async () => {
  const root = join(import.meta.dirname, "../..");
  const found = await run(["sh", "-c", 'grep -rlF "$1" "$2" || true', "sh", root, installed()]);
  expect(found).toBe("");
});
