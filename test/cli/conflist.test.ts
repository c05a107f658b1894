// cocoon-net conflist: prints what the broker writes, with what guests' ports are promised.

import { symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { poolFile } from "#test/kit/serving-node.ts";
import { loadConfig } from "#config/load.ts";
import { chooseGuestChecks } from "#conflist/guest-checks.ts";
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

test.each([
  [
    { macspoofchk: true, portIsolation: true },
    { guestIsolation: "strict", guestMacCheck: true, plainPortsOpen: true },
  ],
  [{}, { guestIsolation: false, guestMacCheck: false }],
])("--write before the first start keeps the Go version's guards %j", async (keys, guards) => {
  await using folder = await temporaryFolder();
  const { path } = folder;
  await linkStockPlugins(path);
  await symlink(COCOON_IPAM, join(path, "cocoon-ipam"));
  await using state = await temporaryFolder();
  await writeFile(join(state.path, "pool.json"), JSON.stringify(poolFile()));
  const conflist = { name: "cocoon-dhcp", plugins: [{ type: "bridge", ...keys }] };
  await writeFile(join(path, "30-cocoon-dhcp.conflist"), JSON.stringify(conflist));
  const folders = ["--cni-bin-dir", path, "--cni-conf-dir", path, "--state-dir", state.path];
  const result = await runCommand(["conflist", "--write", "--make-default", ...folders]);
  expect(result.code, result.err).toBe(0);
  const config = await loadConfig({ flags: { cniConfDir: path, stateDir: state.path } });
  expect(await chooseGuestChecks(config)).toEqual({
    ...guards,
    firstTakeover: true,
    keepsPoolDrops: true,
  });
});
