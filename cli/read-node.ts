// Puts a question to the broker, or to its files while it is down.

import type { NodeReader } from "#broker/offline/stored-node.ts";
import type { Config } from "#config/load.ts";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import type { StatusAnswer } from "#api/contract.ts";
import type { Context } from "./context.ts";
import { errorForUser } from "./error-text.ts";
import { EXIT_NOT_RUNNING } from "./exit-codes.ts";

/** An answer from the files sets exit code 3: scripts rely on it to detect a stopped broker. */
export async function readNode<Answer>(
  context: Context,
  config: Config,
  question: (node: NodeReader) => Promise<Answer>,
  earlierFailure?: BrokerError,
): Promise<Answer> {
  const { terminal } = context;
  try {
    // A broker that hangs is not waited for twice.
    if (earlierFailure !== undefined) throw earlierFailure;
    return await terminal.progress("asking the broker", () => question(context.client(config)));
  } catch (thrown) {
    const error = toBrokerError(thrown);
    // The default state folder does not belong to the broker of a socket that was named.
    const isOtherBroker = config.sources.socket === "flag" && config.sources.stateDir === "default";
    if (error.code !== "not-ready" || isOtherBroker) throw error;
    const warn = (text: string): void => terminal.err(`warning: ${text}\n`);
    const { readStoredNode } = await import("#broker/offline/stored-node.ts");
    const stored = await readStoredNode(config, warn).catch((failure: unknown) => {
      const reason = errorForUser(failure);
      if (reason.code === "permission-denied") throw reason;
      warn(reason.message);
      return undefined;
    });
    if (stored === undefined) throw error;
    warn(`${error.message}; this answer comes from ${config.stateDir}`);
    context.exit(EXIT_NOT_RUNNING);
    return question(stored);
  }
}

/** The broker's status, or the reason why it does not answer. `waiting` is shown while that takes long. */
export async function statusOrReason(
  context: Context,
  config: Config,
  waiting: string,
): Promise<StatusAnswer | BrokerError> {
  try {
    return await context.terminal.progress(waiting, () => context.client(config).status());
  } catch (thrown) {
    if (thrown instanceof BrokerError && thrown.code === "not-ready") return thrown;
    throw thrown;
  }
}
