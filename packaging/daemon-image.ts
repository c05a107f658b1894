// The image of the broker, for hosts where nothing can be installed: the package, a shell, the firewall programs and CNI plugins.

import { globSync, mkdirSync, renameSync, symlinkSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { BUILD_MACHINE, type DebianSystem, realPathIn } from "./debian-system.ts";
import { PLACE, type Release, imageLabels, layOutImage } from "./image-root.ts";
import { writeImage } from "./oci-image.ts";
import { put, setTimes } from "./tree.ts";

const PATH = ["/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];
/** The broker picks the iptables backend that holds the host's rules, so it needs both. */
const FIREWALL = ["iptables-nft", "iptables-legacy", "ip6tables-nft", "ip6tables-legacy"].flatMap(
  (backend) => ["", "-save", "-restore"].map((verb) => backend + verb),
);
/** By name in /bin. Unpacked packages lack the links that Debian's alternatives make. */
const PROGRAMS: Readonly<Record<string, string>> = {
  ...Object.fromEntries(
    [
      "chroot",
      "readlink",
      "rm",
      "sleep",
      "ip",
      "tc",
      "bridge",
      "ss",
      "nft",
      "dnsmasq",
      "setpriv",
      ...FIREWALL,
    ].map((name) => [name, name]),
  ),
  sh: "dash",
  iptables: "iptables-nft",
  "iptables-restore": "iptables-nft-restore",
  ip6tables: "ip6tables-nft",
  "ip6tables-restore": "ip6tables-nft-restore",
};
/** iptables loads these to read and write rules, the host's own included. */
const EXTENSIONS = "xtables/lib{xt,ipt,ip6t}_*.so";
/** The broker asks the host's CNI plugins for their versions, and some of them link these. */
const PLUGIN_LIBRARIES = ["libresolv.so.2", "libpthread.so.0"];
/** `install --plugin-only` copies those that a node lacks from the folder `cni` beside the program. */
const PLUGINS = ["bridge", "portmap", "bandwidth", "loopback"];
const PLUGIN_FOLDERS = ["/usr/lib/cni", "/opt/cni/bin"];

/** `folder` is the package's, laid out for the system's processor; `work` an empty folder. */
export function makeDaemonImage(
  folder: string,
  file: string,
  work: string,
  release: Release,
  system: DebianSystem = BUILD_MACHINE,
): void {
  const root = join(work, "root");
  const programs = new Map(
    Object.entries(PROGRAMS).map(([name, program]) => [`bin/${name}`, find(system, PATH, program)]),
  );
  const plugins = PLUGINS.map((name) => find(system, PLUGIN_FOLDERS, name));
  const extensions = globSync(`usr/lib/${system.triplet}/${EXTENSIONS}`, { cwd: system.root });
  const libraries = PLUGIN_LIBRARIES.map((name) => join("/lib", system.triplet, name));
  const files = [...programs.values(), ...plugins, ...extensions.map((path) => `/${path}`)];
  layOutImage(folder, root, [...files, ...libraries], system);
  mkdirSync(join(root, PLACE, "cni"), { mode: 0o755 });
  for (const path of plugins)
    renameSync(join(root, path), join(root, PLACE, "cni", basename(path)));
  // Runtimes name network namespaces by /var/run as well as by /run.
  const links = new Map([
    ...programs,
    ["usr/local/bin/cocoon-net", `${PLACE}/cocoon-net`],
    ["var/run", "/run"],
  ]);
  for (const [name, target] of links) {
    if (`/${name}` === target) continue;
    mkdirSync(dirname(join(root, name)), { recursive: true, mode: 0o755 });
    symlinkSync(target, join(root, name));
  }
  put(join(root, "etc/passwd"), "root:x:0:0::/:/bin/sh\n", 0o644);
  put(join(root, "etc/protocols"), "icmp 1\ntcp 6\nudp 17\nipv6-icmp 58\n", 0o644);
  for (const name of ["run", "tmp"]) mkdirSync(join(root, name), { mode: 0o755 });
  setTimes(root, release.seconds);
  writeImage(root, file, work, {
    name: `docker.io/library/cocoon-net:${release.version}`,
    architecture: system.architecture,
    config: {
      Env: [`PATH=${PATH.join(":")}`],
      Entrypoint: ["cocoon-net"],
      Cmd: ["daemon"],
      Labels: imageLabels("cocoon-net", release),
    },
  });
}

function find(system: DebianSystem, folders: readonly string[], name: string): string {
  const [path] = folders.flatMap((folder) => realPathIn(system, join(folder, name)) ?? []);
  if (path !== undefined) return path;
  throw new Error(
    `The image needs ${name}. Install iproute2, iptables, nftables, dnsmasq-base and containernetworking-plugins.`,
  );
}
