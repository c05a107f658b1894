// The server as a process: signals, exit code, and nothing else.

import { type ErrorCode, toBrokerError } from "#core/errors.ts";
import type { Config } from "#config/load.ts";
import { startServer } from "./compose.ts";

/** How long an orderly end may take before the process goes anyway, in milliseconds: longer than what is under way may take. */
const STOP_LIMIT = 15_000;

/** A BrokerError as data: the command is built apart from the server, and would not know its class. */
export interface Failure {
  readonly code: ErrorCode;
  readonly message: string;
  readonly details: string;
  readonly hint: string;
  readonly cause: unknown;
}

/** Serves until SIGTERM or SIGINT; SIGHUP has it read tokens and certificates again. Answers with why it could not start or go on. */
export async function runServer(config: Config): Promise<Failure | undefined> {
  const stopped = Promise.withResolvers<"stopped">();
  const stop = () => {
    setTimeout(() => process.exit(), STOP_LIMIT).unref();
    stopped.resolve("stopped");
  };
  process.once("SIGTERM", stop).once("SIGINT", stop);
  const starting = startServer(config);
  process.on(
    "SIGHUP",
    () => void starting.then((server) => server.reload()).catch(() => undefined),
  );
  try {
    // A store that does not answer must not hold up the end.
    if ((await Promise.race([starting, stopped.promise])) === "stopped") process.exit();
    await using _server = await starting;
    await stopped.promise;
    return undefined;
  } catch (thrown) {
    const { code, message, details, hint } = toBrokerError(thrown);
    return { code, message, details, hint, cause: thrown };
  }
}
