// Why there was no answer from the server of pools and claims, with the next step.

import { BrokerError, asError } from "#core/errors.ts";

/** Codes of Node and OpenSSL for a certificate that is not trusted, or is another's. */
const UNTRUSTED = /^(ERR_TLS_CERT|CERT_|DEPTH_ZERO|SELF_SIGNED|UNABLE_TO_|HOSTNAME_MISMATCH)/;
const NOT_ALLOWED = /^(EACCES|EPERM)$/;

export function unanswered(server: string, thrown: unknown): BrokerError {
  const cause = asError(thrown);
  const code = "code" in cause ? String(cause.code) : "";
  const syscall = "syscall" in cause ? cause.syscall : undefined;
  if (UNTRUSTED.test(code))
    return new BrokerError("invalid-config", `${server} is not trusted: ${cause.message}`, {
      hint: "name the server's certificate with --ca; `cocoon-net kubeconfig` on its machine has it",
      cause,
    });
  if (NOT_ALLOWED.test(code))
    return new BrokerError("permission-denied", `no permission to open the socket ${server}`, {
      hint: "run as root, or name the server's address and your token with --server and --token-file",
      cause,
    });
  if (syscall === "connect" || syscall === "getaddrinfo")
    return new BrokerError(
      "not-ready",
      code === "ENOENT"
        ? `no server of pools and claims runs here: there is no ${server}`
        : `no server answers at ${server}: ${cause.message}`,
      {
        hint: "start it with `systemctl enable --now cocoon-net-serve` or `cocoon-net serve`, or name another with --server",
        cause,
      },
    );
  return new BrokerError("outcome-unknown", `${server} gave no answer: ${cause.message}`, {
    hint: "the request may have succeeded: check with `cocoon-net get`, then repeat",
    cause,
  });
}
