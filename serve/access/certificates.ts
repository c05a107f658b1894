// Certificates from files: authorities that we believe, each set for a purpose of its own, and what others made for us.

import { X509Certificate } from "node:crypto";
import { BrokerError, asError } from "#core/errors.ts";
import { WARN_BEFORE } from "./limits.ts";

const BLOCK = /-----BEGIN CERTIFICATE-----[\s\S]+?-----END CERTIFICATE-----/g;

/** Throws `invalid-config` where there is no certificate, or one that cannot be read. */
export function parseCertificates(pem: string, path: string): readonly X509Certificate[] {
  const hint = "give a file with at least one whole certificate (PEM)";
  try {
    const found = (pem.match(BLOCK) ?? []).map((block) => new X509Certificate(block));
    if (found.length > 0) return found;
  } catch (cause) {
    const message = `a certificate in ${path} cannot be read: ${asError(cause).message}`;
    throw new BrokerError("invalid-config", message, { hint, cause });
  }
  throw new BrokerError("invalid-config", `${path} has no certificate`, { hint });
}

/**
 * Whether one of them signed it, itself, and it is valid now. TLS has checked the certificate too, but against all sets at once; and the
 * chain that a client sends along may name an authority that signed nothing in it.
 */
export const isIssuedBy = (
  certificate: X509Certificate,
  authorities: readonly X509Certificate[],
  now: number,
): boolean =>
  Date.parse(certificate.validFrom) <= now &&
  now < Date.parse(certificate.validTo) &&
  authorities.some(
    (authority) => certificate.checkIssued(authority) && certificate.verify(authority.publicKey),
  );

/** What to say when one of the file's certificates has ended, or soon will. */
export function endOf(
  certificates: readonly X509Certificate[],
  path: string,
  now: number,
): BrokerError | undefined {
  const ending = certificates.find(({ validTo }) => Date.parse(validTo) < now + WARN_BEFORE);
  if (ending === undefined) return undefined;
  const message = `a certificate in ${path} is good until ${ending.validTo}, and is rejected afterwards`;
  return new BrokerError("invalid-config", message, {
    hint: "replace the file; the server reloads it automatically",
  });
}
