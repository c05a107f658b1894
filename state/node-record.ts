// kubernetes.json: the pool's subnet came from the Node's podCIDR, and the API server confirmed it in this boot.

import { join } from "node:path";
import * as z from "zod/mini";
import { readJsonFile, writeJsonFile } from "./json-file.ts";

export const NODE_RECORD_FILE = "kubernetes.json";
const MAX_BYTES = 4_096;

const schema = z.object({
  subnet: z.string(),
  confirmedInBoot: z.optional(z.string()),
  /** The Node was gone, or had another range, when the API server last answered. */
  lost: z.optional(z.boolean()),
  /** The node was set up by a release that serves IPv6 podCIDRs. */
  takesIpv6: z.optional(z.boolean()),
});
export type NodeRecord = z.infer<typeof schema>;

/** A damaged file confirms nothing, so the broker asks the API server and writes it again. */
export const readNodeRecord = (stateDir: string): Promise<NodeRecord | undefined> =>
  readJsonFile(join(stateDir, NODE_RECORD_FILE), schema, MAX_BYTES).catch(() => undefined);

export const writeNodeRecord = (stateDir: string, record: NodeRecord): Promise<void> =>
  writeJsonFile(join(stateDir, NODE_RECORD_FILE), record);
