// Google's guest agent on this machine: its local route for alias ranges is switched off by its own configuration.

import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, realpath, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { toBrokerError } from "#core/errors.ts";
import { failure, reasonOf } from "#provision/errors.ts";
import type { StepOutcome, Run } from "#provision/cloud.ts";
import type { Notes } from "#state/provisioning-journal.ts";
import { readBytes } from "#state/read-bounded.ts";
import { replaceFile } from "#state/replace-file.ts";
import { type Replaced, routesAreOff, setsRoutes, turnBack, turnOff } from "./instance-config.ts";

/** Read by the agent at its start. */
export const AGENT_CONFIG = "/etc/default/instance_configs.cfg";
/** The agent reads `.distro` after that file and `.template` last. The last value wins. */
const TEMPLATE = `${AGENT_CONFIG}.template`;
const OVERRIDES = [TEMPLATE, `${AGENT_CONFIG}.distro`];
/** Since version 20250901.00 a plugin holds the settings, and it outlives a restart of the units. */
const PLUGIN_CONTROL = "/usr/bin/ggactl_plugin";
const MODE = 0o644;
const MAX_BYTES = 1_048_576;
/** Kept in the journal, whose texts are bounded; a line of this key is much shorter. */
const MAX_LINE = 1_000;
/** Older images run the first, newer ones the second. */
const UNITS = ["google-guest-agent.service", "google-guest-agent-manager.service"];
const UNIT_FOLDERS = ["/etc/systemd/system", "/lib/systemd/system", "/usr/lib/systemd/system"];
/** systemd makes it when it runs (sd_booted(3)). */
const SYSTEMD_RUNS = "/run/systemd/system";
const RESTART_DEADLINE = 30_000;

export interface AgentObserved {
  /** Its units on this machine; none: there is no agent. */
  readonly units: readonly string[];
  readonly routesOff: boolean;
  /** The file in which a change takes effect, where that is not the main one. */
  readonly file?: string;
}

export interface AgentOptions {
  /** Where the machine's files are; `/` outside tests. */
  readonly root: string;
  /** Restarts units that run; rejects when that failed. */
  readonly restart: (units: readonly string[], signal: AbortSignal) => Promise<void>;
}

/** Restarts what runs, and does not start what does not. */
export async function restartUnits(units: readonly string[], signal: AbortSignal): Promise<void> {
  await promisify(execFile)("systemctl", ["try-restart", ...units], {
    timeout: RESTART_DEADLINE,
    signal,
  });
}

export class GuestAgent {
  readonly #options: AgentOptions;

  constructor(options: AgentOptions) {
    this.#options = options;
  }

  async observe(): Promise<AgentObserved> {
    const overrides = await Promise.all(OVERRIDES.map((file) => this.#read(file)));
    const override = overrides.find((text = "") => setsRoutes(text));
    return {
      units: this.#units(),
      routesOff: routesAreOff(override ?? (await this.#read(AGENT_CONFIG)) ?? ""),
      ...(override === undefined ? {} : { file: TEMPLATE }),
    };
  }

  /** Switches the routes off; what was there before goes to the journal first. Where it cannot, the pool is usable all the same. */
  async turnOff(run: Run): Promise<StepOutcome> {
    const { file = AGENT_CONFIG, routesOff } = await this.observe();
    if (!routesOff) {
      const before = await this.#read(file);
      const { text, replaced } = turnOff(before ?? "");
      await run.note({ ...notesOf(replaced, before !== undefined), path: file });
      try {
        await this.#write(file, text);
      } catch (thrown) {
        const { message, hint } = toBrokerError(thrown);
        return {
          kind: "short",
          reason: message,
          hint: `the broker removes the agent's route whenever it comes back; ${hint}`,
        };
      }
    }
    return { kind: "done", notes: await this.#restart(run) };
  }

  /** Puts back what {@link GuestAgent.turnOff} has noted. */
  async turnBack(run: Run, noted: Notes): Promise<StepOutcome> {
    const file = changedFile(noted);
    const text = await this.#read(file);
    const restored = turnBack(text ?? "", replacedOf(noted));
    if (text !== undefined && noted["file"] === "absent" && restored.trim() === "")
      await rm(await this.#path(file), { force: true });
    else if (text !== undefined && restored !== text) await this.#write(file, restored);
    return { kind: "done", notes: await this.#restart(run) };
  }

  #units(): readonly string[] {
    return UNITS.filter((unit) =>
      UNIT_FOLDERS.some((folder) => existsSync(join(this.#options.root, folder, unit))),
    );
  }

  /** The agent obeys a restart only; where it cannot be had, the broker removes the route whenever it comes. */
  async #restart(run: Run): Promise<Notes> {
    const units = this.#units();
    if (units.length === 0 || !existsSync(join(this.#options.root, SYSTEMD_RUNS)))
      return { restart: "not needed" };
    const control = join(this.#options.root, PLUGIN_CONTROL);
    try {
      await this.#options.restart(units, run.signal);
      if (existsSync(control))
        await promisify(execFile)(control, ["coreplugin", "restart"], {
          timeout: RESTART_DEADLINE,
          signal: run.signal,
        });
      return { restart: "done" };
    } catch (thrown) {
      run.signal.throwIfAborted();
      run.progress(
        `warning: the guest agent could not be restarted (${reasonOf(thrown)}); ${existsSync(control) ? "run ggactl_plugin coreplugin restart" : `restart ${units.join(" ")}`} by hand, or reboot`,
      );
      return { restart: "failed" };
    }
  }

  #read(file: string): Promise<string | undefined> {
    return readBytes(join(this.#options.root, file), MAX_BYTES).then(
      (bytes) => bytes?.toString(),
      (thrown: unknown) => {
        throw unusable(`read ${file}`, thrown);
      },
    );
  }

  async #write(file: string, text: string): Promise<void> {
    try {
      const path = await this.#path(file);
      await mkdir(dirname(path), { recursive: true, mode: 0o755 });
      const mode = await stat(path).then(
        (found) => found.mode & 0o777,
        () => MODE,
      );
      await replaceFile(path, text, mode);
    } catch (thrown) {
      throw unusable(`write ${file}`, thrown);
    }
  }

  /** The file itself where its name is a link to it. */
  #path(file: string): Promise<string> {
    const path = join(this.#options.root, file);
    return realpath(path).catch(() => path);
  }
}

export const changedFile = (noted: Notes): string =>
  noted["path"] === TEMPLATE ? TEMPLATE : AGENT_CONFIG;

const notesOf = ({ line, section }: Replaced, file: boolean): Notes => ({
  file: file ? "present" : "absent",
  section: section ? "present" : "absent",
  ...(line === undefined ? {} : { line: line.slice(0, MAX_LINE) }),
});

function replacedOf(notes: Notes): Replaced {
  const line = notes["line"];
  return {
    line: typeof line === "string" ? line : undefined,
    section: notes["section"] !== "absent",
  };
}

const unusable = (action: string, thrown: unknown): Error =>
  failure(
    "system-failure",
    `cannot ${action}: ${reasonOf(thrown)}`,
    "run as root, or set ip_aliases = false in the node image (docs/gke.md)",
    thrown,
  );
