// Address lists and keys as people export and paste them.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readIpsFile } from "#provision/ips-file.ts";
import { keysIn } from "#provision/volcengine/keys.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

async function read(text: string) {
  await using folder = await temporaryFolder();
  await writeFile(join(folder.path, "ips"), text);
  return await readIpsFile(join(folder.path, "ips"));
}

test.each(["\nip", "# node-1\nIPv4", "sep=,\nAddresses of node-1\n\nip\n---"])(
  "the heading %j of an address list is skipped",
  async (heading) => {
    expect(await read(`${heading}\n10.0.0.5\n`)).toEqual(["10.0.0.5"]);
  },
);

test("a mistyped first address is not taken for a heading", async () => {
  await expect(read("10,0,0,4\n10.0.0.5\n")).rejects.toThrow("line 1");
});

test("white space around a key is dropped", () => {
  const keys = keysIn({ key: " AK\r", secret: "c2Vj\n" }, ["key", "secret"], "a file");
  expect(keys).toMatchObject({ accessKeyId: "AK", secretKey: "c2Vj" });
});
