// What the file system says when the ledger cannot be opened or written, as errors with the next step.

import { BrokerError, codeOf, hasCode, toBrokerError } from "#core/errors.ts";

export function openFault(thrown: unknown, path: string): BrokerError {
  if (thrown instanceof BrokerError) return thrown;
  const reason = toBrokerError(thrown).message;
  const options = { hint: nextStep(thrown, path), cause: thrown };
  const denied = hasCode(thrown, "EACCES", "EPERM", "EROFS");
  return new BrokerError(
    denied ? "permission-denied" : "system-failure",
    `cannot open the ledger ${path}: ${reason}`,
    options,
  );
}

/** Treating such a ledger as empty could allocate its addresses twice. */
export const unknownFormat = (path: string, reason: string): BrokerError =>
  new BrokerError("unsupported-version", `the ledger ${path} has an unknown format: ${reason}`, {
    hint: "install the release that wrote it; or move the folder away, and the broker rebuilds the ledger from leases.json and the addresses in use",
  });

export function commitFault(thrown: unknown, path: string): BrokerError {
  const reason = toBrokerError(thrown).message;
  const options = { hint: nextStep(thrown, path), cause: thrown };
  return new BrokerError(
    "commit-failed",
    `cannot write the ledger ${path}: ${reason}; nothing was changed`,
    options,
  );
}

function nextStep(thrown: unknown, path: string): string {
  switch (codeOf(thrown)) {
    case "ENOSPC":
    case "EDQUOT":
      return `make room on the file system of ${path}; the broker then recovers without a restart`;
    case "EROFS":
      return `mount the file system of ${path} for writing, or set --state-dir to a folder on another one`;
    case "EACCES":
    case "EPERM":
      return `run as root, or make ${path} writable for the broker's user`;
    default:
      return `check the disk under ${path} (kernel log); the broker recovers when the disk is writable`;
  }
}
