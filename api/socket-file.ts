// A server's socket as a file: its folder, what is left of a dead broker, and listening with mode 0600.

import { once } from "node:events";
import { chmodSync, lstatSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { type Server as NetServer, createConnection } from "node:net";
import { dirname, join } from "node:path";
import { BrokerError, asError, hasCode } from "#core/errors.ts";

/** sun_path in sys/un.h has 108 bytes, one of them the closing zero. */
export const MAX_SOCKET_PATH_BYTES = 107;
/** How long a listener on the socket may take to accept before it is held to be alive. */
const PROBE_LIMIT_MS = 1_000;

/** Whose socket it is, for messages. */
export interface SocketOwner {
  readonly name: string;
  readonly flag: string;
  /** What to do about another one that is there already. */
  readonly hint: string;
}
const broker: SocketOwner = {
  name: "a broker",
  flag: "--socket",
  hint: "check it with `cocoon-net status` and stop it, or pass another --socket and --state-dir",
};

/**
 * Listens on `path` with mode 0600 and answers with what removes the file again. A socket that nobody listens on is
 * replaced; a live one is `already-running`. The socket is bound in a private folder and renamed into place, so that it
 * never stands there with a wider mode, and is ready when it appears.
 */
export async function listenOnSocket(
  server: NetServer,
  path: string,
  owner = broker,
): Promise<() => void> {
  makeFolder(dirname(path), owner);
  await refuseLive(path, owner);
  const nursery = privateFolder(path, owner);
  const born = join(nursery, "s");
  try {
    if (Math.max(Buffer.byteLength(born), Buffer.byteLength(path)) > MAX_SOCKET_PATH_BYTES) {
      throw new BrokerError(
        "invalid-config",
        `the socket's path ${path} is too long for the kernel`,
        {
          hint: `choose one of at most ${MAX_SOCKET_PATH_BYTES - 16} bytes with ${owner.flag}`,
        },
      );
    }
    await once(server.listen({ path: born }), "listening").catch((cause: unknown) => {
      throw listenError(path, cause, owner);
    });
    chmodSync(born, 0o600);
    renameSync(born, path);
  } finally {
    rmSync(nursery, { recursive: true, force: true });
  }
  const inode = lstatSync(path).ino;
  // A successor may have put its own socket there meanwhile.
  return () => {
    if (lstatSync(path, { throwIfNoEntry: false })?.ino === inode) rmSync(path, { force: true });
  };
}

function privateFolder(path: string, owner: SocketOwner): string {
  try {
    return mkdtempSync(join(dirname(path), ".s"));
  } catch (cause) {
    throw listenError(path, cause, owner);
  }
}

/** Whether anybody accepts connections on the socket. */
export async function isListening(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = createConnection({ path });
    const answer = (alive: boolean) => {
      probe.destroy();
      resolve(alive);
    };
    probe.setTimeout(PROBE_LIMIT_MS, () => answer(true));
    probe.once("connect", () => answer(true));
    // EAGAIN: its queue is full, so somebody made it and lives.
    probe.once("error", (error) => answer(hasCode(error, "EAGAIN")));
  });
}

async function refuseLive(path: string, { name, flag, hint }: SocketOwner): Promise<void> {
  const found = lstatSync(path, { throwIfNoEntry: false });
  if (found === undefined) return;
  if (!found.isSocket()) {
    throw new BrokerError("invalid-config", `${path} exists and is not a socket`, {
      hint: `remove it, or choose another path with ${flag}`,
    });
  }
  if (await isListening(path)) {
    throw new BrokerError("already-running", `${name} is already listening on ${path}`, { hint });
  }
}

function makeFolder(folder: string, { flag }: SocketOwner): void {
  try {
    mkdirSync(folder, { recursive: true, mode: 0o755 });
  } catch (cause) {
    throw new BrokerError(
      "permission-denied",
      `the folder ${folder} of the socket cannot be made: ${asError(cause).message}`,
      {
        hint: `run as root, or choose another path with ${flag}`,
        cause,
      },
    );
  }
}

function listenError(path: string, cause: unknown, { flag }: SocketOwner): BrokerError {
  const kind = hasCode(cause, "EACCES", "EPERM", "EROFS") ? "permission-denied" : "system-failure";
  return new BrokerError(kind, `cannot listen on ${path}: ${asError(cause).message}`, {
    hint: `run as root, or choose another path with ${flag}`,
    cause,
  });
}
