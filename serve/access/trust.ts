// Whom the server believes and how it proves itself, kept up to date: read anew when a file changes, and on SIGHUP.

import { type Stats, unwatchFile, watchFile } from "node:fs";
import { join } from "node:path";
import { OPERATOR_TOKEN_FILE } from "#api/server-files.ts";
import { toBrokerError } from "#core/errors.ts";
import { HOUR } from "#core/time.ts";
import { LOOK_EVERY } from "./limits.ts";
import {
  type Surroundings,
  type Trust,
  type TrustSettings,
  readTokens,
  readTrust,
} from "./read-trust.ts";

export interface KeptTrust extends Disposable {
  current(): Trust;
  /** Reads all again. Faults are logged. Unreadable certificates stay as they were; unreadable tokens are revoked. */
  reload(): Promise<void>;
}

/** `secure` installs new certificates and may throw. `reloaded` gets the state in force after each reload. */
export async function keepTrust(
  settings: TrustSettings,
  surroundings: Surroundings,
  { secure, reloaded }: Readonly<Record<"secure" | "reloaded", (trust: Trust) => void>>,
): Promise<KeptTrust> {
  const first = await readTokens(settings, surroundings, (error) => {
    throw error;
  });
  let trust = await readTrust(settings, surroundings, first);
  let reading = Promise.resolve();
  const reload = (): Promise<void> =>
    (reading = reading.then(async () => {
      // A faulty certificate must not delay a revocation.
      const tokens = await readTokens(settings, surroundings, surroundings.trouble);
      trust = { ...trust, credentials: { ...trust.credentials, tokens } };
      try {
        const next = await readTrust(settings, surroundings, tokens);
        secure(next);
        trust = next;
      } catch (thrown) {
        surroundings.trouble(toBrokerError(thrown));
      }
      reloaded(trust);
    }));
  const { folder, tokens = join(folder, "tokens"), ...files } = settings;
  const paths = [tokens, join(folder, OPERATOR_TOKEN_FILE)].concat(
    [files.clientCa, files.requestheaderCa, files.tlsCert, files.tlsKey].filter(
      (path) => path !== undefined,
    ),
  );
  // The first look at a file that is not there is told as well, and every reading.
  const onChange = (now: Stats, before: Stats) =>
    now.ctimeMs === before.ctimeMs ? undefined : void reload();
  // By looking, not by inotify: Kubernetes replaces the folders behind links, and no event is of the link.
  for (const path of paths) watchFile(path, { interval: LOOK_EVERY, persistent: false }, onChange);
  // Our own certificate changes by the passing of time alone.
  const renewal = setInterval(() => void reload(), HOUR).unref();
  return {
    current: () => trust,
    reload,
    [Symbol.dispose]() {
      clearInterval(renewal);
      for (const path of paths) unwatchFile(path, onChange);
    },
  };
}
