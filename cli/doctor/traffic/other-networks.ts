// Whether a guest has an interface on another network, through which its default route may lead.

import { readFile, readdir, readlink } from "node:fs/promises";
import { type LinkFacts, linesFrom, readLinks } from "#broker/linux/link-facts.ts";
import type { Ip } from "#core/address/address.ts";
import { openNamespace } from "./namespace.ts";
import type { RunningGuest } from "./running-guest.ts";

const isTap = ({ linkinfo }: LinkFacts): boolean => linkinfo?.info_kind === "tun";

/** A container's routes can be read. Of a VM, the node sees only the devices that its hypervisor holds. */
export async function mayUseOtherNetwork({ cni, port }: RunningGuest, to: Ip): Promise<boolean> {
  if (cni === undefined) return isTap(port) && (await hasOtherDevice(port));
  using namespace = openNamespace(cni.netns);
  if (cni.isVm) return (await namespace.inside(() => readLinks())).filter(isTap).length > 1;
  const [route = ""] = await namespace.inside(() => linesFrom("ip", "route", "get", to));
  return (/ dev (\S+)/.exec(route)?.[1] ?? cni.ifname) !== cni.ifname;
}

/** A further tap on the same bridge does not count: it leads to the same gateway, or to another VM. */
async function hasOtherDevice(port: LinkFacts): Promise<boolean> {
  const others = (await readLinks()).flatMap((link) => {
    if (link.linkinfo?.info_kind === "macvtap") return `/dev/tap${link.ifindex}`;
    return isTap(link) && link.master !== port.master ? link.ifname : [];
  });
  if (others.length === 0) return false;
  for (const pid of (await readdir("/proc")).filter((name) => /^\d+$/.test(name))) {
    const devices = await devicesOf(pid);
    if (devices.includes(port.ifname) && others.some((one) => devices.includes(one))) return true;
  }
  return false;
}

/** The paths of the files that a process has open, with a tap's name in place of /dev/net/tun. The process may end meanwhile. */
async function devicesOf(pid: string): Promise<readonly string[]> {
  const devices: string[] = [];
  for (const fd of await readdir(`/proc/${pid}/fd`).catch(() => [])) {
    const path = await readlink(`/proc/${pid}/fd/${fd}`).catch(() => "");
    const info = path.endsWith("/dev/net/tun")
      ? await readFile(`/proc/${pid}/fdinfo/${fd}`, "utf8").catch(() => "")
      : "";
    devices.push(/^iff:\s+(\S+)/m.exec(info)?.[1] ?? path);
  }
  return devices;
}
