// Decides who may read the page: by the Host header and by the token.

import { type X509Certificate, hash, timingSafeEqual } from "node:crypto";
import { isIP } from "node:net";
import { isLoopback } from "#config/web-settings.ts";
import { BrokerError, asError } from "#core/errors.ts";
import { readBounded } from "#state/read-bounded.ts";

const MAX_FILE_BYTES = 256 * 1_024;

/** Stops DNS rebinding. The port may differ, as it does behind an SSH tunnel. */
export function isOwnHost(header: string, certificate: X509Certificate | undefined): boolean {
  const [, literal, name = literal] =
    /^(?:\[([\da-f:]+)\]|([\w.-]+))(?::\d+)?$/.exec(header.toLowerCase()) ?? [];
  if (name === undefined) return false;
  if (isLoopback(name)) return true;
  return (
    (isIP(name) === 0 ? certificate?.checkHost(name) : certificate?.checkIP(name)) !== undefined
  );
}

export const hasToken = (authorization: string, token: string): boolean =>
  timingSafeEqual(
    hash("sha256", authorization, "buffer"),
    hash("sha256", `Bearer ${token}`, "buffer"),
  );

/** Throws `invalid-config`. */
export async function readToken(path: string): Promise<string> {
  const token = (await readSecret(path)).trim();
  if (/^[!-~]{16,}$/.test(token)) return token;
  throw new BrokerError("invalid-config", `${path} holds no token of at least 16 characters`, {
    hint: "write one with: openssl rand -hex 32",
  });
}

/** Throws `invalid-config`. */
export async function readSecret(path: string): Promise<string> {
  const text = await readBounded(path, MAX_FILE_BYTES).catch(asError);
  if (typeof text === "string") return text;
  throw new BrokerError(
    "invalid-config",
    `the web page cannot read ${path}: ${text?.message ?? "no such file"}`,
    {
      hint: "check --web-tls-cert, --web-tls-key and --web-token-file",
    },
  );
}
