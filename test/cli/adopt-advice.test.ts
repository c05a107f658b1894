// adopt advises only where a running broker may need a restart.

import { expect, test } from "vitest";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { runCommand } from "./run-command.ts";

test("a first or an unchanged adopt prints no advice", async () => {
  await using folder = await temporaryFolder();
  const folders = ["--state-dir", `${folder.path}/state`, "--cni-conf-dir", `${folder.path}/cni`];
  const pool = "--platform local --subnet 10.77.100.0/24 --manage-iptables".split(" ");
  for (const result of ["is written", "is as it was"]) {
    const { out, err } = await runCommand(["adopt", ...pool, ...folders]);
    expect(err).toContain(`pool.json ${result}\n`);
    expect(out + err).not.toContain("next:");
  }
});
