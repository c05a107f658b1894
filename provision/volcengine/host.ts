// This machine's side: links and their state, and files that keep other DHCP clients away from ours.

import { mkdir, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { reasonOf } from "#provision/errors.ts";
import { hasKubelet, hostRoot, isHostHidden } from "#state/image.ts";
import { readBounded } from "#state/read-bounded.ts";
import { replaceFile } from "#state/replace-file.ts";
import { type Link, readLinks, runIp, runProgram } from "#provision/links.ts";
import { managers } from "./network-managers.ts";
import type { NetworkManagerName, ObservedHost } from "./observed.ts";

const MODE = 0o644;
/** Configurations of network managers are a few lines. */
const MAX_BYTES = 1_048_576;

export interface Host {
  observe(): Promise<ObservedHost>;
  links(): Promise<readonly Link[]>;
  /** Up and without IPv4 addresses; touches no other link. */
  prepare(link: Link, signal: AbortSignal): Promise<void>;
  write(path: string, text: string): Promise<void>;
  remove(path: string): Promise<void>;
  /** Makes a manager read its files again; says why when it could not. */
  reload(manager: NetworkManagerName, signal: AbortSignal): Promise<string | undefined>;
}

/** `root` is the machine's root folder, which differs from this process's in a pod. */
export function openHost(root = hostRoot()): Host {
  const at = (path: string) => join("/", root, path);
  return {
    async observe() {
      const present = await installedManagers(at);
      const files = new Map<string, string>();
      for (const { path } of present) {
        // What cannot be read is written anew when it is needed.
        const text = await readBounded(at(path), MAX_BYTES).catch(() => undefined);
        if (text !== undefined) files.set(path, text);
      }
      return {
        links: await readLinks(),
        managers: present.map(({ name }) => name),
        files,
        hasKubelet: hasKubelet(),
        isHidden: isHostHidden(),
      };
    },
    links: () => readLinks(),
    async prepare(link, signal) {
      if (link.addresses.length > 0)
        await runIp(["-4", "address", "flush", "dev", link.name], signal);
      await runIp(["link", "set", "dev", link.name, "up"], signal);
    },
    async write(path, text) {
      await mkdir(dirname(at(path)), { recursive: true, mode: 0o755 });
      await replaceFile(at(path), text, MODE);
    },
    remove: (path) => rm(at(path), { force: true }),
    async reload(name, signal) {
      const manager = managers.find((one) => one.name === name);
      if (manager === undefined) return undefined;
      const [program = "", ...words] = [
        ...(root === "/" ? [] : ["chroot", root]),
        ...manager.reload,
      ];
      return runProgram(program, words, signal).then(
        () => undefined,
        (thrown: unknown) => {
          signal.throwIfAborted();
          return reasonOf(thrown);
        },
      );
    },
  };
}

async function installedManagers(at: (path: string) => string) {
  const present = await Promise.all(
    managers.map(({ folder }) =>
      stat(at(folder)).then(
        (found) => found.isDirectory(),
        () => false,
      ),
    ),
  );
  return managers.filter((_, index) => present[index] === true);
}
