// Oversized headers get 431 from the broker and the web page, also for a client that reads only after it has sent everything.

import { type NetConnectOpts, connect } from "node:net";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";
import { startWebServer } from "#web/server.ts";
import { fakeBroker } from "./fake-handlers.ts";

async function sendOversized(server: NetConnectOpts): Promise<string> {
  await using socket = connect({ ...server, allowHalfOpen: true }).pause();
  const request = `GET / HTTP/1.1\r\nHost: localhost\r\nCookie: ${"x".repeat(8 << 20)}\r\n\r\n`;
  await new Promise<void>((resolve, reject) => {
    socket.once("error", reject).write(request, (error) => (error ? reject(error) : resolve()));
  });
  return await text(socket.end());
}

test("the broker answers", async () => {
  await using broker = await fakeBroker();
  expect(await sendOversized({ path: broker.socket })).toMatch(/^HTTP\/1.1 431 /);
});

test("the web page answers", async () => {
  await using server = await startWebServer({
    host: "127.0.0.1",
    port: 0,
    tls: undefined,
    tokenFile: undefined,
    view: () => Promise.reject(new Error("no view is needed")),
    isGuest: () => false,
    warn: () => undefined,
  });
  const port = Number(new URL(server.url).port);
  expect(await sendOversized({ host: "127.0.0.1", port })).toMatch(/^HTTP\/1.1 431 /);
});
