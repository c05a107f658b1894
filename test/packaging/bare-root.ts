// A minimal Debian without Node, made once by debootstrap and kept beside the checkout's other downloads, unpacked for each test.

import { cpSync, existsSync, mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import type { NetworkNamespace } from "#test/kit/namespaces.ts";
import { attempt, run, type Output, type RunOptions, type Running } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const CACHE = resolve(import.meta.dirname, "../../.setup/bare-root");
const DEBOOTSTRAP_LIMIT_MS = 1_800_000;
/** What a machine is given to reach the network: whom it asks for names, and whose certificates it trusts besides the usual. */
const NETWORK_FILES = ["/etc/resolv.conf", "/usr/local/share/ca-certificates"];

/** Every file system is mounted in a namespace of its own, so that nothing of it is left behind. */
const ENTER = `set -e
root=$1; shift
mkdir -p /run/netns "$root/run/netns" "$root/mnt/machine"
mount --bind "$root" "$root"
mount -t proc proc "$root/proc"
mount --bind -o ro "$root/proc/sys/kernel" "$root/proc/sys/kernel"
for folder in sys dev run/netns; do mount --rbind "/$folder" "$root/$folder"; done
cd "$root"
pivot_root . mnt/machine
umount --lazy /mnt/machine
exec "$@"`;

export type BareRoot = {
  readonly path: string;
  run(argv: readonly string[], options?: RunOptions): Promise<string>;
  attempt(argv: readonly string[], options?: RunOptions): Promise<Output>;
  spawn(argv: readonly string[], options?: RunOptions): Running;
};

/** A Debian release by its codename, and the packages that the minimal system has besides. */
export interface Contents {
  readonly release: "bookworm" | "trixie";
  readonly include: string;
}

type Place = Pick<NetworkNamespace, "exec" | "attempt" | "spawn">;

/** Unpacks the root into `folder` (empty); commands run in it with the network of `place`. */
export async function bareRoot(
  contents: Contents,
  folder: string,
  place: Place,
): Promise<BareRoot> {
  await run(["tar", "-C", folder, "-xf", await rootArchive(contents)], {
    limit: DEBOOTSTRAP_LIMIT_MS,
  });
  copyNetworkFiles(folder);
  // It is thrown away: what dpkg writes need not reach the disk.
  writeFileSync(join(folder, "etc/dpkg/dpkg.cfg.d/unsafe-io"), "force-unsafe-io\n");
  return enterRoot(folder, place);
}

export function copyNetworkFiles(folder: string): void {
  for (const path of NETWORK_FILES)
    if (existsSync(path)) cpSync(path, join(folder, path), { recursive: true, dereference: true });
}

/** The same root, with the network of another place. */
export function enterRoot(folder: string, place: Place): BareRoot {
  const environment =
    "env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C.UTF-8".split(" ");
  const shell = "unshare --mount --propagation private sh -c".split(" ");
  const enter = (argv: readonly string[]): string[] =>
    environment.concat(shell, [ENTER, "sh", folder], argv);
  return {
    path: folder,
    run: (argv, options) => place.exec(enter(argv), options),
    attempt: (argv, options) => place.attempt(enter(argv), options),
    spawn: (argv, options) => place.spawn(enter(argv), options),
  };
}

/** The archive of the root; made when it is not there yet. */
async function rootArchive({ release, include }: Contents): Promise<string> {
  const archive = join(CACHE, `${release}-${include}-amd64.tar`);
  if (existsSync(archive)) return archive;
  mkdirSync(CACHE, { recursive: true });
  await using folder = await temporaryFolder();
  const root = join(folder.path, "root");
  const options = ["--variant=minbase", "--arch=amd64", `--include=${include}`];
  const limit = DEBOOTSTRAP_LIMIT_MS;
  await run(["debootstrap", ...options, release, root, await mirror()], { limit });
  const unfinished = `${archive}.${process.pid}`;
  const without = "--exclude=./var/cache/apt/archives/*.deb";
  await run(["tar", "-C", root, without, "-cf", unfinished, "."], { limit });
  renameSync(unfinished, archive);
  return archive;
}

/** Where this machine's apt gets Debian's main section from: the same place has every release. */
async function mirror(): Promise<string> {
  const format = ["--format", "$(CREATED_BY) $(ORIGIN) $(RELEASE) $(COMPONENT) $(SITE)"];
  const { stdout } = await attempt(["apt-get", "indextargets", ...format]);
  // Updates and security fixes, whose names have a hyphen, lie elsewhere.
  const site = /^Packages Debian \w+ main (\S+)$/m.exec(stdout)?.[1];
  if (site === undefined) throw new Error(`apt has no source of Debian's main section:\n${stdout}`);
  return site;
}
