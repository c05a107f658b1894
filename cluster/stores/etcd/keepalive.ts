// The one stream over which all sessions are kept alive.

import type { Millis } from "#core/time.ts";
import { isServiceError, needsLogin } from "./failure.ts";
import type { Members, Stream } from "./members.ts";

export interface Keepalive {
  /** For how many seconds etcd holds the lease from now on: 0 when it does not know it. Rejects where it does not answer in time. */
  renew(lease: string, limit: Millis): Promise<number>;
}

/** What waits for an answer on one stream, by lease. */
interface Line {
  readonly stream: Stream<"LeaseKeepAlive">;
  readonly waiting: Map<string, (seconds: number) => void>;
  readonly broken: Promise<never>;
  readonly end: (reason: string) => void;
}

export function createKeepalive(members: Members, signal: AbortSignal): Keepalive {
  let line: Promise<Line> | undefined;

  async function connect(): Promise<Line> {
    const stream = await members.stream("LeaseKeepAlive", signal);
    const waiting: Line["waiting"] = new Map();
    const { promise: broken, reject } = Promise.withResolvers<never>();
    // Nobody may be waiting when it breaks.
    broken.catch(() => undefined);
    const end = (reason: string): void => {
      reject(new Error(reason));
      stream.leave();
    };
    stream.frames
      .on("data", ({ ID, TTL }: { ID: string; TTL: string }) => waiting.get(ID)?.(Number(TTL)))
      .on("error", (error) => (isExpired(error) ? reject(error) : end(error.message)))
      .on("status", ({ code }: { code: number }) => {
        if (code === 0) end("etcd ended the stream");
      });
    return { stream, waiting, broken, end };
  }

  async function renew(lease: string, limit: Millis): Promise<number> {
    const mine = (line ??= connect());
    let timer: NodeJS.Timeout | undefined;
    try {
      const { stream, waiting, broken, end } = await mine;
      const { promise: answered, resolve } = Promise.withResolvers<number>();
      timer = setTimeout(end, limit, `no answer within ${limit} ms`);
      waiting.set(lease, resolve);
      stream.frames.write({ ID: lease });
      const seconds = await Promise.race([answered, broken]);
      waiting.delete(lease);
      return seconds;
    } catch (thrown) {
      // The next one to ask goes to another member.
      if (line === mine) line = undefined;
      throw thrown;
    } finally {
      clearTimeout(timer);
    }
  }

  return {
    // etcd 3.6 and late 3.5 check the stream's token at each renewal. The next stream logs in again.
    renew: (lease, limit) =>
      renew(lease, limit).catch((thrown: unknown) => {
        if (isExpired(thrown)) return renew(lease, limit);
        throw thrown;
      }),
  };
}

const isExpired = (thrown: unknown): boolean => isServiceError(thrown) && needsLogin(thrown);
