// The image of the broker, for hosts where nothing can be installed: the package, a shell and the firewall programs.

import { existsSync, globSync, mkdirSync, realpathSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { PLACE, type Release, layOutImage } from "./image-root.ts";
import { writeImage } from "./oci-image.ts";
import { put, setTimes } from "./tree.ts";

const PATH = ["/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];
/** The broker picks the iptables backend that holds the host's rules, so it needs both. */
const FIREWALL = ["nft", "legacy"].flatMap((backend) =>
  ["", "-save", "-restore"].map((verb) => `iptables-${backend}${verb}`),
);
const PROGRAMS = ["sh", "readlink", "ip", "ss", "nft", "iptables", "iptables-restore", ...FIREWALL];
/** iptables loads these to read and write rules, the host's own included. */
const EXTENSIONS = "/usr/lib/x86_64-linux-gnu/xtables/lib{xt,ipt}_*.so";
/** The broker asks the host's CNI plugins for their versions, and some of them link these. */
const PLUGIN_LIBRARIES = "/lib/x86_64-linux-gnu/lib{resolv.so.2,pthread.so.0}";

/** `folder` is the package's, laid out; `work` an empty folder. The programs are those of the build machine. */
export function makeDaemonImage(
  folder: string,
  file: string,
  work: string,
  release: Release,
): void {
  const root = join(work, "root");
  const programs = new Map(PROGRAMS.map((name) => [`bin/${name}`, findProgram(name)]));
  layOutImage(folder, root, [...programs.values(), ...globSync([EXTENSIONS, PLUGIN_LIBRARIES])]);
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
    config: { Env: [`PATH=${PATH.join(":")}`], Entrypoint: ["cocoon-net"], Cmd: ["daemon"] },
  });
}

function findProgram(name: string): string {
  const path = PATH.map((place) => join(place, name)).find((one) => existsSync(one));
  if (path === undefined)
    throw new Error(`The image needs ${name}. Install iproute2, iptables and nftables.`);
  return realpathSync(path);
}
