// Whether this server should be sent requests: it knows what the store had when it was asked, and is not about to end.

import { BrokerError, inWords } from "#core/errors.ts";
import { SECOND } from "#core/time.ts";
import { within } from "#io/wait.ts";

/** A store that takes longer to answer is as good as none. */
const FRESH_LIMIT = 2 * SECOND;

/** The answer says why not, or is undefined. `fresh` resolves once list and watch have caught up with the store. */
export function createReadiness(fresh: () => Promise<void>, ending: AbortSignal) {
  let asking: Promise<string | undefined> | undefined;
  const ask = async (): Promise<string | undefined> => {
    try {
      await within(FRESH_LIMIT, fresh(), () => {
        throw new BrokerError("store-unavailable", "the store has not answered in time");
      });
      return undefined;
    } catch (thrown) {
      return inWords(thrown);
    } finally {
      asking = undefined;
    }
  };
  // However many ask, the store is asked once at a time.
  return async (): Promise<string | undefined> =>
    ending.aborted ? "the server is shutting down" : (asking ??= ask());
}
