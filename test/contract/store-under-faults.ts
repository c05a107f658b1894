// What a central store of its own process keeps when that process is killed or stands still.

import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import { openCentralStore } from "#cluster/open-store.ts";
import type { Revision, Store } from "#cluster/store.ts";
import { follow, put, putting, surely } from "#test/kit/central-client.ts";
import { type Direction, startGate } from "#test/kit/gate.ts";
import { run } from "#test/kit/process.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { liveCluster } from "./cluster-life.ts";
import { checkHistory } from "./store-model.ts";

export interface MortalStore extends AsyncDisposable {
  /** As `--store` takes it. */
  readonly address: string;
  /** Ends the server at once, and starts it again on what it has stored. */
  restart(): Promise<void>;
  pause(): void;
  resume(): void;
}

const RACERS = ["a", "b", "c", "d"];
const RACER = join(import.meta.dirname, "store-racer.ts");
const RACES = 150;
/** Longer than a client waits for one answer. */
const STANDSTILL_MS = 4_000;
const CUTS: readonly (readonly Direction[])[] = [["there"], ["back"], ["there", "back"]];

async function open(address: string, undo: AsyncDisposableStack): Promise<Store> {
  const surroundings = { clock: systemClock, trouble: () => undefined };
  return undo.use((await openCentralStore(address, surroundings)).store);
}

export function storeUnderFaults(name: string, start: () => Promise<MortalStore>): void {
  describe.concurrent(`${name} under faults`, () => {
    test("killed at work it has what it answered, and makes nothing twice", async () => {
      await using undo = new AsyncDisposableStack();
      const server = undo.use(await start());
      const writer = await open(server.address, undo);
      const watcher = await open(server.address, undo);
      const { revision } = await watcher.range("/", { limit: 1 });
      const watch = follow(watcher, revision);
      const made = new Map<string, Revision>();
      let isOver = false;
      const writing = Array.from({ length: 8 }, async (_, number) => {
        for (let index = 0; !isOver; index++)
          made.set(`/${number}/${index}`, await put(writer, `/${number}/${index}`));
      });
      for (let round = 1; round <= 3; round++) {
        const enough = made.size + 100;
        await waitFor(() => made.size > enough, { what: "changes before the kill" });
        await server.restart();
      }
      isOver = true;
      await Promise.all(writing);
      await waitFor(() => watch.changes().length >= made.size, { what: "all changes" });
      await watch.end();
      const inOrder = [...made].toSorted(([, one], [, other]) => Number(one - other));
      expect(watch.changes().map((one) => [one.key, one.revision])).toEqual(inOrder);
      expect(watch.seen).not.toContainEqual({ restart: true });
    });

    test("what it had not answered when it stood still is made once", async () => {
      await using undo = new AsyncDisposableStack();
      const server = undo.use(await start());
      const writer = await open(server.address, undo);
      const watcher = await open(server.address, undo);
      const watch = follow(watcher, await put(writer, "/before"));
      server.pause();
      const begun = systemClock.boottime();
      const late = surely(writer, putting("/late"));
      await waitFor(() => systemClock.boottime() > begun + STANDSTILL_MS, { what: "some seconds" });
      server.resume();
      expect(await late).toMatchObject({ made: true });
      await put(writer, "/after");
      await waitFor(() => watch.changes().length >= 2, { what: "both changes" });
      await watch.end();
      expect(watch.changes()).toMatchObject([{ key: "/late" }, { key: "/after" }]);
    });

    test("cut off one way or both, its clients miss no change and make none twice", async () => {
      await using undo = new AsyncDisposableStack();
      const server = undo.use(await start());
      const near = await open(server.address, undo);
      const first = await put(near, "/first");
      const { host } = new URL(server.address);
      const clients = await Promise.all(
        CUTS.map(async (directions) => {
          const gate = undo.use(await startGate(() => host));
          const store = await open(server.address.replace(host, gate.address), undo);
          const watch = follow(store, first);
          return { gate, directions, store, watch };
        }),
      );
      // What a client needs for its first transaction it has from here on.
      for (const [index, { store }] of clients.entries()) await put(store, `/before/${index}`);
      const haveSeen = (count: number) =>
        waitFor(() => clients.every(({ watch }) => watch.changes().length >= count), {
          what: `${count} changes at each client`,
        });
      await haveSeen(CUTS.length);
      for (const { gate, directions } of clients) gate.hold(...directions);
      const begun = systemClock.boottime();
      const late = clients.map(({ store }, index) => put(store, `/late/${index}`));
      await put(near, "/meanwhile");
      await waitFor(() => systemClock.boottime() > begun + STANDSTILL_MS, { what: "some seconds" });
      for (const { gate } of clients) gate.open();
      const told = await Promise.all(late);
      await haveSeen(1 + 2 * CUTS.length);
      await put(near, "/after");
      await haveSeen(2 + 2 * CUTS.length);
      for (const { watch } of clients) {
        await watch.end();
        const changes = watch.changes();
        expect(changes).toHaveLength(2 + 2 * CUTS.length);
        expect(
          changes.flatMap((one) => (one.key.startsWith("/late/") ? [one.revision] : [])),
        ).toEqual(told.toSorted((one, other) => Number(one - other)));
      }
    });

    test("of four processes one gets each key, though it is killed meanwhile", async () => {
      await using undo = new AsyncDisposableStack();
      const server = undo.use(await start());
      const store = await open(server.address, undo);
      const racing = RACERS.map((racer) =>
        run([process.execPath, RACER, server.address, racer, `${RACES}`]),
      );
      const last = `/race/${RACES / 2}`;
      await waitFor(async () => (await store.get([last]))[0] !== undefined, {
        what: "half a race",
      });
      await server.restart();
      const won = (await Promise.all(racing)).join("").trim().split("\n").toSorted();
      const { entries } = await store.range("/race/", { limit: RACES + 1 });
      expect(entries).toHaveLength(RACES);
      expect(won).toEqual(entries.map(({ key, value }) => `${key} ${value}`).toSorted());
    });

    test("a cluster whose nodes are cut off and replaced, and whose store is killed, breaks no rule", async () => {
      await using server = await start();
      const { history, keys } = await liveCluster(server);
      checkHistory(history, keys);
    });

    test("a refusal stays one when it is asked for again, though its conditions hold by now", async () => {
      await using undo = new AsyncDisposableStack();
      const server = undo.use(await start());
      const store = await open(server.address, undo);
      const early = { ...putting("/b"), conditions: [{ key: "/a", is: "present" }] as const };
      expect(await surely(store, early)).toEqual({ made: false, seen: [undefined] });
      await put(store, "/a");
      expect(await surely(store, early)).toMatchObject({ made: false, seen: [{ key: "/a" }] });
      expect(await store.get(["/b"])).toEqual([undefined]);
    });
  });
}
