// Whether journald reads this process's standard error.

import { fstatSync } from "node:fs";
import { env } from "node:process";

/** A child with another standard error inherits the variable too, so device and inode are compared (systemd.exec(5)). */
export function logsToJournal(): boolean {
  const stream = env["JOURNAL_STREAM"];
  if (stream === undefined) return false;
  const { dev, ino } = fstatSync(2, { bigint: true });
  return stream === `${dev}:${ino}`;
}
