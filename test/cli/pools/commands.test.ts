// The commands of pools and claims against the real server: what they say, what they change, how they end.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { runHere } from "#test/cli/run-here.ts";
import { createClaim } from "#test/kit/books.ts";
import { type PoolsServer, startPoolsServer } from "#test/kit/pools-server.ts";
import { socketDoor } from "#test/kit/socket-door.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

let undo: AsyncDisposableStack;
let server: PoolsServer;
let folder: string;
let socket: string;

const run = (line: string, heard?: Parameters<typeof runHere>[2]) =>
  runHere([...line.split(" "), "--server", socket], undefined, heard);

beforeEach(async () => {
  undo = new AsyncDisposableStack();
  server = undo.use(await startPoolsServer());
  folder = undo.use(await temporaryFolder()).path;
  socket = undo.use(await socketDoor(server.operator.url)).path;
});
afterEach(() => undo.disposeAsync());

const manifest = async (text: string): Promise<string> => {
  const path = join(folder, "m.yaml");
  await writeFile(path, text);
  return path;
};
const head = (kind: string, name: string) =>
  `apiVersion: ipam.cocoonstack.io/v1alpha1\nkind: ${kind}\nmetadata: { name: ${name} }\n`;
const pool = (autoAssign: boolean) =>
  `${head("IPPool", "main")}spec: { cidr: 10.0.0.0/24, autoAssign: ${autoAssign} }\n`;
const claim = (name: string, length: number) =>
  `---\n${head("IPClaim", name)}spec: { poolRef: { name: main }, prefixLength: ${length} }\n`;

test("apply makes, changes and leaves alone, and says which; what is refused keeps nothing back", async () => {
  const path = await manifest(pool(false) + claim("big", 20) + claim("web", 26));
  const first = await run(`apply -f ${path}`);
  expect(first).toEqual({
    code: 1,
    out: "ippool/main created: 10.0.0.0/24\nipclaim/web created: 10.0.0.0/26\n",
    err: expect.stringMatching(/^cocoon-net: ipclaim\/big: .*pool exhausted.*\nnext: .*\n$/),
  });
  expect((await run(`apply -f ${path}`)).out).toContain("ippool/main unchanged: 10.0.0.0/24\n");

  await manifest(pool(true) + claim("other", 26));
  const changed = "ippool/main changed: 10.0.0.0/24\n   spec.autoAssign: false → true\n";
  const dry = await run(`apply -f ${path} --dry-run`);
  expect([dry.code, dry.out]).toEqual([
    0,
    `dry run: nothing is changed\n${changed}ipclaim/other created: 10.0.0.64/26\n`,
  ]);
  expect(server.left()).not.toContain("claims/other");
  expect((await run(`apply -f ${path}`)).out).toContain(changed);
});

test("a dry run accepts objects whose pool is in the same input, and still checks them", async () => {
  const child = `---\n${head("IPPool", "child")}spec: { parentPoolRef: { name: main }, prefixLength: 25 }\n`;
  const dry = await run(
    `apply -f ${await manifest(`${claim("web", 26)}${child}---\n${pool(false)}`)} --dry-run`,
  );
  expect(dry).toEqual({
    code: 0,
    out: `dry run: nothing is changed
ippool/main created: 10.0.0.0/24
ippool/child created: its block is chosen once pool main exists
ipclaim/web created: its block is chosen once pool main exists
`,
    err: "",
  });
  expect(server.left()).toEqual([]);

  const invalid = await run(
    `apply -f ${await manifest(pool(false) + claim("web", 200))} --dry-run`,
  );
  expect(invalid.err).toContain("spec.prefixLength");
  const alone = await run(`apply -f ${await manifest(claim("web", 26))} --dry-run`);
  expect(alone.err).toContain("there is no pool main");
});

test("what get prints can be applied again, and everything of a manifest deleted at once", async () => {
  const path = await manifest(pool(false) + claim("web", 26));
  await run(`apply -f ${path}`);
  const { out } = await run("get ippools -o json");
  expect(out).not.toContain("managedFields");
  const copy = join(folder, "copy.json");
  await writeFile(copy, out);
  expect(await run(`apply -f ${copy}`)).toMatchObject({
    code: 0,
    out: "ippool/main unchanged: 10.0.0.0/24\n",
  });
  expect(await run("delete ippool main")).toMatchObject({ code: 5, out: "" });
  expect(await run(`delete -f ${path} --dry-run`)).toMatchObject({ code: 5 });
  expect(await run(`delete -f ${path}`)).toEqual({
    code: 0,
    out: "ipclaim/web deleted: 10.0.0.0/26\nippool/main deleted: 10.0.0.0/24\n",
    err: "",
  });
  expect(server.left()).toEqual([]);
});

test("claim answers with the block, release gives it back; each refusal has its exit code", async () => {
  await run(`apply -f ${await manifest(pool(false))}`);
  expect(await run("claim main --length 25 --name a")).toMatchObject({
    code: 0,
    out: "10.0.0.0/25 of main is claim a\n",
  });
  expect((await run("claim main --address 10.0.0.200")).out).toMatch(
    /^10\.0\.0\.200\/32 of main is claim main-\w+\n$/,
  );
  expect(await run("claim main --length 25")).toMatchObject({ code: 1 });
  expect(await run("claim main --length 26 --name a")).toMatchObject({ code: 5 });
  expect(await run("claim main --length 0")).toMatchObject({ code: 2 });
  expect(await run("claim none --length 26")).toMatchObject({ code: 4 });
  expect(await run("release a nobody")).toMatchObject({
    code: 4,
    out: "ipclaim/a released: 10.0.0.0/25\n",
    err: expect.stringContaining("ipclaim/nobody: "),
  });
  expect((await run("claim main --length 25")).out).toMatch(/^10\.0\.0\.0\/25 /);
});

test("a claim whose answer was lost is made once, and a release that was made is no error", async () => {
  await run(`apply -f ${await manifest(pool(false))}`);
  const { url } = server.operator;
  socket = undo.use(await socketDoor(url, "POST")).path;
  expect((await run("claim main --length 26")).out).toMatch(
    /^10\.0\.0\.0\/26 of main is claim main-\w+/,
  );
  const claims = server.left().filter((name) => name.startsWith("claims/"));
  expect(claims).toHaveLength(1);
  socket = undo.use(await socketDoor(url, "DELETE")).path;
  const [, name = ""] = claims[0]?.split("/") ?? [];
  expect(await run(`release ${name}`)).toMatchObject({ code: 0, err: "" });
  expect(server.left()).toEqual(["pools/main"]);
});

test("--project chooses among objects of one name; a tenant has only his own", async () => {
  const path = await manifest(pool(false));
  await run(`apply -f ${path}`);
  await run(`apply -f ${path} --project shop`);
  expect(await run("get ippool main")).toMatchObject({ code: 5 });
  const projectOf = async (line: string): Promise<unknown> =>
    JSON.parse((await run(`${line} -o json`)).out).spec.project;
  expect(await projectOf("get ippool main --project shop")).toBe("shop");
  expect(await projectOf("get ippool main --project -")).toBeUndefined();
  const { url } = await server.tenant("shop");
  socket = undo.use(await socketDoor(url)).path;
  expect(await projectOf("get ippool main")).toBe("shop");
  expect(await run("get ippool main --project other")).toMatchObject({ code: 4 });
});

test("lists cover all namespaces, follow selectors and name the known kinds", async () => {
  await run(`apply -f ${await manifest(pool(false) + claim("web", 26))}`);
  const words = (text: string) => text.trim().split(/\s+/);
  expect(words((await run("claims")).out)[0]).toBe("NAMESPACE");
  expect((await run("claims --selector a=b")).out.split("\n")).toHaveLength(2);
  expect(await run("get things")).toMatchObject({
    code: 2,
    err: expect.stringContaining("ippools"),
  });
  expect((await run("describe ippool main")).out).toMatch(/^default +web-\w+ +10\.0\.0\.0\/26 /m);
});

test("--watch goes on with what changes until it is interrupted", async () => {
  await run(`apply -f ${await manifest(pool(false))}`);
  const began = Promise.withResolvers<void>();
  const ended = Promise.withResolvers<void>();
  const watching = run("claims --watch", ({ out }) => {
    if (out !== "") began.resolve();
    if (out.includes("deleted")) ended.resolve();
  });
  await began.promise;
  await run("claim main --length 26 --name a");
  await run("release a");
  await ended.promise;
  process.emit("SIGINT");
  const { code, out } = await watching;
  const rows = out.trimEnd().split("\n").slice(1);
  expect([code, rows.length]).toEqual([0, 2]);
  expect(rows[1]).toMatch(/^default +a .* deleted$/);
});

test("a list of more than a page is whole", async () => {
  await run(`apply -f ${await manifest(`${head("IPPool", "main")}spec: { cidr: 10.0.0.0/16 }\n`)}`);
  const spec = { poolRef: { name: "main" }, prefixLength: 32 };
  const made = Array.from({ length: 1_001 }, (_, index) =>
    createClaim(server.objects, `c${index}`, spec),
  );
  await Promise.all(made);
  expect((await run("claims")).out.trimEnd().split("\n")).toHaveLength(1_002);
  const { items }: { items: unknown[] } = JSON.parse((await run("claims -o json")).out);
  expect(items).toHaveLength(1_001);
});

test("apply and delete order their input by dependency; an overlap exits with 5", async () => {
  const child = (name: string, parent: string) =>
    `---\n${head("IPPool", name)}spec: { parentPoolRef: { name: ${parent} }, prefixLength: 24 }\n`;
  const root = (name: string) => `---\n${head("IPPool", name)}spec: { cidr: 10.0.0.0/16 }\n`;
  const text = claim("web", 26) + child("main", "region") + root("root") + child("region", "root");
  const path = await manifest(text);
  expect(await run(`apply -f ${path}`)).toMatchObject({ code: 0, err: "" });
  expect(await run(`delete -f ${path}`)).toMatchObject({ code: 0, err: "" });
  expect(await run(`apply -f ${await manifest(text + root("twin"))}`)).toMatchObject({ code: 5 });
  await run("release web");
  await run("delete ippool root main region");
  expect(server.left()).toEqual([]);
});
