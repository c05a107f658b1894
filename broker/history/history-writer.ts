// Queues history entries in memory and writes them in the background, so that no commit waits for the history.

import { asError } from "#core/errors.ts";
import { oneAtATime } from "#core/one-at-a-time.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { TokenBuckets } from "#broker/dhcp/token-buckets.ts";
import { type Retention, SegmentWriter, type Stream } from "./segments.ts";

/** Entries of one stream that may wait: every lease of a /16 can end at once. */
const MAX_QUEUED = 70_000;
/** Over the whole retention time, one client may fill about this part of the history. */
const CLIENT_SHARE = 1 / 64;
const ENTRY_BYTES = 256;

export interface HistoryWriter {
  /** Never throws. Entries beyond the client's budget displace only other such entries. */
  add(stream: Stream, entry: object, client?: string): void;
  /** Writes what is queued. Never rejects. */
  flush(): Promise<void>;
}

/** `lost` is called with the reason whenever entries are dropped. */
export function createHistoryWriter(
  retention: Retention,
  now: () => Millis,
  lost: (reason: string) => void,
): HistoryWriter {
  const open = (stream: Stream): { queue: object[]; files: SegmentWriter } => ({
    queue: [],
    files: new SegmentWriter(retention, stream),
  });
  const streams = {
    holdings: open("holdings"),
    events: open("events"),
    use: open("use"),
    excess: open("excess"),
  };
  const allowance = (retention.maxBytes * CLIENT_SHARE) / ENTRY_BYTES;
  const budgets = new TokenBuckets({
    burst: 64,
    perSecond: allowance / (retention.maxAge / SECOND),
    keys: 8_192,
  });
  const inTurn = oneAtATime();

  async function write(): Promise<void> {
    for (const { queue, files } of Object.values(streams))
      await files
        .append(queue.splice(0), now())
        .catch((thrown: unknown) => lost(asError(thrown).message));
  }

  return {
    add(stream, entry, client) {
      if (retention.maxBytes === 0) return;
      const { queue } =
        streams[client === undefined || budgets.take(client, now()) ? stream : "excess"];
      if (queue.length < MAX_QUEUED) queue.push(entry);
      else lost(`more than ${MAX_QUEUED} entries wait for the disk`);
    },
    flush: () => inTurn(write),
  };
}
