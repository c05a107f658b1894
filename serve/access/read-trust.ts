// Reads the files that say whom the server believes, and how it proves itself.

import { join } from "node:path";
import { BrokerError, asError, toBrokerError } from "#core/errors.ts";
import { readBounded } from "#state/read-bounded.ts";
import { endOf, parseCertificates } from "./certificates.ts";
import type { Credentials } from "./identify.ts";
import { MAX_PEM_BYTES, MAX_TOKENS_BYTES } from "./limits.ts";
import type { KeyPair } from "./make-certificates.ts";
import { ownToken } from "./operator-token.ts";
import { ownCertificate } from "./own-certificate.ts";
import { TokenBook, hashOf, parseTokens } from "./token-book.ts";

export interface TrustSettings {
  /** Of what is made at the first start. */
  readonly folder: string;
  /** What the server's own certificate must be good for. */
  readonly names: readonly string[];
  readonly tokens: string | undefined;
  readonly clientCa: string | undefined;
  readonly requestheaderCa: string | undefined;
  readonly requestheaderAllowedNames: readonly string[];
  readonly requestheaderProjectKey: string;
  readonly tlsCert: string | undefined;
  readonly tlsKey: string | undefined;
}

export interface Trust {
  readonly credentials: Credentials;
  readonly server: KeyPair;
  /** Authorities that clients may have their certificates from (PEM). */
  readonly ca: readonly string[];
}

export interface Surroundings {
  readonly now: () => number;
  readonly tell: (text: string) => void;
  readonly trouble: (error: BrokerError) => void;
}

/** A file that cannot be read is passed to `unreadable`, and grants nothing. */
export async function readTokens(
  { folder, tokens }: TrustSettings,
  { trouble }: Surroundings,
  unreadable: (error: BrokerError) => void,
): Promise<TokenBook> {
  const failed = (thrown: unknown): undefined => {
    unreadable(toBrokerError(thrown));
  };
  const path = tokens ?? join(folder, "tokens");
  const own = await ownToken(folder).catch(failed);
  const text = await readFile(path, MAX_TOKENS_BYTES, tokens !== undefined).catch(failed);
  const entries = parseTokens(text ?? "", path, trouble);
  if (own !== undefined)
    entries.push([hashOf(own), { user: "operator", role: "operator", project: undefined }]);
  return new TokenBook(entries);
}

/** Throws a BrokerError that names the file. */
export async function readTrust(
  settings: TrustSettings,
  { now, tell, trouble }: Surroundings,
  tokens: TokenBook,
): Promise<Trust> {
  const { folder, clientCa, requestheaderCa, tlsCert, tlsKey } = settings;
  if ((tlsCert === undefined) !== (tlsKey === undefined))
    throw new BrokerError(
      "invalid-config",
      "the TLS certificate and its key must be set together",
      {
        hint: "give both --tls-cert and --tls-key, or neither",
      },
    );
  const certificatesOf = async (path: string | undefined) => {
    if (path === undefined) return { pem: "", certificates: [] };
    const pem = await readFile(path, MAX_PEM_BYTES);
    const certificates = parseCertificates(pem, path);
    const end = endOf(certificates, path, now());
    if (end !== undefined) trouble(end);
    return { pem, certificates };
  };
  const clients = await certificatesOf(clientCa);
  const proxies = await certificatesOf(requestheaderCa);
  return {
    credentials: {
      tokens,
      clientCa: clients.certificates,
      requestheaderCa: proxies.certificates,
      allowedNames: settings.requestheaderAllowedNames,
      projectKey: settings.requestheaderProjectKey,
    },
    server:
      tlsKey === undefined
        ? await ownCertificate(folder, settings.names, now(), tell)
        : {
            certificate: (await certificatesOf(tlsCert)).pem,
            key: await readFile(tlsKey, MAX_PEM_BYTES),
          },
    ca: [clients.pem, proxies.pem].filter((pem) => pem !== ""),
  };
}

async function readFile(path: string, maxBytes: number, mustBe = true): Promise<string> {
  const hint = "correct the setting, or put the file there";
  const text = await readBounded(path, maxBytes).catch((cause: unknown) => {
    const message = `${path} cannot be read: ${asError(cause).message}`;
    throw new BrokerError("invalid-config", message, { hint, cause });
  });
  if (text !== undefined || !mustBe) return text ?? "";
  throw new BrokerError("invalid-config", `${path} is not there`, { hint });
}
