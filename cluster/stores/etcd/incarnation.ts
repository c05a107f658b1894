// Notices that etcd was put back to a copy of an earlier time: it then knows less than it has told. Nobody may write to it, for
// what was given out since would be given out again.

import { BrokerError } from "#core/errors.ts";
import type { Revision } from "#cluster/store.ts";
import type { Reply } from "./wire.ts";

interface Answer {
  readonly header: Reply<"Header"> | null;
}

export interface Incarnation {
  /** Passes on the answer, which must be as new as all that came before it was asked for. */
  follow<T extends Answer>(ask: () => Promise<T>): Promise<T>;
  /** Something that etcd had acknowledged is not there. */
  lost(): BrokerError;
  /** Throws once something was lost. */
  check(): void;
}

export const revisionOf = ({ header }: Answer): Revision => BigInt(header?.revision ?? 0);

export function createIncarnation(): Incarnation {
  let highest = 0n;
  let loss: BrokerError | undefined;
  const lost = (): BrokerError => {
    loss ??= new BrokerError(
      "store-refused",
      `etcd has lost what it acknowledged up to revision ${highest}: it was restored from an older backup`,
      { hint: "compare the store with what the nodes have, then restart its clients" },
    );
    return loss;
  };
  return {
    lost,
    async follow(ask) {
      const before = highest;
      const answer = await ask();
      const revision = revisionOf(answer);
      if (revision < before) lost();
      if (revision > highest) highest = revision;
      return answer;
    },
    check() {
      if (loss !== undefined) throw loss;
    },
  };
}
