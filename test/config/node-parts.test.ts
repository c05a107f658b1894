// A replacement machine lists each setting in which it differs from the node.

import { expect, test } from "vitest";
import { loadConfig } from "#config/load.ts";
import { readNodeSetup, setupDifferences } from "#config/node-parts.ts";
import { poolFileOf } from "#test/kit/moving-node.ts";

const load = (file: string) =>
  loadConfig({ environment: {}, hostName: "node-1", readFile: () => `state-dir: /none\n${file}` });

async function stored(file: string) {
  const setup = await readNodeSetup(await load(file), poolFileOf("node-1", 1));
  return JSON.parse(JSON.stringify({ ...setup, choices: {} }));
}

test.each([
  ["drop-node-access", "drop-node-access: true"],
  ["allow-node-port", "allow-node-port: [22]"],
  ["follow", "follow: true"],
  ["dhcp.routes", "dhcp: { routes: [10.8.0.0/16] }"],
  ["dhcp.bootFiles.uefi", "dhcp: { bootFiles: { uefi: a.efi } }"],
])("%s is listed only where it differs", async (key, file) => {
  const setup = await stored(file);
  expect(setupDifferences(await load(""), setup)).toEqual([
    expect.stringContaining(`the node had ${key} `),
  ]);
  expect(setupDifferences(await load(file), setup)).toEqual([]);
});

test("the store's address, which may hold a password, is not copied", async () => {
  const setup = await stored("store: redis://user:secret@192.0.2.1:6379");
  expect(JSON.stringify(setup)).not.toContain("secret");
});
