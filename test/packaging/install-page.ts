// Follows docs/install.md: first one of its ways to install, then the set-up.

import { expect } from "vitest";
import type { Output } from "#test/kit/process.ts";
import { commandsBySection } from "./guide-page.ts";
import type { Systemctl } from "./systemctl.ts";

type Shell = (command: string) => Promise<Output>;

/** Sections of which an operator follows one. */
export const WAYS = ["From the .deb", "From the .tar.gz", "As one file"] as const;

const IN_ARCHIVES_PAGE = new Set(["From the .tar.gz", "As one file", "With npm"]);

export async function commandsOf(
  section: string,
  page = IN_ARCHIVES_PAGE.has(section) ? "install-archives.md" : "install.md",
): Promise<readonly string[]> {
  const commands = (await commandsBySection(page)).get(section) ?? [];
  expect(commands.length, `commands under "${section}" in ${page}`).toBeGreaterThan(0);
  return commands;
}

export async function followWay(way: (typeof WAYS)[number], shell: Shell): Promise<void> {
  await follow(await commandsOf(way), shell);
}

export async function followNext(shell: Shell, systemctl: Systemctl): Promise<void> {
  for (const section of ["Set up the node", "Change settings", "Upgrade"])
    await follow(await commandsOf(section), shell, systemctl);
}

/** Every command must succeed. Returns what they printed. */
export async function follow(
  commands: readonly string[],
  shell: Shell,
  systemctl?: Systemctl,
): Promise<string> {
  let said = "";
  for (const command of commands) {
    if (systemctl !== undefined && command.startsWith("systemctl ")) await systemctl.run(command);
    else {
      const { code, stdout, stderr } = await shell(command);
      expect(code, `${command}\n${stdout}${stderr}`).toBe(0);
      said += stdout + stderr;
    }
  }
  return said;
}
