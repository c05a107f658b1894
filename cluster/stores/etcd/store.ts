// The central store in etcd: the port's methods, each as one question.

import { BrokerError } from "#core/errors.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { checkTransaction } from "#cluster/check-transaction.ts";
import {
  type Entry,
  MAX_OPERATIONS,
  MAX_PAGE,
  type Observed,
  type Outcome,
  type Revision,
  type Session,
  type Store,
  type StoreSurroundings,
  type Transaction,
} from "#cluster/store.ts";
import type { EtcdAddress } from "./address.ts";
import { connect, credentialsOf, passwordOf } from "./connect.ts";
import { isDenied, isOutOfRange, isWithoutLease } from "./failure.ts";
import { createIncarnation, revisionOf } from "./incarnation.ts";
import { createKeepalive } from "./keepalive.ts";
import { keepMarks } from "./marks.ts";
import { createLogin } from "./login.ts";
import { createMembers } from "./members.ts";
import { keepSession } from "./sessions.ts";
import { createSpace } from "./space.ts";
import { tlsMismatch } from "./tls-mismatch.ts";
import { decidedBy, firstOf, readOf, requestOf } from "./transaction.ts";
import { usageByMetrics, usageReader } from "./usage.ts";
import { subscribeTo, watch } from "./watch.ts";

/** Connects when it is first used: a store that does not answer keeps nobody from starting. */
export async function openEtcdStore(
  address: EtcdAddress,
  surroundings: StoreSurroundings,
): Promise<Store & Required<Pick<CentralStore, "subscribe" | "usage" | "requireIntact">>> {
  const { clock, trouble } = surroundings;
  // A file that cannot be read is told now, not when the store is needed.
  await Promise.all([credentialsOf(address), passwordOf(address)]);
  const login = createLogin(address.login?.user, () => passwordOf(address));
  const members = createMembers(
    address.members,
    (member) => connect(address, member),
    login,
    (member) => tlsMismatch(address, member),
  );
  const usageOf = usageReader(address);
  const closing = new AbortController();
  const { signal } = closing;
  const keepalive = createKeepalive(members, signal);
  const space = createSpace(address.prefix);
  const incarnation = createIncarnation();
  const marks = keepMarks(async (seconds) => {
    const lease = await grant(seconds);
    // Before the first change under a new lease: is it still the store that answered before?
    await newest("/");
    incarnation.check();
    return lease.ID;
  }, clock);

  const grant = (seconds: number) =>
    members.ask("LeaseGrant", { TTL: `${Math.ceil(seconds)}` }, { signal });

  const page = (prefix: string, limit: number, after?: string) =>
    incarnation.follow(() =>
      members.ask("Range", { ...space.rangeOf(prefix, after), limit: `${limit}` }, { signal }),
    );

  const newest = async (prefix: string): Promise<Revision> => revisionOf(await page(prefix, 1));

  async function remembers(prefix: string, revision: Revision, last?: Observed): Promise<boolean> {
    if ((await newest(prefix)) < revision) return false;
    if (last === undefined || !("value" in last)) return true;
    const then = { key: space.keyOf(last.key), revision: `${last.revision}` };
    try {
      const { kvs } = await members.ask("Range", then, { signal });
      if (kvs[0]?.mod_revision === then.revision) return true;
    } catch (thrown) {
      // It is compacted: what is missing the watch is told by etcd.
      if (thrown instanceof BrokerError && isOutOfRange(thrown.cause)) return true;
      throw thrown;
    }
    trouble(incarnation.lost());
    return false;
  }

  async function get(keys: readonly string[]): Promise<readonly (Entry | undefined)[]> {
    const found: (Entry | undefined)[] = [];
    for (let first = 0; first < keys.length; first += MAX_OPERATIONS) {
      const some = keys.slice(first, first + MAX_OPERATIONS);
      const success = some.map((key) => readOf(space.keyOf(key)));
      const answer = await incarnation.follow(() => members.ask("Txn", { success }, { signal }));
      found.push(...answer.responses.map(firstOf).map((one) => one && space.entryOf(one)));
    }
    return found;
  }

  async function decide(transaction: Transaction): Promise<Outcome> {
    incarnation.check();
    const current = await marks.current();
    const request = requestOf(space, transaction, current);
    try {
      const answer = await incarnation.follow(() =>
        members.ask("Txn", request, { signal, changes: true }),
      );
      const decided = decidedBy(space, transaction.id, answer, current);
      if (decided === "lost") throw incarnation.lost();
      if (!decided.made) return decided;
      if (answer.succeeded) marks.acknowledged(decided.mark, current.lease);
      return { made: true, revision: decided.revision };
    } catch (thrown) {
      if (isLeaseGone(thrown)) marks.forget(current.lease);
      throw thrown;
    }
  }

  async function transaction(wanted: Transaction): Promise<Outcome> {
    checkTransaction(wanted);
    const sessions = wanted.changes.flatMap(({ session }) => session ?? []);
    if (sessions.some(({ ended }) => ended.aborted)) throw sessionEnded();
    try {
      return await decide(wanted);
    } catch (thrown) {
      if (!isLeaseGone(thrown)) throw thrown;
    }
    try {
      // Now with a new lease for its marks: if one is missing still, it is a session's.
      return await decide(wanted);
    } catch (thrown) {
      throw isLeaseGone(thrown) && sessions.length > 0 ? sessionEnded() : thrown;
    }
  }

  async function session(seconds: number, renewWithin = Infinity): Promise<Session> {
    const asked = clock.boottime();
    const { ID: id, TTL } = await grant(seconds);
    const revoke = async (): Promise<void> => {
      try {
        await members.ask("LeaseRevoke", { ID: id }, { signal });
      } catch (thrown) {
        if (!isLeaseGone(thrown)) throw thrown;
      }
    };
    const granted = { id, seconds: Number(TTL), asked, revoke, renewWithin };
    return keepSession(granted, keepalive, surroundings, signal);
  }

  return {
    get,
    async range(prefix, { limit, after }) {
      const answer = await page(prefix, Math.min(limit, MAX_PAGE), after);
      const { kvs, more } = answer;
      return { entries: kvs.map(space.entryOf), revision: revisionOf(answer), more };
    },
    transaction,
    watch: (prefix, from, until) =>
      watch(
        { members, space, trouble, remembers, signal: AbortSignal.any([signal, until]) },
        prefix,
        from,
      ),
    session,
    subscribe: (interest, until) =>
      subscribeTo({ members, space, signal: AbortSignal.any([signal, until]) }, interest),
    async requireIntact() {
      // Other clients may have raised the revision again before this one has read it.
      const key = marks.latest();
      const found = key === undefined ? undefined : await members.ask("Range", { key }, { signal });
      if (found?.kvs.length === 0) incarnation.lost();
      incarnation.check();
    },
    usage: () =>
      members.ask("Status", {}, { signal }).then(usageOf, (thrown: unknown) => {
        if (thrown instanceof BrokerError && isDenied(thrown.cause)) return usageByMetrics(address);
        throw thrown;
      }),
    async [Symbol.asyncDispose]() {
      closing.abort();
      members.close();
    },
  };
}

const isLeaseGone = (thrown: unknown): boolean =>
  thrown instanceof BrokerError && isWithoutLease(thrown.cause);

const sessionEnded = (): BrokerError =>
  new BrokerError("store-refused", "the session has ended, and its keys with it", {
    hint: "begin a new one",
  });
