// A removed token stops working, whatever else is wrong, and its open streams end.

import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { hashOf } from "#serve/access/token-book.ts";
import { savedForms } from "#test/kit/saved-forms.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { authority, startServing } from "./serving.ts";

const ALICE = `${hashOf("alice")} alice operator\n`;
const BOB = `${hashOf("bob").toUpperCase()}\tbob tenant team-b # until March\n`;

test("a bad line costs only itself; a bad certificate or a deleted file keeps no token alive", async () => {
  await using folder = await temporaryFolder();
  const [tokens, clientCa] = [join(folder.path, "tokens"), join(folder.path, "ca")];
  await writeFile(tokens, `a typo\n${ALICE}${BOB}`);
  await writeFile(clientCa, (await authority()).certificate);
  await using server = await startServing({ tokens, clientCa });
  const codes = async () => {
    await server.access.reload();
    return Promise.all(
      ["alice", "bob"].map(async (token) => (await server.ask("/apis", { token })).status),
    );
  };
  expect(await codes()).toEqual([200, 200]);
  await writeFile(clientCa, "damaged");
  for (const [, bytes] of savedForms(`${BOB}a typo\n`)) {
    await writeFile(tokens, bytes);
    expect(await codes()).toEqual([401, 200]);
  }
  await rm(tokens);
  expect(await codes()).toEqual([401, 401]);
});

test.each([
  ["removed", BOB],
  ["demoted", BOB + ALICE.replace("operator", "reader team-a")],
])("the stream of a %s user ends, and others go on", async (_name, text) => {
  const finish: (() => void)[] = [];
  await using server = await startServing(
    {},
    {
      api: () => async (_caller, _request, response) => {
        response.flushHeaders();
        finish.push(() => response.end("done"));
      },
    },
  );
  await writeFile(join(server.folder, "tokens"), ALICE + BOB);
  await server.access.reload();
  const [alice, bob] = ["alice", "bob"].map((token) =>
    server.ask("/apis", { token }).catch(() => "ended"),
  );
  await expect.poll(() => finish.length).toBe(2);
  await writeFile(join(server.folder, "tokens"), text);
  await server.access.reload();
  for (const end of finish) end();
  expect([await alice, await bob]).toMatchObject(["ended", { text: "done" }]);
});
