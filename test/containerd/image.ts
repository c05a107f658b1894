// A container image made on the spot: busybox and its applets.
import { copyFile, mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import { writeImage } from "#packaging/oci-image.ts";
import { staticBusybox } from "#test/setup/static-busybox.ts";

export const IMAGE_NAME = "cocoon-net.test/busybox:latest";
const APPLETS = ["sh", "sleep", "ip", "ping", "cat", "nc", "hostname", "ifconfig", "route"];
const FOLDERS = ["bin", "dev", "etc", "proc", "sys", "tmp"];

/** Writes the image's archive into `folder` and gives its path. */
export async function buildImage(folder: string): Promise<string> {
  const root = join(folder, "root");
  for (const name of FOLDERS) {
    await mkdir(join(root, name), { recursive: true });
  }
  const busybox = await staticBusybox();
  await copyFile(busybox, join(root, "bin/busybox"));
  for (const applet of APPLETS) {
    await symlink("busybox", join(root, "bin", applet));
  }
  const archive = join(folder, "image.tar");
  writeImage(root, archive, folder, {
    name: IMAGE_NAME,
    config: { Env: ["PATH=/bin"], Cmd: ["sleep", "100000"] },
  });
  return archive;
}
