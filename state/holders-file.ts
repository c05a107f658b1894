// holders.json: the addresses that ARP has shown behind the bridge's ports. A paused holder cannot show them again after a restart.

import { join } from "node:path";
import * as z from "zod/mini";
import { readJsonFile, writeJsonFile } from "./json-file.ts";

export const HOLDERS_FILE = "holders.json";
const MAX_BYTES = 4 << 20;

const schema = z.object({
  /** A port's index means nothing in another boot. */
  boot: z.number(),
  holders: z.array(z.object({ port: z.number(), mac: z.string(), ip: z.string() })),
});
type Holders = Readonly<z.infer<typeof schema>["holders"]>;

interface HoldersFile {
  /** A damaged file, or one of another boot, is empty. */
  read(): Promise<Holders>;
  write(holders: Holders): Promise<void>;
}

export function holdersFile(stateDir: string, boot: number): HoldersFile {
  const path = join(stateDir, HOLDERS_FILE);
  return {
    async read() {
      const stored = await readJsonFile(path, schema, MAX_BYTES);
      return stored?.boot === boot ? stored.holders : [];
    },
    write: (holders) => writeJsonFile(path, { boot, holders }),
  };
}
