// Where a command puts a copy: into a file, or to standard output.

import { Argument } from "commander";
import type { Context } from "./context.ts";

const STANDARD_OUTPUT = "-";

export const copyDestination = (): Argument =>
  new Argument("<path>", "the file, replaced once the backup is complete; - is standard output");

export async function giveCopy(
  { terminal }: Context,
  path: string,
  copy: string,
  write: (path: string, copy: string) => Promise<void>,
): Promise<void> {
  if (path === STANDARD_OUTPUT) terminal.out(copy);
  else await write(path, copy);
}
