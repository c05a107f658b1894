// Task: keeps on disk the last step of a move that the node has seen. A store that lacks this step was rolled back.

import { randomUUID } from "node:crypto";
import * as z from "zod/mini";
import { BrokerError } from "#core/errors.ts";
import { SECOND } from "#core/time.ts";
import type { KnownMove } from "#cluster/moves/read-moves.ts";
import { lastStep, lastStepSchema, nodesInMarker } from "#cluster/moves/rollback.ts";
import { readAs } from "#cluster/records.ts";
import type { Condition, Entry, KeyChange } from "#cluster/store.ts";
import { readJsonFile, writeJsonFile } from "#state/json-file.ts";
import type { Joined } from "#broker/cluster/joined.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";

const MAX_NAMES = 256;
const MAX_BYTES = 128 * 1024;

const schema = z.object({
  cluster: z.string(),
  /** The node that took the last step, and the revision of that step. */
  by: z.string(),
  revision: z.string().check(z.regex(/^\d+$/)),
  /** The last nodes to which an address went. */
  nodes: z.array(z.string()),
});
type Seen = z.infer<typeof schema>;

type Membership = Pick<Joined, "central" | "member">;

export interface Rollback {
  readonly marker: Entry;
  /** Present while this node has yet to compare its addresses. Call it after the comparison. */
  readonly confirm: (() => Promise<void>) | undefined;
}

export interface RollbackWatch extends Keeper {
  /** The store's last rollback. Writes the marker if no other node has. Throws `stale-call` if another node was faster. */
  check(joined: Membership): Promise<Rollback | undefined>;
  note(moves: readonly KnownMove[]): void;
}

interface RollbackOptions {
  readonly node: string;
  readonly path: string;
  readonly noticed: () => void;
  /** The file cannot be read or written. */
  readonly trouble: (thrown: unknown) => void;
}

export function watchRollback({ node, path, noticed, trouble }: RollbackOptions): RollbackWatch {
  let seen: Seen | undefined;
  let loaded: Promise<unknown> | undefined;
  const keeper = createKeeper({
    name: "seen moves",
    settle: SECOND / 4,
    longestRest: SECOND,
    trouble,
    look: async () => (seen === undefined ? undefined : writeJsonFile(path, seen)),
  });

  async function load(): Promise<void> {
    seen = await readJsonFile(path, schema, MAX_BYTES, () => new Error(`${path} is damaged`));
  }

  function remember(next: Seen, targets: readonly string[]): void {
    const nodes = [...new Set([...next.nodes, ...targets])].slice(-MAX_NAMES);
    const before = JSON.stringify(seen);
    seen = { ...next, nodes };
    if (JSON.stringify(seen) !== before) keeper.touch();
  }

  async function check(joined: Membership): Promise<Rollback | undefined> {
    await (loaded ??= load().catch(trouble));
    const { store, keys } = joined.central;
    const { cluster } = joined.member;
    const own = keys.rollbackCheck(node);
    const { by = node, revision = "0", nodes = [] } = seen?.cluster === cluster ? seen : {};
    const asked = [keys.lastMove, keys.lastMoveBy(by), keys.rollback, own];
    const [last, lastSeen, marker, checked] = await store.get(asked);
    const is = marker?.revision ?? "absent";
    const isPending = marker !== undefined && (checked?.revision ?? 0n) < marker.revision;
    const isBehind = (lastSeen?.revision ?? 0n) < BigInt(revision);
    const named = isPending ? nodesInMarker(marker) : [];
    if (isBehind && !(isPending && nodes.every((name) => name === node || named.includes(name)))) {
      const value = JSON.stringify({ nodes: [...new Set([...nodesInMarker(marker), ...nodes])] });
      // A second restore of the same backup must be noticed too.
      const changes = [{ key: keys.rollback, value }, ...lastStep(joined.central, node, node)];
      await write(joined, { key: keys.rollback, is }, changes);
      seen = undefined;
      noticed();
      return check(joined);
    }
    const step = readAs(lastStepSchema, last?.value ?? "");
    if (last !== undefined && "value" in step) {
      const next = { cluster, by: step.value.by, revision: String(last.revision), nodes };
      remember(next, [step.value.to]);
    }
    const confirm = (): Promise<void> =>
      write(joined, { key: keys.rollback, is }, [{ key: own, value: "{}" }]);
    return marker && { marker, confirm: isPending ? confirm : undefined };
  }

  return {
    ...keeper,
    check,
    note(moves) {
      const targets = moves.map(({ move }) => move.to.node);
      if (seen !== undefined) remember(seen, targets);
    },
  };
}

async function write(
  { central, member }: Membership,
  condition: Condition,
  changes: readonly KeyChange[],
): Promise<void> {
  const conditions = [member.fence, condition];
  const { made } = await central.store.transaction({ id: randomUUID(), conditions, changes });
  if (!made) throw new BrokerError("stale-call", "the record of the store's restore has changed");
}
