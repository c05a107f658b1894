// How kubectl finds the server, and who it is there: as its configuration file has it.

import { stringify } from "yaml";
import type { Config } from "#config/load.ts";
import { AUTHORITY_FILE, OPERATOR_TOKEN_FILE } from "#api/server-files.ts";
import { BrokerError, asError } from "#core/errors.ts";
import { readBounded } from "#state/read-bounded.ts";

const NAME = "cocoon-net";
const MAX_BYTES = 1_048_576;

/** Throws a BrokerError where the server has not been started yet, or serves by its socket alone. */
export async function kubeconfigOf(config: Config): Promise<string> {
  const { serveFolder, project, tlsCert } = config;
  const token = await read(config.tokenFile ?? `${serveFolder}/${OPERATOR_TOKEN_FILE}`);
  const authority =
    config.ca ?? (tlsCert === undefined ? `${serveFolder}/${AUTHORITY_FILE}` : undefined);
  const server = urlOf(config) + (project === undefined ? "" : `/projects/${project}`);
  return stringify({
    apiVersion: "v1",
    kind: "Config",
    clusters: [
      {
        name: NAME,
        cluster: {
          server,
          // Without it, whoever the machine trusts may vouch for the server.
          ...(authority === undefined
            ? {}
            : {
                "certificate-authority-data": Buffer.from(await read(authority)).toString("base64"),
              }),
        },
      },
    ],
    users: [{ name: NAME, user: { token: token.trim() } }],
    contexts: [{ name: NAME, context: { cluster: NAME, user: NAME, namespace: "default" } }],
    "current-context": NAME,
  });
}

/** The one that was named, else where the server listens on this machine. */
function urlOf({ server, sources, listen }: Config): string {
  if (sources.server !== "default" && server.startsWith("https://"))
    return server.replace(/\/$/, "");
  if (listen === "")
    throw new BrokerError("invalid-config", "the server has no address that kubectl can reach", {
      hint: "start the server with --listen, or pass --server https://host:port",
    });
  // A server that listens on every address is reached by this one.
  return `https://${listen.replace(/^(0\.0\.0\.0|\[::\])?(?=:\d+$)/, "localhost")}`;
}

async function read(path: string): Promise<string> {
  const text = await readBounded(path, MAX_BYTES).catch((cause: unknown) => {
    const message = `${path} cannot be read: ${asError(cause).message}`;
    throw new BrokerError("permission-denied", message, {
      hint: "run as root, or name your own --token-file and --ca",
      cause,
    });
  });
  if (text?.trim() === "")
    throw new BrokerError("invalid-config", `${path} is empty`, {
      hint: "name the right file with --token-file or --ca",
    });
  if (text !== undefined) return text;
  throw new BrokerError("not-ready", `${path} is not there`, {
    hint: "the server creates its token and certificate at its first start: systemctl enable --now cocoon-net-serve",
  });
}
