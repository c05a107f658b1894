// The server's files are private whatever the umask is.

import { join } from "node:path";
import { expect, test } from "vitest";
import { COCOON_NET } from "#test/kit/broker-process.ts";
import { run } from "#test/kit/process.ts";
import { startServe } from "#test/kit/serve-process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

test("with umask 0, only the owner can read the server's files or write to the state folder", async () => {
  await using folder = await temporaryFolder();
  await using server = await startServe(
    ["sh", "-c", 'umask 0; exec "$@"', "sh", COCOON_NET],
    folder.path,
  );
  expect(await run(["find", server.files, "-perm", "/077"])).toBe("");
  expect(await run(["find", join(folder.path, "state"), "-perm", "/022"])).toBe("");
});
