// Runs a program of the system with a limit on time and output.

import { type ChildProcess, spawn } from "node:child_process";
import { BrokerError, asError } from "#core/errors.ts";
import { memoryFile } from "./memory-file.ts";

const COMMAND_TIMEOUT_MS = 15_000;
/** The rules of a large cluster's node are some ten megabytes. */
const OUTPUT_LIMIT_BYTES = 64 * 1024 * 1024;
const ERROR_LIMIT_BYTES = 64 * 1024;

/** Standard output of a program that ended with 0. Throws `system-failure` with what it said otherwise. */
export function runCommand(command: string, words: readonly string[], input = ""): Promise<string> {
  return new Promise((resolve, reject) => {
    const output: Buffer[] = [];
    let bytes = 0;
    let complaint = "";
    const fail = (why: string, cause?: unknown): void =>
      reject(
        new BrokerError("system-failure", `${[command, ...words].join(" ")}: ${why}`, {
          cause,
          hint: "check that the program is installed and runs by hand as root",
        }),
      );
    let child: ChildProcess;
    try {
      child = start(command, words, input);
    } catch (thrown) {
      return fail(asError(thrown).message, thrown);
    }
    child.on("error", (error) => fail(error.message, error));
    // Not begun: the error is on its way, and where no file descriptor was left there are no streams.
    if (child.pid === undefined) return;
    // Spawn's own `timeout` would keep this process from ending where the program is not installed.
    const limit = setTimeout(() => child.kill("SIGKILL"), COMMAND_TIMEOUT_MS);
    child.stdout?.on("data", (part: Buffer) => {
      bytes += part.length;
      if (bytes > OUTPUT_LIMIT_BYTES) child.kill("SIGKILL");
      else output.push(part);
    });
    child.stderr?.on("data", (part: Buffer) => {
      if (complaint.length < ERROR_LIMIT_BYTES) complaint += part.toString();
    });
    child.on("close", (code, signal) => {
      clearTimeout(limit);
      if (code === 0 && bytes <= OUTPUT_LIMIT_BYTES) resolve(Buffer.concat(output).toString());
      else fail(complaint.trim() || `ended with ${code ?? signal ?? "no status"}`);
    });
  });
}

function start(command: string, words: readonly string[], input: string): ChildProcess {
  // Node's "pipe" is a socket, and nft 1.0.9 (Ubuntu 24.04) refuses a socket as standard input.
  using file = memoryFile(input);
  return spawn(command, words, {
    stdio: [file.descriptor, "pipe", "pipe"],
    // Callers recognise some failures by their English text.
    env: { ...process.env, LC_ALL: "C" },
  });
}
