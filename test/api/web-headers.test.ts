// A browser with oversized cookies gets an answer from the web page.

import { expect, test } from "vitest";
import { sendRequest } from "#io/http.ts";
import { startWebServer } from "#web/server.ts";

test("headers of megabytes get 431", async () => {
  await using server = await startWebServer({
    host: "127.0.0.1",
    port: 0,
    tls: undefined,
    tokenFile: undefined,
    view: () => Promise.reject(new Error("no view is needed")),
    isGuest: () => false,
    warn: () => undefined,
  });
  const headers = { cookie: "x".repeat(8 << 20) };
  for (let round = 0; round < 5; round++)
    expect((await sendRequest(server.url, { headers })).resume().statusCode).toBe(431);
});
