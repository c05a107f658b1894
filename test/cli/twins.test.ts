// A command that is easily taken for another one points to it.

import { expect, test } from "vitest";
import { runHere } from "#test/cli/run-here.ts";
import { startPoolsServer } from "#test/kit/pools-server.ts";
import { socketDoor } from "#test/kit/socket-door.ts";

test.each([
  ["get vms", "cocoon-net vm list"],
  ["delete vm/web", "cocoon-net vm list"],
  ["get reservations", "cocoon-net reserve --list"],
])("%s points to %s", async (line, twin) => {
  await using server = await startPoolsServer();
  await using door = await socketDoor(server.operator.url);
  const { code, err } = await runHere([...line.split(" "), "--server", door.path]);
  expect(code).not.toBe(0);
  expect(err).toMatch(new RegExp(`^next: [^;]*use ${twin}`, "m"));
});
