// Access to the data that released builds wrote; fixtures/README.md lists it.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "#test/kit/process.ts";

export const fixturePath = (name: string): string => join(import.meta.dirname, "fixtures", name);

export const fixtureJson = (name: string) => JSON.parse(readFileSync(fixturePath(name), "utf8"));

/** Extracts the content of the archive's one folder into `folder`. */
export const unpack = (name: string, folder: string): Promise<string> =>
  run(["tar", "xzf", fixturePath(name), "--strip-components=1", "-C", folder]);
