// Who can read the node's page: loopback by default, others only with TLS and a token, and never a guest.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { client } from "#test/kit/client-packet.ts";
import { openGuestWire } from "#test/kit/guest-wire.ts";
import type { NetworkNamespace } from "#test/kit/namespaces.ts";
import { NODE_IP } from "#test/kit/node.ts";
import { run } from "#test/kit/process.ts";
import { GATEWAY, startNode } from "#test/kit/serving-node.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

/** The head and body of the answer; empty without one. */
const curl = async (from: NetworkNamespace, ...words: string[]) =>
  (await from.attempt(["curl", "-sik", "--noproxy", "*", ...words])).stdout;

test("a bare port is loopback only, read-only, and checks the Host header", async () => {
  await using node = await startNode({ daemon: ["--web-addr", ":8080"] });
  const view = "http://127.0.0.1:8080/view";
  expect(await curl(node.namespace, view)).toMatch(/ 200 .*default-src 'none'.*"title":"node"/s);
  expect(await curl(node.namespace, view, "-H", "Host: localhost:9000")).toContain(" 200 ");
  for (const host of ["other.example", "127.0.0.1.other.example:8080", "localhost@other.example"])
    expect(await curl(node.namespace, view, "-H", `Host: ${host}`)).toContain(" 403 ");
  expect(await curl(node.namespace, view, "-X", "DELETE")).toContain(" 405 ");
  expect(await curl(node.namespace, `${view}?rows=1e9`)).toContain(" 400 ");
  expect(await curl(node.uplink, `http://${NODE_IP}:8080/`)).toBe("");
  const exposed = await node.tryCocoonNet("daemon", "--web-addr", "0.0.0.0:8081");
  expect(exposed).toMatchObject({ code: 2, stderr: expect.stringContaining("TLS and a token") });
});

test("another address needs the token, which does not help a guest", async () => {
  await using folder = await temporaryFolder();
  const [cert = "", key = "", token = ""] = ["cert", "key", "token"].map((name) =>
    join(folder.path, name),
  );
  const request =
    "openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=node";
  await run([
    ...request.split(" "),
    "-addext",
    `subjectAltName=IP:${NODE_IP},IP:${GATEWAY}`,
    "-out",
    cert,
    "-keyout",
    key,
  ]);
  await using node = await startNode({
    daemon: [
      "--web-addr",
      "0.0.0.0:8443",
      "--web-tls-cert",
      cert,
      "--web-tls-key",
      key,
      "--web-token-file",
      token,
    ],
  });
  expect(JSON.stringify((await node.status()).problems)).toContain(`cannot read ${token}`);
  await writeFile(token, "\uFEFF0123456789abcdef\r\n");
  const bearer = ["-H", "Authorization: Bearer 0123456789abcdef"];
  const view = `https://${NODE_IP}:8443/view`;
  await expect.poll(() => curl(node.uplink, view, ...bearer)).toContain(" 200 ");
  expect(await curl(node.uplink, view)).toContain(" 401 ");
  expect(await curl(node.uplink, view, ...bearer, "-H", "Host: other.example")).toContain(" 403 ");

  const mac = client(1);
  const { namespace: guest } = await node.plugGuest("guest", mac);
  await using wire = await openGuestWire(guest, "eth0");
  const { ip } = await wire.ask({ type: "discover", mac });
  await wire.ask({ type: "request", mac, requested: ip, serverId: GATEWAY });
  await guest.exec(["ip", "address", "add", `${ip}/24`, "dev", "eth0"]);
  expect(await curl(guest, `https://${GATEWAY}:8443/view`, ...bearer)).toBe("");
  await expect.poll(() => node.broker.logs()).toContain(`refused a connection from ${ip}`);

  await writeFile(token, "another-token-from-now-on");
  await expect.poll(() => curl(node.uplink, view, ...bearer)).toContain(" 401 ");
});
