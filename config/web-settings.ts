// Settings of the read-only web page of `daemon` and `serve`.

import * as z from "zod/mini";
import { BrokerError } from "#core/errors.ts";
import { listenAddress, parseListen, path, setting } from "./value-kinds.ts";

const usedBy = ["daemon", "serve"] as const;

export const webSettings = {
  webAddr: setting("text", "web-addr", z._default(listenAddress, ""), {
    placeholder: "address",
    fallback: "no page",
    meaning:
      "Where the read-only web page is served; :PORT means loopback. Any other host needs TLS and a token.",
    usedBy,
  }),
  webTlsCert: setting("text", "web-tls-cert", z.optional(path), {
    placeholder: "path",
    fallback: "none",
    meaning:
      "The page's certificate with its chain (PEM). It must name the host that browsers use.",
    usedBy,
  }),
  webTlsKey: setting("text", "web-tls-key", z.optional(path), {
    placeholder: "path",
    fallback: "none",
    meaning: "The key of --web-tls-cert (PEM).",
    usedBy,
  }),
  webTokenFile: setting("text", "web-token-file", z.optional(path), {
    placeholder: "path",
    fallback: "none; for serve on loopback, its operator token",
    meaning: "File with the token that the page asks for, at least 16 characters.",
    usedBy,
  }),
} as const;

export interface WebConfig {
  readonly webAddr: string;
  readonly webTlsCert?: string | undefined;
  readonly webTlsKey?: string | undefined;
  readonly webTokenFile?: string | undefined;
}

export interface WebListener {
  readonly host: string;
  readonly port: number;
  readonly tls: { readonly cert: string; readonly key: string } | undefined;
  readonly tokenFile: string | undefined;
}

export const isLoopback = (host: string): boolean =>
  /^(localhost|127(\.\d{1,3}){3}|::1)$/.test(host);

/** `undefined` when the page is off. Throws `invalid-config` when the settings would expose it. */
export function webListenerOf(config: WebConfig): WebListener | undefined {
  const { webAddr, webTlsCert: cert, webTlsKey: key, webTokenFile: tokenFile } = config;
  const address = parseListen(webAddr);
  if (address === undefined) return undefined;
  const host = address.host || "127.0.0.1";
  const tls = cert === undefined || key === undefined ? undefined : { cert, key };
  if (tls === undefined && (cert ?? key) !== undefined)
    throw new BrokerError("invalid-config", "the web page has only one of certificate and key", {
      hint: "set both --web-tls-cert and --web-tls-key",
    });
  if (!isLoopback(host) && (tls === undefined || tokenFile === undefined))
    throw new BrokerError(
      "invalid-config",
      `--web-addr ${webAddr} is not loopback, so the page needs TLS and a token`,
      {
        hint: `set --web-tls-cert, --web-tls-key and --web-token-file, or use --web-addr :${address.port} through an SSH tunnel`,
      },
    );
  return { host, port: address.port, tls, tokenFile };
}
