// Which guards a node gets: those of the flags, else the stored ones, else those of an earlier version's conflist.

import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { guestConflist, guestNetwork } from "#conflist/conflist.ts";
import { chooseGuestChecks, storeGuestChecks } from "#conflist/guest-checks.ts";
import { goConflist } from "#test/go-version/go-files.ts";
import { savedForms } from "#test/kit/saved-forms.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const both = { guestIsolation: true, guestMacCheck: true };
const neither = { guestIsolation: false, guestMacCheck: false };
const strict = { ...both, guestIsolation: "strict" };
/** As the Go version wrote it before its v0.1.9. */
const older = goConflist.replaceAll(/"(macspoofchk|portIsolation)": true,/g, "");
const ours = guestConflist("cni0", both).text;

const configIn = (folder: string) => ({
  guestIsolation: undefined,
  guestMacCheck: undefined,
  cniConfDir: folder,
  guardsPath: join(folder, "guards.json"),
  ledgerPath: join(folder, "ledger"),
  nodeMemoryPath: join(folder, "node.json"),
  guestMtuPath: join(folder, "vm-network-mtu"),
  hostsPath: join(folder, "hosts"),
});

test.each([
  ["a new node", undefined, false, {}, both],
  ["a new node after adopt", ours, false, {}, both],
  ["a restored node after adopt", ours, true, {}, both],
  ["a damaged conflist", "{", false, {}, both],
  ["an isolating Go version", goConflist, false, {}, { ...strict, plainPortsOpen: true }],
  ["the same with a flag", goConflist, false, { guestIsolation: true }, both],
  ["an earlier release", goConflist, true, {}, both],
  ["a Go version without guards", older, false, {}, neither],
  [
    "a flag against the file",
    older,
    true,
    { guestMacCheck: true },
    { ...neither, guestMacCheck: true },
  ],
  ["flags on a new node", undefined, false, neither, neither],
])("%s", async (_what, conflist, hasLedger, flags, expected) => {
  await using folder = await temporaryFolder();
  const config = configIn(folder.path);
  const path = join(folder.path, guestNetwork.fileName);
  if (conflist !== undefined) await writeFile(path, conflist);
  if (hasLedger) await mkdir(config.ledgerPath);
  const chosen = await chooseGuestChecks({ ...config, ...flags });
  const isNew = !hasLedger && conflist !== goConflist && conflist !== older;
  expect(chosen).toEqual({
    ...expected,
    firstTakeover: !hasLedger,
    allowMetadata: isNew ? false : undefined,
    keepsPoolDrops: isNew ? undefined : true,
  });

  // The next start has no flags, and finds a ledger and our conflist.
  await storeGuestChecks(config.guardsPath, chosen);
  await mkdir(config.ledgerPath, { recursive: true });
  await writeFile(path, ours);
  expect(await chooseGuestChecks(config)).toEqual(chosen);
});

test.each(savedForms(JSON.stringify(strict, undefined, 2)))(
  "guards.json saved as %s",
  async (_form, bytes) => {
    await using folder = await temporaryFolder();
    const config = configIn(folder.path);
    await writeFile(config.guardsPath, bytes);
    expect(await chooseGuestChecks(config)).toMatchObject(strict);
  },
);

test.each(["", "null", '{"guestIsolation":"strikt","guestMacCheck":true}'])(
  "a guards.json of %j is refused",
  async (text) => {
    await using folder = await temporaryFolder();
    const config = configIn(folder.path);
    await writeFile(config.guardsPath, text);
    await expect(chooseGuestChecks(config)).rejects.toThrow("guards.json is damaged");
  },
);

test("a metadata address that was given once stays blocked", async () => {
  await using folder = await temporaryFolder();
  const config = configIn(folder.path);
  const metadataAddress = ["198.51.100.254"];
  await storeGuestChecks(
    config.guardsPath,
    await chooseGuestChecks({ ...config, metadataAddress }),
  );
  expect(await chooseGuestChecks(config)).toMatchObject({ allowMetadata: false, metadataAddress });
});

test("a node that has lost guards.json blocks the metadata server", async () => {
  await using folder = await temporaryFolder();
  const config = configIn(folder.path);
  await Promise.all([mkdir(config.ledgerPath), mkdir(config.hostsPath)]);
  expect(await chooseGuestChecks(config)).toMatchObject({ allowMetadata: false });
});
