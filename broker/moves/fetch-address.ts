// Fetches a VM's address from another node. The VM waits only briefly for the old node, and then takes an ordinary address.

import type { Ip } from "#core/address/address.ts";
import type { Claim } from "#core/decide/keep-address.ts";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import { oneAtATime } from "#core/one-at-a-time.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { batched } from "#cluster/batched-store.ts";
import { moveAddress } from "#cluster/moves/make-move.ts";
import type { CloudHands } from "#cluster/reclaim/cloud-hands.ts";
import { within } from "#io/wait.ts";
import type { Joined } from "#broker/cluster/joined.ts";

/** Between two looks at a move of whose end nobody has told. */
const PERIOD: Millis = SECOND / 10;
const LONGEST_PERIOD: Millis = 3 * SECOND;
/** The old node has this long to let go. A VM that runs has no other address to take. */
const RELEASE = { starting: 5 * SECOND, running: 30 * SECOND } as const;
/** For the store, and then for the old node. In a cloud, the first check starts a process and asks the cloud. */
const PATIENCE = { local: 7 * SECOND, cloud: 20 * SECOND } as const;
/** Each move in a cloud has a process of its own, and the cloud changes an interface once at a time. */
const IN_CLOUD_AT_ONCE = 4;

export interface FetchOptions {
  readonly node: string;
  readonly isCloud: boolean;
  readonly joined: () => Pick<Joined, "central" | "ended"> | undefined;
  readonly openHands: () => CloudHands & Disposable;
  /** Takes a listener for the moves that may have ended. */
  readonly onEnd?: (listener: (ip: Ip) => void) => void;
  /** Never steps back. */
  readonly now: () => Millis;
}

type Outcome = Promise<BrokerError | undefined>;
/** Resolves when the address is served here or on the node `to`, or with the reason why the VM should wait no longer. */
export type FetchAddress = (ip: Ip, claim: Claim & { readonly to?: string }) => Outcome;

interface Running {
  readonly done: Outcome;
  isReleased: boolean;
  /** Its node is dead. The running nodes may take longer to answer than a VM waits for an old node. */
  isOrphaned?: boolean;
  news?: AbortController;
}

export function addressFetcher(options: FetchOptions): FetchAddress {
  const { node, now, isCloud } = options;
  const lanes = Array.from({ length: IN_CLOUD_AT_ONCE }, oneAtATime);
  let count = 0;

  /** A move may outlast the VM's wait. The next try joins it. */
  const running = new Map<Ip, Running>();
  options.onEnd?.((ip) => running.get(ip)?.news?.abort("ended"));

  function begin(
    { central, ended: signal }: Pick<Joined, "central" | "ended">,
    ip: Ip,
    claim: Claim,
  ): Running {
    const { promise: done, resolve } = Promise.withResolvers<BrokerError | undefined>();
    const state: Running = { done, isReleased: false };
    running.set(ip, state);
    const move = async (): Promise<undefined> => {
      using hands = options.openHands();
      await moveAddress(
        {
          central: batched(central),
          hands,
          now,
          signal,
          // The looks of many moves must not take the time that the nodes need to make them.
          get period() {
            return Math.min(PERIOD * running.size ** 2, LONGEST_PERIOD);
          },
          news: () => (state.news = new AbortController()).signal,
          releaseLimit: claim.follows === undefined ? RELEASE.starting : RELEASE.running,
          asking: () => void (state.isOrphaned = true),
          began: (step) => void (state.isReleased = step !== "releasing"),
        },
        { ip, to: node, ...claim },
      );
    };
    const outcome = move().catch(toBrokerError);
    resolve(outcome.finally(() => running.delete(ip)));
    return state;
  }

  async function fetch(ip: Ip, claim: Claim): Outcome {
    const joined = options.joined();
    if (joined === undefined) return unreachable();
    const state = running.get(ip) ?? begin(joined, ip, claim);
    const limit = PATIENCE[isCloud ? "cloud" : "local"];
    return within(limit, state.done, () =>
      state.isReleased || state.isOrphaned === true ? state.done : tooSlow(),
    );
  }

  return (ip, claim) =>
    (isCloud && lanes[count++ % lanes.length]?.(() => fetch(ip, claim))) || fetch(ip, claim);
}

const unreachable = (): BrokerError =>
  new BrokerError("store-unavailable", "the central store does not answer");

const tooSlow = (): BrokerError =>
  new BrokerError("not-ready", "the central store or the old node does not answer in time");
