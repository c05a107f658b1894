// What systemctl does with our unit, where no systemd runs: ExecStart= under the unit's confinement, started once it is ready.

import { closeSync, existsSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import type { Running } from "#test/kit/process.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { type Confinement, confinementOf } from "./confinement.ts";
import { listenForNotifications } from "./notifications.ts";
import { NOTIFY_SOCKET } from "./service-host.ts";
import { parseUnit } from "./unit-file.ts";

const UNIT = "/etc/systemd/system/cocoon-net.service";
const ENABLED = "/etc/systemd/system/multi-user.target.wants/cocoon-net.service";

export interface UnitMachine {
  /** A path of the machine, as the test's own process reaches it. */
  path(path: string): string;
  confine(
    confinement: Confinement,
    argv: readonly string[],
    env: Record<string, string>,
    descriptors?: readonly number[],
  ): Running;
}

export type Systemctl = AsyncDisposable & {
  /** Throws for a command that it does not know, and where the service does not do what is asked. */
  run(command: string): Promise<void>;
  /** Ends the service with a signal, runs `meanwhile`, and starts it again as Restart= does. */
  restartAround(signal: NodeJS.Signals, meanwhile: () => Promise<void>): Promise<void>;
  /** What the service has logged since its last start. */
  log(): string;
};

/** `notify` is where the machine's NOTIFY_SOCKET lies, as the test's own process can make it. */
export async function systemctlOf(
  machine: UnitMachine,
  notify = machine.path(NOTIFY_SOCKET),
): Promise<Systemctl> {
  await mkdir(dirname(notify), { recursive: true });
  // The file descriptor store of sd_notify(3). It lasts over a restart, and a stop empties it.
  const stored: { name: string; fd: number }[] = [];
  let storeMax = 0;
  const heard = listenForNotifications(notify, (message, fd) => {
    if (fd === undefined || !/^FDSTORE=1$/m.test(message) || stored.length >= storeMax)
      return false;
    stored.push({ name: /^FDNAME=([ -9;-~]{1,255})$/m.exec(message)?.[1] ?? "stored", fd });
    return true;
  });
  const emptyStore = () => stored.splice(0).forEach(({ fd }) => closeSync(fd));
  let service: Running | undefined;

  async function start(): Promise<void> {
    if (service !== undefined && service.exit() === undefined) return;
    const unit = parseUnit(await readFile(machine.path(UNIT), "utf8"));
    const settings = unit.get("Service") ?? new Map<string, string[]>();
    for (const path of unit.get("Unit")?.get("AssertPathExists") ?? [])
      if (!existsSync(machine.path(path))) throw new Error(`assertion failed: ${path} is missing`);
    heard.messages.length = 0;
    const command = (settings.get("ExecStart")?.[0] ?? "").split(" ");
    const confinement = confinementOf(settings);
    // systemd makes the folders that a unit calls its own.
    for (const folder of confinement.writable)
      await mkdir(machine.path(folder.replace(/^-/, "")), { recursive: true });
    storeMax = Number(settings.get("FileDescriptorStoreMax")?.at(-1) ?? 0);
    const passed = {
      LISTEN_FDS: String(stored.length),
      LISTEN_FDNAMES: stored.map(({ name }) => name).join(":"),
    };
    const env = { NOTIFY_SOCKET, ...(stored.length > 0 && passed) };
    const started = machine.confine(
      confinement,
      command,
      env,
      stored.map(({ fd }) => fd),
    );
    service = started;
    await waitFor(
      () => {
        if (started.exit() !== undefined) throw new Error(`it ended:\n${started.stderr()}`);
        return heard.lines.includes("READY=1");
      },
      { what: "READY=1" },
    );
  }

  async function stop(): Promise<void> {
    const ended = await service?.stop();
    if (ended !== undefined && ended.code !== 0)
      throw new Error(`it ended with ${ended.code}:\n${ended.stderr}`);
  }

  async function reload(): Promise<void> {
    const settings =
      parseUnit(await readFile(machine.path(UNIT), "utf8")).get("Service") ?? new Map();
    const script = ["/bin/sh", "-ec", settings.get("ExecReload").join("\n")];
    const { code, stdout, stderr } = await machine.confine(confinementOf(settings), script, {
      MAINPID: String(service?.pid),
    }).exited;
    if (code !== 0) throw new Error(`the reload failed:\n${stdout}${stderr}`);
  }

  return {
    log: () => `${service?.stdout()}${service?.stderr()}`,
    async restartAround(signal, meanwhile) {
      service?.kill(signal);
      await service?.exited;
      await meanwhile();
      await start();
    },
    async run(command) {
      switch (command) {
        // The unit is read at each start.
        case "systemctl daemon-reload":
          return;
        case "systemctl reload cocoon-net":
          return reload();
        case "systemctl disable --now cocoon-net":
          await rm(machine.path(ENABLED), { force: true });
          return stop().finally(emptyStore);
        case "systemctl enable --now cocoon-net":
          await mkdir(dirname(machine.path(ENABLED)), { recursive: true });
          await writeFile(machine.path(ENABLED), "");
          return start();
        case "systemctl start cocoon-net":
          return start();
        case "systemctl stop cocoon-net":
          return stop().finally(emptyStore);
        case "systemctl restart cocoon-net":
          await stop();
          return start();
        default:
          throw new Error(`this systemctl does not know: ${command}`);
      }
    },
    async [Symbol.asyncDispose]() {
      await service?.[Symbol.asyncDispose]();
      heard[Symbol.dispose]();
      emptyStore();
    },
  };
}
