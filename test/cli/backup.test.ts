// backup and restore on a node whose broker is stopped: what they print, what they refuse, and that a refusal changes nothing.

import { readFile, readdir, readlink, rm, stat, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ip, parseMac } from "#core/address/address.ts";
import type { Lease } from "#core/ledger/lease.ts";
import { putLease } from "#core/ledger/record.ts";
import { openLedger } from "#broker/stores/ledger-folder.ts";
import { readLedger } from "#broker/stores/ledger-reading.ts";
import { poolFile } from "#test/kit/serving-node.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { guestAt, leaseAt } from "#test/stores/lease-at.ts";
import { runCommand } from "./run-command.ts";

const A = ip("10.94.0.5");
const B = ip("10.94.0.6");
const mac = parseMac("02:00:5e:10:00:09") ?? expect.fail("a MAC address");
const pod = leaseAt(A);
const guest = guestAt(A, mac);

async function stoppedNode(...leases: readonly Lease[]) {
  const folder = await temporaryFolder();
  const inFolder = (name: string) => join(folder.path, name);
  const ledger = inFolder("ledger");
  const node = {
    copy: inFolder("copy"),
    ledger,
    pool: (more: object = {}) =>
      writeFile(inFolder("pool.json"), JSON.stringify({ ...poolFile(), ...more })),
    async hold(...held: readonly Lease[]) {
      await rm(ledger, { recursive: true, force: true });
      await using store = await openLedger(ledger, { durability: "sync", trouble: console.error });
      await store.commit(held.map(putLease));
    },
    leases: async () =>
      (await readLedger(ledger)).ledger.records.flatMap((one) =>
        one.kind === "lease" ? [one.lease] : [],
      ),
    files: () => readdir(folder.path),
    run: (...args: string[]) => runCommand([...args, "--state-dir", folder.path]),
    [Symbol.asyncDispose]: () => folder[Symbol.asyncDispose](),
  };
  await node.pool();
  await node.hold(...leases);
  return node;
}

test("backup writes one file for its owner alone, in silence, or to standard output", async () => {
  await using node = await stoppedNode(pod);
  expect(await node.run("backup", node.copy)).toEqual({ code: 0, out: "", err: "" });
  expect((await stat(node.copy)).mode & 0o777).toBe(0o600);
  const lines = (await readFile(node.copy, "utf8")).split("\n");
  expect(JSON.parse(lines[0] ?? "")).toMatchObject({
    node: "node",
    subnet: "10.94.0.0/24",
    records: 1,
  });
  const { out } = await node.run("backup", "-");
  expect(out.split("\n")[1]).toBe(lines[1]);
});

test("a damaged or missing ledger is not copied over what is there, and nothing but a file is replaced", async () => {
  await using node = await stoppedNode(pod);
  await node.run("backup", node.copy);
  const before = await readFile(node.copy, "utf8");
  await rm(join(node.ledger, "contents"));
  const damaged = await node.run("backup", node.copy);
  expect(damaged).toMatchObject({ code: 1, err: expect.stringContaining("it is damaged") });
  await rm(node.ledger, { recursive: true });
  const missing = await node.run("backup", node.copy);
  expect(missing).toMatchObject({ code: 1, err: expect.stringContaining("it is empty") });
  expect(await readFile(node.copy, "utf8")).toBe(before);
  await node.hold(pod);
  const link = `${node.copy}.link`;
  await symlink("/dev/null", link);
  expect(await node.run("backup", link)).toMatchObject({ code: 1 });
  expect(await readlink(link)).toBe("/dev/null");
});

test("restore gives a lost ledger back, and its dry run changes nothing", async () => {
  await using node = await stoppedNode(pod);
  await node.run("backup", node.copy);
  await node.hold(leaseAt(B));
  const dry = await node.run("restore", node.copy, "--dry-run");
  expect(dry).toMatchObject({ code: 0, err: "" });
  expect(dry.out).toMatch(
    /^dry run: nothing is changed\ncopy of node \(10\.94\.0\.0\/24\), made .*\n/,
  );
  expect(dry.out).toMatch(
    /10\.94\.0\.5 +container .* +nobody +container .*\n1 to restore, 0 reassigned/,
  );
  expect(await node.leases()).toEqual([leaseAt(B)]);
  expect(await node.run("restore", node.copy)).toMatchObject({
    code: 0,
    err: expect.stringContaining("ledger.replaced-"),
  });
  expect((await node.leases()).toSorted((one, other) => (one.ip < other.ip ? -1 : 1))).toEqual([
    pod,
    leaseAt(B),
  ]);
});

test("a damaged ledger is filled too, with a warning", async () => {
  await using node = await stoppedNode(pod);
  await node.run("backup", node.copy);
  await rm(join(node.ledger, "0000000002"));
  const restored = await node.run("restore", node.copy);
  expect(restored).toMatchObject({ code: 0, out: expect.stringContaining("file 2 is missing") });
  expect(await node.leases()).toEqual([pod]);
});

test("an address that was given away since is told, and stays or is nobody's only when told so", async () => {
  await using node = await stoppedNode(pod);
  await node.run("backup", node.copy);
  await node.hold(guest);
  const refused = await node.run("restore", node.copy);
  expect(refused.code).toBe(5);
  expect(refused.err).toContain(
    `nothing was changed: ${A} of container container-${A} eth0 (pods)`,
  );
  expect(refused.err).toContain(`VM ${mac}`);
  expect(await node.leases()).toEqual([guest]);
  expect(await node.files()).not.toContainEqual(expect.stringContaining("replaced"));
  expect((await node.run("restore", node.copy, "--yes")).code).toBe(0);
  expect(await node.leases()).toEqual([guest]);
  expect((await node.run("restore", node.copy, "--quarantine")).code).toBe(0);
  expect(await node.leases()).toMatchObject([{ ip: A, state: "quarantined", routed: false }]);
});

test("a copy of another node, of another subnet, or no copy is refused", async () => {
  await using node = await stoppedNode(pod);
  await node.run("backup", node.copy);
  const refusals: readonly (readonly [object, string])[] = [
    [{ nodeName: "other" }, "is of node node (10.94.0.0/24), and this is other"],
    [{ subnet: "10.94.0.0/16" }, "and this is node (10.94.0.0/16)"],
  ];
  for (const [changes, message] of refusals) {
    await node.pool(changes);
    const refused = await node.run("restore", node.copy);
    expect(refused).toMatchObject({ code: 2, out: "", err: expect.stringContaining(message) });
  }
  expect(await node.run("restore", `${node.copy}.none`)).toMatchObject({ code: 1 });
  expect(await node.leases()).toEqual([pod]);
});
