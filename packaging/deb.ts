// The Debian package: what dpkg owns, what it says about itself, and what its scripts do.
//
// dpkg owns /usr/lib/cocoon-net and the documents and completions in /usr/share, nothing else. What stands elsewhere (the link in
// /usr/local/bin, the plugin beside the other CNI plugins, the unit in /etc/systemd/system) is made by `cocoon-net install`,
// on a node that installs the .tar.gz as well; prerm takes it away again where it still is ours.

import { execFileSync } from "node:child_process";
import { readFileSync, renameSync, statSync } from "node:fs";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { AMD64, type Architecture } from "./architectures.ts";
import { NEWEST_ALLOWED } from "./symbol-versions.ts";
import { filesBelow, put, setTimes, writeFileList } from "./tree.ts";

export const PRIVATE_FOLDER = "usr/lib/cocoon-net";

/** Turns `root`, whose /usr/lib/cocoon-net is laid out, into a package at `file`. `seconds` is the time of every entry. */
export function buildDeb(
  root: string,
  file: string,
  version: string,
  seconds: number,
  target = AMD64,
): void {
  const folder = join(root, PRIVATE_FOLDER);
  const share = join(root, "usr/share");
  renameSync(join(folder, "share"), share);
  writeFileList(folder, "package");
  // Debian's zsh reads site-functions only below /usr/local.
  renameSync(join(share, "zsh/site-functions"), join(share, "zsh/vendor-completions"));
  execFileSync("gzip", ["-9n", join(share, "man/man8/cocoon-net.8")]);
  put(join(root, "DEBIAN/control"), control(version, installedKib(root), target), 0o644);
  put(join(root, "DEBIAN/md5sums"), checksums(root), 0o644);
  for (const script of ["postinst", "prerm"]) {
    put(join(root, "DEBIAN", script), readFileSync(join(import.meta.dirname, script)), 0o755);
  }
  setTimes(root, seconds);
  execFileSync("dpkg-deb", ["--root-owner-group", "-Zzstd", "-z9", "--build", root, file], {
    env: { ...process.env, SOURCE_DATE_EPOCH: String(seconds) },
    stdio: ["ignore", "ignore", "inherit"],
  });
}

function control(version: string, kib: number, target: Architecture): string {
  const fields: Record<string, string> = {
    Package: "cocoon-net",
    Version: version,
    Architecture: target.debian,
    Section: "net",
    Priority: "optional",
    Maintainer: "The cocoon-net authors <cocoon-net@localhost>",
    "Installed-Size": String(kib),
    // The files' symbol versions are checked against them when packaging.
    Depends: `libc6 (>= ${NEWEST_ALLOWED["GLIBC"]}), libgcc-s1, libstdc++6 (>= 8)`,
    // `--skip-iptables` does without, nft is for the checks of guests' ports; a node whose conflists run containers has the bridge
    // plugin from somewhere.
    Recommends: "iproute2, iptables, nftables, containernetworking-plugins",
    // For policies that list domains.
    Suggests: "dnsmasq-base",
    Description: "addresses for containers and virtual machines of one node",
  };
  const text = [
    "One broker per node owns the node's addresses: containers get theirs through a",
    "CNI IPAM plugin, VMs by DHCP on the bridge, both from one pool, each with a",
    "host route. Brings its own Node runtime; nothing else on the node uses it.",
  ];
  const lines = Object.entries(fields).map(([name, value]) => `${name}: ${value}`);
  return `${[...lines, ...text.map((line) => ` ${line}`)].join("\n")}\n`;
}

/** Of every file that dpkg will own, so that `dpkg --verify` tells a damaged one. */
function checksums(root: string): string {
  const lines = filesBelow(root)
    .filter((path) => !path.startsWith("DEBIAN/"))
    .map((path) => {
      const sum = createHash("md5")
        .update(readFileSync(join(root, path)))
        .digest("hex");
      return `${sum}  ${path}\n`;
    });
  return lines.join("");
}

function installedKib(root: string): number {
  const bytes = filesBelow(root).map((path) => statSync(join(root, path)).size);
  return Math.ceil(bytes.reduce((sum, size) => sum + size, 0) / 1024);
}
