// What the file system says when the store cannot be written, as an error with the next step.

import { BrokerError, asError } from "#core/errors.ts";

const NO_ROOM = ["ENOSPC", "EDQUOT"];
const NO_RIGHT = ["EROFS", "EACCES", "EPERM"];

/** `isInDoubt`: the next start may find on the disk what was to be written. */
export function writeFault(thrown: unknown, path: string, isInDoubt: boolean): BrokerError {
  const failed = `cannot write the store ${path}: ${asError(thrown).message}`;
  const code = thrown instanceof Error && "code" in thrown ? String(thrown.code) : "";
  const hint = NO_ROOM.includes(code)
    ? `make room on the file system of ${path}; the store then recovers by itself`
    : NO_RIGHT.includes(code)
      ? `run as root, and mount the file system of ${path} for writing`
      : `check the disk under ${path} (kernel log); the store recovers when the disk is writable`;
  const options = { hint, cause: thrown };
  if (isInDoubt) return new BrokerError("outcome-unknown", failed, options);
  const isRefusal = [...NO_ROOM, ...NO_RIGHT].includes(code);
  return new BrokerError(
    isRefusal ? "store-refused" : "store-unavailable",
    `${failed}; nothing was changed`,
    options,
  );
}
