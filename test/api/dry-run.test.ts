// A request for a dry run never acts.

import { once } from "node:events";
import { request } from "node:http";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";
import { routes } from "#broker/api/routes.ts";
import { fakeBroker, lease } from "./fake-handlers.ts";

const withoutDryRun = routes.filter(
  (route) =>
    route.method !== "GET" && !("body" in route && route.body.some((key) => key === "dryRun")),
);

async function ask(socketPath: string, method: string, path: string, body: string) {
  const headers = { "content-length": body.length };
  const sent = request({ socketPath, method, path, headers }).end(body);
  const [response] = await once(sent, "response");
  return { status: response.statusCode, text: await text(response) };
}

test.each(withoutDryRun)("$method $path refuses a dry run", async ({ method, path }) => {
  await using broker = await fakeBroker();
  const target = path.replace(/\{\w+\}/, lease.ip);
  const forms = [
    ["?dry_run=true", "{}"],
    ["?dryRun", "{}"],
    ["?Dry-Run=All", "{}"],
    ["", '{"dry_run": true}'],
    ["", '{"dryRun": "yes"}'],
    ...(method === "DELETE" ? [["", "dry_run=1"]] : []),
  ];
  for (const [query = "", body = ""] of forms)
    expect(await ask(broker.socket, method, target + query, body), query + body).toMatchObject({
      status: 400,
      text: expect.stringContaining("has no dry run"),
    });
});

test("dry_run=false acts", async () => {
  await using broker = await fakeBroker();
  const path = `/v1/leases/${lease.ip}?dry_run=false`;
  expect((await ask(broker.socket, "DELETE", path, "")).text).toContain('"released":true');
});
