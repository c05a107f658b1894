// pool.json as other hands leave it: what cannot be used is passed over and told, and who may read it stays so.

import { chmod, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { poolOf } from "#broker/setup/node-pool.ts";
import { isOfPool } from "#core/space/pool.ts";
import { ip } from "#core/address/address.ts";
import { leftOut } from "#state/left-out.ts";
import { formatPoolFile, parsePoolFile, readPoolFile, writePoolFile } from "#state/pool-file.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const text = JSON.stringify({
  platform: "gke",
  subnet: "10.9.0.0/24",
  gateway: "10.9.0.1",
  ips: ["10.9.0.2", "10.8.0.2", "10.8.0.3"],
  dnsServers: ["9.9.9.9", "dns.example"],
});

test("an address outside the subnet is given to nobody, a name server without address is told to nobody", () => {
  const file = parsePoolFile(text, "pool.json");
  expect(leftOut(file)).toBe(
    "10.8.0.2 and 1 more in ips: not in 10.9.0.0/24, never allocated; dns.example in dnsServers: not an IP address, skipped",
  );
  const pool = poolOf(file);
  expect([ip("10.9.0.2"), ip("10.8.0.2")].map((one) => isOfPool(pool, one))).toEqual([true, false]);
  expect(formatPoolFile(file)).toContain("dns.example");
});

test("it is read as the Go version reads it, and unknown fields are written back", () => {
  const file = parsePoolFile(
    JSON.stringify({
      Platform: "GKE",
      SUBNET: "10.9.0.0/24",
      gateway: "10.9.0.1",
      nodeName: null,
      IPs: ["10.9.0.2", "10.9.0.300"],
      dropCidrs: ["10.0.0.0/8"],
      drop_internal_access: true,
      Owner: { Subnet: null },
      blocks: [{ Subnet: "10.7.0.0/28", gateway: "10.7.0.1", note: "kept" }],
    }),
    "pool.json",
  );
  expect(file).toMatchObject({ nodeName: "", ips: ["10.9.0.2"], dropCIDRs: ["10.0.0.0/8"] });
  expect(leftOut(file)).toBe(
    '"10.9.0.300" in ips: not an IP address, skipped; unknown key "drop_internal_access" is ignored (did you mean dropInternalAccess?)',
  );
  const written = JSON.parse(formatPoolFile(file));
  expect(written).toMatchObject({
    ips: ["10.9.0.2", "10.9.0.300"],
    Owner: { Subnet: null },
    blocks: [{ note: "kept" }],
  });
  expect(written).not.toHaveProperty("dropCidrs");
});

test("a 64-bit number in an unknown field keeps its digits", () => {
  const file = parsePoolFile(text.replace("{", '{"id": 7234017283807610123,'), "pool.json");
  expect(formatPoolFile(file)).toContain('"id": 7234017283807610123');
});

test("a file keeps the mode that somebody gave it", async () => {
  await using folder = await temporaryFolder();
  const path = join(folder.path, "pool.json");
  const modeNow = async () => (await stat(path)).mode & 0o777;
  await writeFile(path, text);
  await chmod(path, 0o644);
  const file = (await readPoolFile(path)) ?? expect.unreachable();
  await writePoolFile(path, file);
  expect(await modeNow()).toBe(0o644);
  await chmod(path, 0o600);
  await writePoolFile(path, file);
  expect(await modeNow()).toBe(0o600);
});

const block = { subnet: "10.7.0.0/28", gateway: "10.7.0.1" };
const withBlocks = (...blocks: readonly object[]) =>
  JSON.stringify({ ...JSON.parse(text), blocks });

test("further blocks are served with their own gateways, and written only where there are any", () => {
  const shared = { subnet: "10.8.0.0/24", gateway: "10.8.0.1", ips: ["10.8.0.9"] };
  const file = parsePoolFile(withBlocks(block, shared), "pool.json");
  expect(JSON.parse(formatPoolFile(file))).toMatchObject({ blocks: [block, shared] });
  expect(formatPoolFile(parsePoolFile(text, "pool.json"))).not.toContain("blocks");
  const given = ["10.9.0.2", "10.7.0.2", "10.7.0.1", "10.7.0.15", "10.8.0.9", "10.8.0.2"].filter(
    (one) => isOfPool(poolOf(file), ip(one)),
  );
  expect(given).toEqual(["10.9.0.2", "10.7.0.2", "10.8.0.9"]);
});

test.each([
  ["overlaps another block", { ...block, subnet: "10.9.0.16/28" }],
  ["10.6.0.1 is not in 10.7.0.0/28", { ...block, gateway: "10.6.0.1" }],
  ["10.6.0.2 is not in 10.7.0.0/28", { ...block, ips: ["10.6.0.2"] }],
  ["no address left beside the gateway", { ...block, subnet: "10.7.0.0/31" }],
])("a block that cannot be served is refused: %s", (reason, wrong) => {
  expect(() => parsePoolFile(withBlocks(wrong), "pool.json")).toThrow(reason);
});
