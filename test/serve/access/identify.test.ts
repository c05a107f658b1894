// Who may ask the server, and in whose name: on real sockets, with real certificates.
import { readFile, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { hashOf } from "#serve/access/token-book.ts";
import { replaceFile } from "#state/replace-file.ts";
import { run } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { authority, calledBy, startServing } from "./serving.ts";

const REMOTE = {
  "X-Remote-User": "mallory",
  "X-Remote-Group": ["system:masters"],
  "X-Remote-Extra-Cocoonstack.io%2Fproject": "other",
};

async function pemFile(folder: string, name: string, pem: string): Promise<string> {
  const path = join(folder, name);
  await writeFile(path, pem);
  return path;
}

describe("by TLS", () => {
  test.each(["/", "/apis", "/healthz", "/readyz", "/metrics", "/v1/events"])(
    "nobody gets %s without a name",
    async (path) => {
      await using server = await startServing();
      for (const asking of [{}, { token: "" }, { token: "x".repeat(43) }, { headers: REMOTE }]) {
        const { status, text } = await server.ask(path, asking);
        expect([status, JSON.parse(text).reason]).toEqual([401, "Unauthorized"]);
      }
    },
  );

  test("the operator's token of the first start is an operator's, and what is made then is its owner's alone", async () => {
    await using server = await startServing();
    const token = await server.operatorToken();
    const { caller } = calledBy(await server.ask("/apis", { token }));
    expect(caller).toMatchObject({ user: "operator", role: "operator", address: "127.0.0.1" });
    expect(caller.project).toBeUndefined();
    for (const name of ["operator.token", "ca.key", "server.pem"])
      expect((await stat(join(server.folder, name))).mode & 0o777).toBe(0o600);
    expect((await stat(server.socket)).mode & 0o777).toBe(0o600);
  });

  test("a token is what its line says, from the moment on that the line is there", async () => {
    await using server = await startServing();
    // At once: the server may look at any moment.
    const write = (text: string) => replaceFile(join(server.folder, "tokens"), text, 0o600);
    const ask = async (token: string) => (await server.ask("/apis", { token })).status;
    await write(`# team a\n${hashOf("one")} alice tenant team-a\n`);
    await expect.poll(() => ask("one")).toBe(200);
    const { caller } = calledBy(await server.ask("/apis", { token: "one" }));
    expect(caller).toMatchObject({ user: "alice", role: "tenant", project: "team-a" });
    await write(`${hashOf("two")} bob reader\n`);
    await server.access.reload();
    expect([await ask("one"), await ask("two")]).toEqual([401, 200]);
    await write(`${hashOf("three")} carol king\n`);
    await server.access.reload();
    expect([await ask("two"), await ask("three")]).toEqual([401, 401]);
    expect(server.troubles.at(-1)?.message).toContain("tokens, line 1: the third word");
    expect(JSON.stringify(server.troubles)).not.toContain(hashOf("three"));
  });

  test("a client's certificate says user and groups, if its authority is known", async () => {
    await using files = await temporaryFolder();
    const ours = await authority();
    const theirs = await authority();
    const clientCa = await pemFile(files.path, "ca", ours.certificate);
    await using server = await startServing({ clientCa });
    const groups = ["cocoon-net:project:team-a", "staff"];
    const known = calledBy(
      await server.ask("/apis", { client: await ours.client("alice", groups) }),
    );
    expect(known.caller).toMatchObject({
      user: "alice",
      groups,
      role: "tenant",
      project: "team-a",
    });
    // Both authorities have one name: only the signature tells them apart.
    const stranger = await theirs.client("alice", groups);
    expect((await server.ask("/apis", { client: stranger })).status).toBe(401);
    // A name that looks like a group, once it is written out.
    const forged = await ours.client("x\nO=system:masters");
    expect(calledBy(await server.ask("/apis", { client: forged })).caller.role).toBe("reader");
  });
});

test("an authority may have its own certificate from one that is not trusted", async () => {
  await using files = await temporaryFolder();
  const path = (name: string) => join(files.path, name);
  const openssl = (command: string) => run(["openssl", ...command.split(" ")], { cwd: files.path });
  const key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";
  await writeFile(path("between.ext"), "basicConstraints=critical,CA:true\n");
  await writeFile(path("user.ext"), "extendedKeyUsage=clientAuth\n");
  await openssl(`req -x509 ${key} -subj /CN=top -keyout top.key -out top.crt`);
  for (const [name, issuer] of [
    ["between", "top"],
    ["user", "between"],
    ["stranger", "top"],
  ]) {
    const extensions = name === "between" ? "between.ext" : "user.ext";
    await openssl(`req ${key} -subj /CN=${name} -keyout ${name}.key -out ${name}.csr`);
    await openssl(
      `x509 -req -in ${name}.csr -CA ${issuer}.crt -CAkey ${issuer}.key -CAcreateserial -days 30 -extfile ${extensions} -out ${name}.crt`,
    );
  }
  const client = async (name: string) => ({
    certificate: await readFile(path(`${name}.crt`), "utf8"),
    key: await readFile(path(`${name}.key`), "utf8"),
  });
  await using server = await startServing({ clientCa: path("between.crt") });
  const known = await server.ask("/apis", { client: await client("user") });
  expect(calledBy(known).caller.user).toBe("user");
  expect((await server.ask("/apis", { client: await client("stranger") })).status).toBe(401);
});

test("a browser's certificate does not speak for the page that has it ask", async () => {
  await using files = await temporaryFolder();
  const users = await authority();
  const clientCa = await pemFile(files.path, "users", users.certificate);
  await using server = await startServing({ clientCa });
  const client = await users.client("alice", ["cocoon-net:operators"]);
  const from = async (headers: Record<string, string>) =>
    (await server.ask("/apis", { client, headers })).status;
  expect(await from({ "Sec-Fetch-Site": "none" })).toBe(200);
  expect(await from({ "Sec-Fetch-Site": "cross-site" })).toBe(401);
  expect(await from({ Origin: "https://example.org" })).toBe(401);
  const token = await server.operatorToken();
  const headers = { Origin: "https://example.org" };
  expect((await server.ask("/apis", { client, token, headers })).status).toBe(200);
});

describe("X-Remote-*", () => {
  test("is believed of an API server alone: of its authority, and of an allowed name", async () => {
    await using files = await temporaryFolder();
    const front = await authority();
    const users = await authority();
    await using server = await startServing({
      requestheaderCa: await pemFile(files.path, "front", front.certificate),
      clientCa: await pemFile(files.path, "users", users.certificate),
    });
    const headers = {
      "X-Remote-User": "alice",
      "X-Remote-Group": ["staff", "system:authenticated"],
      "X-Remote-Extra-Cocoonstack.io%2fProject": "team-a",
      "X-Forwarded-For": "1.2.3.4, 10.0.0.9",
    };
    const proxy = await front.client("front-proxy-client");
    const told = calledBy(await server.ask("/apis", { client: proxy, headers }));
    expect(told.caller).toEqual({
      forwarded: { extra: { "cocoonstack.io/project": ["team-a"] } },
      user: "alice",
      groups: ["staff", "system:authenticated"],
      role: "tenant",
      project: "team-a",
      address: "10.0.0.9",
    });
    expect(JSON.stringify([told.headers, told.raw]).toLowerCase()).not.toContain("x-remote");
    const other = await front.client("somebody-else");
    expect((await server.ask("/apis", { client: other, headers })).status).toBe(401);
    const user = await users.client("front-proxy-client");
    const own = calledBy(await server.ask("/apis", { client: user, headers }));
    expect(own.caller).toMatchObject({ user: "front-proxy-client", role: "reader" });
    expect(JSON.stringify([own.headers, own.raw]).toLowerCase()).not.toContain("x-remote");
  });

  test("where Kubernetes names nobody, whoever its authority signed is believed", async () => {
    await using files = await temporaryFolder();
    const front = await authority();
    const requestheaderCa = await pemFile(files.path, "front", front.certificate);
    await using server = await startServing({ requestheaderCa, requestheaderAllowedNames: [] });
    const headers = { "X-Remote-User": "alice" };
    const known = await server.ask("/apis", { client: await front.client("anybody"), headers });
    expect(calledBy(known).caller.user).toBe("alice");
    const stranger = await (await authority()).client("anybody");
    expect((await server.ask("/apis", { client: stranger, headers })).status).toBe(401);
  });

  test("without a project it makes nobody an operator, nor lets him see a tenant's", async () => {
    await using files = await temporaryFolder();
    const front = await authority();
    const requestheaderCa = await pemFile(files.path, "front", front.certificate);
    await using server = await startServing({ requestheaderCa });
    const client = await front.client("front-proxy-client");
    const as = async (extra: Record<string, string | string[]>) =>
      calledBy(await server.ask("/apis", { client, headers: { "X-Remote-User": "a", ...extra } }))
        .caller;
    const key = "X-Remote-Extra-cocoonstack.io%2Fproject";
    for (const extra of [{}, { [key]: "" }, { [key]: "Not/A/Name" }, { [key]: ["a", "b"] }])
      expect(await as(extra)).toMatchObject({ role: "reader", project: ":none" });
    expect(await as({ "X-Remote-Group": "system:masters" })).toMatchObject({ role: "operator" });
    expect(await as({ "X-Remote-Group": "system:masters", [key]: "a" })).toMatchObject({
      role: "tenant",
      project: "a",
    });
    // Or else no namespace could be deleted.
    const controller = "system:serviceaccount:kube-system:namespace-controller";
    expect(await as({ "X-Remote-User": controller })).toMatchObject({ role: "operator" });
  });

  test("without a key for projects, whom the API server lets through is an operator", async () => {
    await using files = await temporaryFolder();
    const front = await authority();
    const requestheaderCa = await pemFile(files.path, "front", front.certificate);
    await using server = await startServing({ requestheaderCa, requestheaderProjectKey: "" });
    const client = await front.client("front-proxy-client");
    const as = async (headers: Record<string, string>) =>
      calledBy(
        await server.ask("/apis", { client, headers: { "X-Remote-User": "alice", ...headers } }),
      ).caller;
    expect(await as({})).toMatchObject({ user: "alice", role: "operator", takesAs: "" });
    // What the cluster's roles do not know: whose the platform's own pools are.
    expect(await as({ "X-Remote-Group": "cocoon-net:operators" })).not.toHaveProperty("takesAs");
  });

  test("means nothing on the socket, and beside a token", async () => {
    await using server = await startServing();
    const local = calledBy(await server.ask("/apis", { local: true, headers: REMOTE }));
    expect(local.caller).toMatchObject({ user: "root", role: "operator", address: "socket" });
    const token = await server.operatorToken();
    const known = calledBy(await server.ask("/apis", { token, headers: REMOTE }));
    expect(known.caller.user).toBe("operator");
    for (const { headers, raw } of [local, known]) {
      expect(JSON.stringify([headers, raw]).toLowerCase()).not.toMatch(/x-remote|authorization/);
      expect(headers.host).toBeDefined();
    }
  });
});

test("who asks as somebody else is refused, not answered as himself", async () => {
  await using server = await startServing();
  const token = await server.operatorToken();
  const { status } = await server.ask("/apis", { token, headers: { "Impersonate-User": "alice" } });
  expect(status).toBe(403);
});
