// Who may talk to the central store in an etcd: certificates, users with passwords, and both when they are renewed.

import { rename, writeFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { type EtcdMember, administer } from "#test/kit/etcd-server.ts";
import { put, putting } from "#test/kit/central-client.ts";
import { run } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { etcdWorld } from "./etcd-world.ts";

const REFUSED = { code: "store-refused" };

test.concurrent("only certificates of its authority are served, from when they are there", async () => {
  await using folder = await temporaryFolder();
  const at = (name: string): string => `${folder.path}/${name}`;
  await certify(at, "ca");
  await certify(at, "server", ["-CA", at("ca.pem"), "-CAkey", at("ca.key")]);
  await certify(at, "client");
  await using here = await etcdWorld({
    scheme: "https",
    flags: [
      `--cert-file=${at("server.pem")}`,
      `--key-file=${at("server.key")}`,
      `--trusted-ca-file=${at("ca.pem")}`,
      "--client-cert-auth",
    ],
  });
  const store = await here.open(
    `?ca=${at("ca.pem")}&cert=${at("client.pem")}&key=${at("client.key")}`,
  );
  const stranger = await here.open(`?ca=${at("client.pem")}`);
  await Promise.all([
    expect(store.transaction(putting("/a"))).rejects.toMatchObject({
      code: expect.stringMatching(/^(store-unavailable|outcome-unknown)$/),
    }),
    expect((await here.open()).get(["/a"])).rejects.toThrow("expects TLS, but --store has no ca="),
    expect(stranger.get(["/a"])).rejects.toMatchObject({
      code: "store-unavailable",
      message: expect.stringContaining("certificate"),
    }),
  ]);
  await certify(at, "next", ["-CA", at("ca.pem"), "-CAkey", at("ca.key")]);
  for (const kind of ["key", "pem"]) await rename(at(`next.${kind}`), at(`client.${kind}`));
  await put(store, "/a");
  await expect(here.open(`?ca=${at("none.pem")}`)).rejects.toMatchObject({
    code: "invalid-config",
    message: expect.stringContaining("none.pem"),
  });
});

/** A key and a certificate, signed by itself unless an authority is named. */
async function certify(
  at: (name: string) => string,
  name: string,
  authority: readonly string[] = [],
): Promise<void> {
  const made = "openssl req -x509 -nodes -days 2 -newkey ec -pkeyopt ec_paramgen_curve:P-256";
  const subject = ["-subj", `/CN=${name}`, "-addext", "subjectAltName=IP:127.0.0.1"];
  const files = ["-keyout", at(`${name}.key`), "-out", at(`${name}.pem`)];
  await run([...made.split(" "), ...subject, ...files, ...authority]);
}

test.concurrent("a user may what its role grants, over restarts and with a new password", async () => {
  await using here = await etcdWorld();
  const [member] = here.members;
  await put(await here.open(), "/a");
  const token = await demandLogin(member);
  const password = `${here.folder}/password`;
  await writeFile(password, "first\n");
  const writer = await here.open(`?user=writer&password-file=${password}`);
  const reader = await here.open(`?user=reader&password-file=${password}`);
  await put(writer, "/b");
  expect(await reader.get(["/b"])).toMatchObject([{ key: "/b" }]);
  await expect(reader.transaction(putting("/c"))).rejects.toMatchObject(REFUSED);
  await expect((await here.open()).get(["/b"])).rejects.toMatchObject(REFUSED);
  for (const [name, changed] of [
    ["writer", "second"],
    ["reader", "third"],
  ])
    await administer(member, "auth/user/changepw", { name, password: changed }, token);
  await writeFile(password, "second\n");
  await member.kill();
  member.start();
  await put(writer, "/d");
  const late = reader.get(["/d"]);
  await expect(late).rejects.toMatchObject(REFUSED);
  await expect(late).rejects.not.toMatchObject({ message: expect.stringContaining("second") });
});

/** Users `writer` and `reader` with their roles on the store's prefix; gives the administrator's token. */
async function demandLogin(member: EtcdMember): Promise<string> {
  const base64 = (text: string): string => Buffer.from(text).toString("base64");
  const range = { key: base64("/cocoon-net"), range_end: base64("/cocoon-neu") };
  for (const [name, permType] of [
    ["root", "READWRITE"],
    ["writer", "READWRITE"],
    ["reader", "READ"],
  ]) {
    await administer(member, "auth/role/add", { name });
    await administer(member, "auth/role/grant", { name, perm: { permType, ...range } });
    await administer(member, "auth/user/add", { name, password: "first" });
    await administer(member, "auth/user/grant", { user: name, role: name });
  }
  await administer(member, "auth/enable", {});
  const root = await administer(member, "auth/authenticate", { name: "root", password: "first" });
  return (root as { token: string }).token;
}
