// seen-moves.json: what the node has seen in the store, and a restore may take from the store again.

import * as z from "zod/mini";
import { formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import type { RecordedBlock } from "#core/moves/restore.ts";
import { readAs } from "#cluster/records.ts";
import type { Revision } from "#cluster/store.ts";
import { writeJsonFile } from "#state/json-file.ts";
import { readBoundedSync } from "#state/read-bounded.ts";

/** Room for 65,536 blocks of nodes with long names. */
const MAX_BYTES = 32 * 1024 * 1024;

export interface SeenStore {
  readonly cluster: string;
  /** The node that took the last step of a move, and the revision of that step. */
  readonly by: string;
  readonly revision: Revision;
  /** The last nodes to which an address went. */
  readonly nodes: readonly string[];
  /** The other nodes' blocks. One that has left the store stays here until its owner is known to have released it. */
  readonly blocks: readonly RecordedBlock[];
  /** The revision of the newest block. */
  readonly highest: Revision;
}

const revisionText = z.string().check(z.regex(/^\d{1,20}$/));
/** Release 0.3.0 wrote the first four fields. */
const schema = z.object({
  cluster: z.string(),
  by: z.string(),
  revision: revisionText,
  nodes: z.array(z.string()),
  blocks: z._default(
    z.array(
      z.object({ node: z.string(), epoch: z.number(), prefix: z.string(), revision: revisionText }),
    ),
    [],
  ),
  highest: z._default(revisionText, "0"),
});

export const nothingSeen = (cluster: string, by: string): SeenStore => ({
  cluster,
  by,
  revision: 0n,
  nodes: [],
  blocks: [],
  highest: 0n,
});

/** Undefined for a missing file, and for one that `trouble` is called about. */
export function readSeenStore(
  path: string,
  trouble: (thrown: unknown) => void,
): SeenStore | undefined {
  try {
    const text = readBoundedSync(path, MAX_BYTES);
    if (text === undefined) return undefined;
    const read = readAs(schema, text);
    if ("fault" in read) throw new Error(`${path} is damaged`);
    const { revision, highest, blocks } = read.value;
    return {
      ...read.value,
      revision: BigInt(revision),
      highest: BigInt(highest),
      blocks: blocks.flatMap((block) => {
        const prefix = parsePrefix(block.prefix);
        return prefix === undefined ? [] : { ...block, prefix, revision: BigInt(block.revision) };
      }),
    };
  } catch (thrown) {
    trouble(thrown);
    return undefined;
  }
}

export const writeSeenStore = (path: string, seen: SeenStore): Promise<void> =>
  writeJsonFile(path, {
    ...seen,
    revision: String(seen.revision),
    highest: String(seen.highest),
    blocks: seen.blocks.map(({ node, epoch, prefix, revision }) => ({
      node,
      epoch,
      prefix: formatPrefix(prefix),
      revision: String(revision),
    })),
  });
