// The server of pools and claims that the settings name.

import type { Command } from "commander";
import { type ObjectsClient, createObjectsClient } from "#api/objects-client.ts";
import { BrokerError, asError } from "#core/errors.ts";
import { readBoundedSync } from "#state/read-bounded.ts";
import type { Context } from "#cli/context.ts";

/** Of a token and of a certificate with its chain. */
const MAX_BYTES = 256 * 1024;

export async function connect(context: Context, command: Command): Promise<ObjectsClient> {
  const { server, tokenFile, ca, project } = await context.config(command);
  const place = {
    server,
    token: tokenFile === undefined ? undefined : textOf("--token-file", tokenFile),
    ca: ca === undefined ? undefined : textOf("--ca", ca),
  };
  return createObjectsClient(place, project);
}

function textOf(flag: string, path: string): string {
  try {
    const text = readBoundedSync(path, MAX_BYTES)?.trim() ?? "";
    if (text !== "") return text;
    throw new Error("the file is empty");
  } catch (thrown) {
    throw new BrokerError("invalid-config", `${path} cannot be used: ${asError(thrown).message}`, {
      hint: `name the right file with ${flag}`,
      cause: thrown,
    });
  }
}
