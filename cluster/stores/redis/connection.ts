// One connection to one Redis server. It is never mended: whoever needs it makes another, and knows what got no answer.

import { isIP } from "node:net";
import { createClient } from "redis";
import { BrokerError, asError } from "#core/errors.ts";
import { SECOND, type Millis } from "#core/time.ts";
import { within } from "#io/wait.ts";
import { readBounded } from "#state/read-bounded.ts";
import type { RedisAddress, Server } from "./address.ts";
import { faultOf, unavailable } from "./fault.ts";

const CONNECT_LIMIT = 3 * SECOND;
/** Until the first TCP keepalive. It finds a server that was replaced without a reset, within a new cluster's recovery time. */
const KEEPALIVE = { keepAliveInitialDelay: 2 * SECOND };
/** Commands without an answer on one connection. */
const MAX_WAITING = 10_000;
/** Bytes of a password file or a bundle of certificates. */
const MAX_FILE = 4 * 2 ** 20;

export interface Connection extends Disposable {
  /** For messages. */
  readonly server: string;
  readonly usable: boolean;
  /** Sends commands one behind the other, and answers with all replies. A server that is silent so long loses the connection. */
  send(commands: readonly (readonly string[])[], limit: Millis): Promise<readonly unknown[]>;
}

/** What a server asks of its clients, read anew for each connection: certificates and passwords are renewed. */
export async function readAccess({ tls, files, user, passwordVariable }: RedisAddress) {
  const [ca, cert, key, secret] = await Promise.all(
    (["ca", "cert", "key", "password-file"] as const).map((name) => readOptional(files[name])),
  );
  const password = secret?.trimEnd() ?? variable(passwordVariable);
  return {
    ...(user === undefined ? {} : { username: user }),
    ...(password === undefined ? {} : { password }),
    tls: tls ? { tls: true as const, ca, cert, key } : {},
  };
}
export type Access = Awaited<ReturnType<typeof readAccess>>;

export async function connectTo(
  { host, port }: Server,
  { tls, ...credentials }: Access,
  database = 0,
): Promise<Connection> {
  const server = `${host}:${port}`;
  // Hosted servers choose their certificate by SNI, which must not be an IP address.
  const sni = "tls" in tls && isIP(host) === 0 ? { servername: host } : {};
  const client = createClient({
    socket: {
      host,
      port,
      connectTimeout: CONNECT_LIMIT,
      reconnectStrategy: false,
      ...KEEPALIVE,
      ...tls,
      ...sni,
    },
    ...credentials,
    database,
    RESP: 2,
    commandsQueueMaxLength: MAX_WAITING,
    disableOfflineQueue: true,
    disableClientInfo: true,
    maintNotifications: "disabled",
  });
  // Each command that a broken connection takes with it fails by itself.
  client.on("error", () => undefined);
  try {
    await answered(CONNECT_LIMIT, client.connect());
  } catch (thrown) {
    client.destroy();
    const fault = faultOf(thrown, server);
    throw fault.code === "outcome-unknown" ? unavailable(server, fault.message, thrown) : fault;
  }
  return {
    server,
    get usable() {
      return client.isReady;
    },
    async send(commands, limit) {
      try {
        const replies = commands.map((command) => client.sendCommand([...command]));
        return await answered(limit, Promise.all<unknown>(replies));
      } catch (thrown) {
        if (thrown instanceof Silence) client.destroy();
        throw faultOf(thrown, server);
      }
    },
    [Symbol.dispose]: () => client.destroy(),
  };
}

class Silence extends Error {}

const answered = <Result>(limit: Millis, work: Promise<Result>): Promise<Result> =>
  within(limit, work, () => {
    throw new Silence(`${limit} ms of silence`);
  });

async function readOptional(path: string | undefined): Promise<string | undefined> {
  if (path === undefined) return undefined;
  try {
    const text = await readBounded(path, MAX_FILE);
    if (text === undefined) throw new Error("there is no such file");
    return text;
  } catch (thrown) {
    throw new BrokerError(
      "invalid-config",
      `cannot read ${path}, a file that --store names: ${asError(thrown).message}`,
      {
        cause: thrown,
        hint: "correct the path, or let this process read it",
      },
    );
  }
}

function variable(name: string | undefined): string | undefined {
  if (name === undefined) return undefined;
  const value = process.env[name];
  if (value !== undefined) return value;
  throw new BrokerError(
    "invalid-config",
    `--store takes its password from ${name}, which is not set`,
    {
      hint: "set that variable, or name a file by password-file",
    },
  );
}
