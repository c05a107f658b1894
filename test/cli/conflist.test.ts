// cocoon-net conflist: prints what the broker writes, with what guests' ports are promised.

import { symlink } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { COCOON_IPAM } from "#test/kit/broker-process.ts";
import { linkStockPlugins } from "#test/kit/stock-plugins.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { runCommand } from "./run-command.ts";

test("a switch takes true and false, as the Go version's do", async () => {
  await using folder = await temporaryFolder();
  await linkStockPlugins(folder.path);
  await symlink(COCOON_IPAM, join(folder.path, "cocoon-ipam"));
  const folders = ["--cni-bin-dir", folder.path, "--cni-conf-dir", join(folder.path, "none")];
  const checks = ["--guest-mac-check=true", "--guest-isolation=false"];
  const { code, out } = await runCommand(["conflist", ...folders, ...checks]);
  expect(code).toBe(0);
  expect(out).toContain('"macspoofchk": false');
  expect(out).not.toContain("portIsolation");
});

test("nobody can agree for a node without a pool", async () => {
  await using folder = await temporaryFolder();
  const result = await runCommand(["conflist", "--make-default", "--state-dir", folder.path]);
  expect(result).toMatchObject({ code: 9, err: expect.stringContaining("no address pool") });
});
