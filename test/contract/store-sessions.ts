// What every central store keeps of its sessions.

import { expect, test } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import type { Store } from "#cluster/store.ts";
import { SECOND } from "#core/time.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { change, observe, put } from "./store-client.ts";

/** Of their length in seconds; etcd has no shorter ones. */
const SHORTEST = 2;
const LONGER = [1, 5, 25];
/** Seconds that no machine stands still. */
const LONG = 60;

/** A test's body: what a busy machine is too late for while a session is short must hold with a longer one. */
export const withSession =
  (life: (seconds: number) => Promise<void>, shortest = SHORTEST) =>
  async (): Promise<void> => {
    for (const times of LONGER)
      try {
        return await life(times * shortest);
      } catch (error) {
        if (times === LONGER.at(-1)) throw error;
      }
  };

export function sessionContract(
  clients: (count: number) => Promise<readonly [Store, ...Store[]]>,
): void {
  const whileKept = withSession(async (seconds) => {
    const [one, other] = await clients(2);
    const session = await one.session(seconds);
    await change(one, [{ key: "/s/1", value: "", session }]);
    const begun = session.deadline();
    const isOld = () => {
      session.ended.throwIfAborted();
      return session.deadline() > begun + 1.5 * seconds * SECOND;
    };
    await waitFor(isOld, { what: "more than two times the session's length" });
    expect(await other?.get(["/s/1"])).toMatchObject([{ key: "/s/1" }]);
    expect(session.ended.aborted).toBe(false);
    const { revision } = await one.range("/s/", { limit: 1 });
    const seen = observe(one, "/s/", revision);
    await session.close();
    expect(session.deadline()).toBeLessThanOrEqual(systemClock.boottime());
    await waitFor(() => seen.changes.length === 1, { what: "the key's end" });
    expect(seen.changes).toEqual([{ key: "/s/1", revision: expect.any(BigInt) }]);
    expect(await one.get(["/s/1"])).toEqual([undefined]);
    expect(session.ended.aborted).toBe(true);
    await expect(change(one, [{ key: "/s/2", value: "", session }])).rejects.toMatchObject({
      code: "store-refused",
    });
    await seen.end();
  });
  test("a session's keys are there while it is kept, and go when it is closed", whileKept);

  const whenSilent = withSession(async (seconds) => {
    const [silent, other = silent] = await clients(2);
    const session = await silent.session(seconds);
    await change(silent, [{ key: "/s/1", value: "", session }]);
    const { revision } = await other.range("/s/", { limit: 1 });
    const seen = observe(other, "/s/", revision);
    const deadline = session.deadline();
    await silent[Symbol.asyncDispose]();
    const left = systemClock.boottime();
    await waitFor(() => seen.changes.length === 1, { what: "the key's end" });
    const ended = systemClock.boottime();
    expect(ended).toBeGreaterThanOrEqual(deadline);
    expect(ended - left).toBeLessThanOrEqual(3 * seconds * SECOND);
    expect(session.ended.aborted).toBe(true);
    await seen.end();
  });
  test(
    "a session that nobody keeps any more lasts until its deadline, not three times as long",
    whenSilent,
  );

  test("a key that another put anew is no longer the session's", async () => {
    const [store] = await clients(1);
    const session = await store.session(LONG);
    await change(store, [{ key: "/s/1", value: "1", session }]);
    await put(store, "/s/1", "2");
    await session.close();
    expect(await store.get(["/s/1"])).toMatchObject([{ value: "2" }]);
  });
}
