// What `cocoon-net kubeconfig` prints: that kubectl gets through with it, docs/pools.md shows in page.test.ts.

import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { parse } from "yaml";
import { runHere } from "#test/cli/run-here.ts";
import { type TemporaryFolder, temporaryFolder } from "#test/kit/temporary-folder.ts";

let state: TemporaryFolder;
const file = (name: string) => join(state.path, name);
const kubeconfig = (...flags: string[]) =>
  runHere(["kubeconfig", `--state-dir=${state.path}`, ...flags]);

/** Where it leads, whom it trusts, and who one is by it. */
async function entries(...flags: string[]) {
  const { code, out, err } = await kubeconfig(...flags);
  expect([code, err]).toEqual([0, ""]);
  const { clusters, users } = parse(out);
  const { server, "certificate-authority-data": ca } = clusters[0].cluster;
  return [server, ca && Buffer.from(ca, "base64").toString(), users[0].user.token];
}

beforeEach(async () => {
  state = await temporaryFolder();
  await mkdir(file("serve"));
  await writeFile(file("serve/operator.token"), "secret\n");
  await writeFile(file("serve/ca.crt"), "own authority");
  await writeFile(file("alice.token"), "hers");
  await writeFile(file("other.crt"), "other authority");
});
afterEach(() => state[Symbol.asyncDispose]());

test("it leads the operator to the server of this machine", async () => {
  const own = ["own authority", "secret"];
  expect(await entries()).toEqual(["https://127.0.0.1:7443", ...own]);
  expect(await entries("--listen=:9443")).toEqual(["https://localhost:9443", ...own]);
  expect(await entries("--project=team-a")).toEqual([
    "https://127.0.0.1:7443/projects/team-a",
    ...own,
  ]);
});

test("it leads others to where they are told, by their own token", async () => {
  const flags = [`--token-file=${file("alice.token")}`, "--server=https://pools.example.org:7443/"];
  const there = "https://pools.example.org:7443";
  expect(await entries(...flags)).toEqual([there, "own authority", "hers"]);
  expect(await entries(...flags, `--ca=${file("other.crt")}`)).toEqual([
    there,
    "other authority",
    "hers",
  ]);
});

test("without a server that kubectl can reach it prints nothing but what to do", async () => {
  expect(await kubeconfig("--listen=")).toMatchObject({
    out: "",
    err: expect.stringContaining("next: start the server with --listen"),
  });
  expect(await kubeconfig("--token-file=/nowhere")).toMatchObject({
    out: "",
    err: expect.stringContaining("/nowhere is not there"),
  });
  await writeFile(file("alice.token"), "\n");
  expect(await kubeconfig("--token-file", file("alice.token"))).toMatchObject({
    out: "",
    err: expect.stringContaining("alice.token is empty"),
  });
});
