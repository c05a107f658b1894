// What the broker asks of the API server after each kind of failure, and how long it waits first.

import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import type { ServerResponse } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { createNodeFeed } from "#broker/kubernetes/node-feed.ts";
import { manualTimer } from "#test/kit/manual-timer.ts";
import { run } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const CERTIFICATE =
  "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=api -keyout key -out ca.crt -addext subjectAltName=IP:127.0.0.1";
const node = (name: string, resourceVersion = "1") => ({ metadata: { name, resourceVersion } });
const event = (type: string, object: object) => `${JSON.stringify({ type, object })}\n`;
const page = (names: string[], more = "") =>
  JSON.stringify({
    metadata: { resourceVersion: "7", continue: more },
    items: names.map((name) => node(name)),
  });

/** A feed whose server answers as the test says. Its first request has arrived. */
async function openFeed(mayResume = true) {
  const undo = new AsyncDisposableStack();
  const { path } = undo.use(await temporaryFolder());
  await run(["openssl", ...CERTIFICATE.split(" ")], { cwd: path });
  await writeFile(join(path, "token"), "t");
  const requests: { asked: string; answer: ServerResponse }[] = [];
  const tls = {
    key: await readFile(join(path, "key")),
    cert: await readFile(join(path, "ca.crt")),
  };
  const server = createServer(tls, ({ url }, answer) => {
    const query = new URLSearchParams(url?.split("?")[1]);
    const asked = query.has("watch")
      ? `watch ${query.get("resourceVersion")}`
      : `list ${query.get("continue") ?? "all"}`;
    requests.push({ asked, answer });
  }).listen(0, "127.0.0.1");
  undo.defer(() => server.close().closeAllConnections());
  await once(server, "listening");
  const timer = manualTimer();
  const pauses = new Set<{ time: number }>();
  const seen: string[] = [];
  const feed = createNodeFeed(
    {
      access: {
        url: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
        credentials: path,
      },
      changed: ({ nodes }) => seen.push([...nodes.keys()].join(" ")),
      failed: () => seen.push("failed"),
      mayResume: () => mayResume,
    },
    {
      now: () => timer.now(),
      pause(time, signal) {
        const pause = { time };
        pauses.add(pause);
        return timer.pause(time, signal).finally(() => pauses.delete(pause));
      },
    },
  );
  const stop = new AbortController();
  const running = feed.begin(stop.signal).then(() => feed.run(stop.signal));
  undo.defer(() => (stop.abort(), running));
  const request = () => waitFor(() => requests.shift(), { what: "a request" });
  /** Lets the feed's next pause pass. The second after a watch's acceptance counts only if `isOpen`. */
  const pass = async (isOpen = false) => {
    const next = () => [...pauses].find(({ time }) => (time === 1_000) === isOpen);
    const { time } = await waitFor(next, { what: "a pause" });
    await timer.pass(time);
    return time;
  };
  const next = async () => ({ waited: await pass(), ...(await request()) });
  const first = await request();
  const watching = async () => {
    first.answer.end(page(["a", "b"]));
    return (await next()).answer;
  };
  return {
    first,
    watching,
    next,
    request,
    pass,
    timer,
    seen,
    [Symbol.asyncDispose]: () => undo.disposeAsync(),
  };
}

test("a broken watch resumes after its last whole event, and counts as current once the server keeps it", async () => {
  await using feed = await openFeed();
  const watch = await feed.watching();
  watch.write(event("ADDED", node("c", "8")) + event("DELETED", node("a", "9")).slice(0, 40));
  await expect.poll(() => feed.seen).toEqual(["a b", "a b c"]);
  watch.destroy();
  const resumed = await feed.next();
  expect(resumed.asked).toBe("watch 8");
  resumed.answer.flushHeaders();
  expect(feed.seen.at(-1)).toBe("failed");
  await feed.pass(true);
  expect(feed.seen.at(-1)).toBe("a b c");
  resumed.answer.end(event("BOOKMARK", node("", "12")));
  expect((await feed.next()).asked).toBe("watch 12");
});

test("the waits double up to 30 s and have a random part, and a working watch resets them", async () => {
  await using feed = await openFeed();
  let answer = await feed.watching();
  const shares = new Set<number>();
  for (const least of [1, 2, 4, 8, 15, 15, 0.1, 1]) {
    answer.writeHead(least < 1 ? 200 : 503).end();
    const next = await feed.next();
    expect(next.asked).toBe("watch 7");
    expect(next.waited).toBeGreaterThan(least * 1_000);
    expect(next.waited).toBeLessThan(least * 2_000);
    shares.add(next.waited / least);
    answer = next.answer;
  }
  expect(shares.size).toBe(8);
});

test("without an answer, the waits stay below 8 s", async () => {
  await using feed = await openFeed();
  let answer = await feed.watching();
  for (const least of [1, 2, 4, 4, 4]) {
    answer.destroy();
    const next = await feed.next();
    expect(next.waited).toBeGreaterThan(least * 1_000);
    expect(next.waited).toBeLessThan(least * 2_000);
    answer = next.answer;
  }
});

test("the kernel probes a silent watch within seconds, so that a dead connection ends", async () => {
  await using feed = await openFeed();
  const watch = await feed.watching();
  watch.write(event("ADDED", node("c", "8")));
  await expect.poll(() => feed.seen).toContain("a b c");
  const socket = await run(["ss", "-Htno", "sport", "=", `:${watch.socket?.remotePort}`]);
  expect(socket).toMatch(/timer:\(keepalive,[^,m]*(ms)?,/);
});

test.each<[string, (answer: ServerResponse) => unknown, number, number]>([
  ["seconds", (answer) => answer.writeHead(429, { "retry-after": "40" }).end(), 40, 50],
  [
    "a date",
    (answer) =>
      answer.writeHead(503, { "retry-after": new Date(Date.now() + 400_000).toUTCString() }).end(),
    200,
    500,
  ],
  [
    "an event",
    (answer) => answer.end(event("ERROR", { code: 429, details: { retryAfterSeconds: 40 } })),
    40,
    50,
  ],
  ["a year", (answer) => answer.writeHead(429, { "retry-after": "31536000" }).end(), 600, 750],
  ["other text", (answer) => answer.writeHead(429, { "retry-after": "soon" }).end(), 1, 2],
])("Retry-After as %s", async (_, refuse, least, most) => {
  await using feed = await openFeed();
  refuse(await feed.watching());
  const { asked, waited } = await feed.next();
  expect(asked).toBe("watch 7");
  expect(waited).toBeGreaterThan(least * 1_000);
  expect(waited).toBeLessThan(most * 1_000);
});

test("Retry-After also delays the request after the broker's first", async () => {
  await using feed = await openFeed();
  feed.first.answer.writeHead(429, { "retry-after": "40" }).end();
  expect((await feed.next()).waited).toBeGreaterThan(40_000);
});

test("a list is compressed, and continues at the page that a busy server refused", async () => {
  await using feed = await openFeed();
  expect(feed.first.answer.req.headers["accept-encoding"]).toBe("gzip");
  feed.first.answer
    .writeHead(200, { "content-encoding": "gzip" })
    .end(gzipSync(page(["a"], "two")));
  (await feed.request()).answer.writeHead(429, { "retry-after": "1" }).end();
  const again = await feed.request();
  expect(again.asked).toBe("list two");
  again.answer.end(page(["b"]));
  await expect.poll(() => feed.seen).toEqual(["a b"]);
});

test("a compressed list that breaks off is a failure", async () => {
  await using feed = await openFeed();
  const { answer } = feed.first;
  answer.writeHead(200, { "content-encoding": "gzip" });
  answer.write(gzipSync(page(["a"])).subarray(0, 30), () => answer.destroy());
  expect((await feed.next()).asked).toBe("list all");
  expect(feed.seen).toEqual(["failed"]);
});

test.each<[string, (answer: ServerResponse) => unknown]>([
  ["an event", (answer) => answer.end(event("ERROR", { code: 410 }))],
  ["a status", (answer) => answer.writeHead(410).end()],
])(
  "a version that is refused by %s is listed again, and is not current until then",
  async (_, refuse) => {
    await using feed = await openFeed();
    (await feed.watching()).destroy();
    refuse((await feed.next()).answer);
    expect((await feed.next()).asked).toBe("list all");
    expect(feed.seen).toEqual(["a b", "failed"]);
  },
);

test("a resumed watch that stays without a bookmark is listed again", async () => {
  await using feed = await openFeed();
  (await feed.watching()).destroy();
  const { answer } = await feed.next();
  await feed.timer.pass(60_000);
  answer.end();
  expect((await feed.next()).asked).toBe("list all");
});

test("a node whose range is in doubt lists again after a failure", async () => {
  await using feed = await openFeed(false);
  (await feed.watching()).destroy();
  expect((await feed.next()).asked).toBe("list all");
});
