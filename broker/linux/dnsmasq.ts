// Runs dnsmasq as a child process that ends with the broker.

import { spawn } from "node:child_process";
import { BrokerError, hasCode, toBrokerError } from "#core/errors.ts";
import { SECOND } from "#core/time.ts";
import { runCommand } from "./command.ts";
import { memoryFile } from "./memory-file.ts";

const START_LIMIT = 15 * SECOND;
/** Characters of its log that are kept for a report. */
const LAST_WORDS = 400;
const INSTALL = "install dnsmasq 2.87 or later; on Debian and Ubuntu: apt-get install dnsmasq-base";

/** The unit has no capability to change the user or group, and `--nftset` needs CAP_NET_ADMIN anyway. */
const FLAGS = [
  "--conf-file=-",
  "--keep-in-foreground",
  "--pid-file=",
  "--user=root",
  "--group=",
  "--log-facility=-",
];

export interface Dnsmasq {
  /** Resolves when the process has ended, with the end of its log. */
  readonly ended: Promise<string>;
  stop(): void;
}

/** Resolves when it listens. Rejects with `unsupported` if dnsmasq is missing or too old. */
export async function startDnsmasq(config: string): Promise<Dnsmasq> {
  await requireNftset();
  // Node's "pipe" is a socket. Without the signal, a killed broker would leave a resolver with outdated domains.
  using input = memoryFile(config);
  const child = spawn("setpriv", ["--pdeathsig", "KILL", "dnsmasq", ...FLAGS], {
    stdio: [input.descriptor, "ignore", "pipe"],
    env: { ...process.env, LC_ALL: "C" },
    // It forks for each TCP client. A signal to its group ends those too.
    detached: true,
  });
  let log = "";
  const [started, ended] = [Promise.withResolvers<boolean>(), Promise.withResolvers<string>()];
  function stop(): void {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
    } catch (thrown) {
      if (!hasCode(thrown, "ESRCH")) throw thrown;
    }
  }
  child.stderr?.on("data", (part: Buffer) => {
    log += part.toString();
    if (log.includes("started, version")) started.resolve(true);
    log = log.slice(-LAST_WORDS);
  });
  child.on("error", ({ message }) => ended.resolve(message));
  child.on("exit", stop);
  child.on("close", (code, signal) =>
    ended.resolve(`${log.trim().split("\n").at(-1)} (ended with ${code ?? signal})`),
  );
  const limit = setTimeout(stop, START_LIMIT);
  const isUp = await Promise.race([started.promise, ended.promise.then(() => false)]);
  clearTimeout(limit);
  if (isUp)
    return {
      ended: ended.promise,
      stop: () => void (child.exitCode ?? child.signalCode ?? stop()),
    };
  throw new BrokerError("system-failure", `dnsmasq does not start: ${await ended.promise}`, {
    hint: "remove that cause; dnsmasq is started through setpriv, from util-linux",
  });
}

async function requireNftset(): Promise<void> {
  const version = await runCommand("dnsmasq", ["--version"]).catch((thrown: unknown) => {
    if (!hasCode(toBrokerError(thrown).cause, "ENOENT")) throw thrown;
    throw new BrokerError("unsupported", "dnsmasq is not installed", { hint: INSTALL });
  });
  if (!/\snftset\s/.test(version))
    throw new BrokerError("unsupported", "the installed dnsmasq lacks --nftset", { hint: INSTALL });
}
