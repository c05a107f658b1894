// The unit of the server: tight, and the installed server does its work under exactly what it allows.

import { copyFile, readFile, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { namespaces } from "#test/kit/namespaces.ts";
import { run } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { confinementOf } from "./confinement.ts";
import { commandsBySection } from "./guide-page.ts";
import { listenForNotifications } from "./notifications.ts";
import { NOTIFY_SOCKET, serviceHost } from "./service-host.ts";
import { parseUnit } from "./unit-file.ts";

const UNIT = resolve(import.meta.dirname, "../../packaging/cocoon-net-serve.service");
/** systemd's exposure times ten: 20 is `OK`. What is left is root by name, addresses of the Internet, and V8's executable memory. */
const MOST_EXPOSURE = 20;
const POOL = `apiVersion: ipam.cocoonstack.io/v1alpha1
kind: IPPool
metadata: {name: main}
spec: {cidr: 10.0.0.0/24}
`;

test("systemd accepts the unit, and finds it tight", async () => {
  await using folder = await temporaryFolder();
  const unit = join(folder.path, "cocoon-net-serve.service");
  await copyFile(UNIT, unit);
  const options = ["--offline=true", `--threshold=${MOST_EXPOSURE}`];
  await run(["systemd-analyze", "security", ...options, unit]);
  const text = (await readFile(UNIT, "utf8")).replace("/usr/local/bin/cocoon-net", "/bin/true");
  await writeFile(unit, text);
  const verify = 'systemd-analyze verify --man=no "$1" 2>&1 || true';
  expect((await run(["sh", "-c", verify, "sh", unit])).trim()).toBe("");
});

test("the installed server serves under it, is copied meanwhile, and has again what the copy had", async () => {
  const service = parseUnit(await readFile(UNIT, "utf8")).get("Service") ?? new Map();
  const confinement = confinementOf(service);
  expect(confinement.capabilities).toEqual([]);
  await using folder = await temporaryFolder();
  await using net = await namespaces("node");
  await using host = await serviceHost(net.node, folder.path);
  const [install = "", reload, enable, ...connect] =
    (await commandsBySection("pools.md")).get("Start the server") ?? [];
  await host.exec(["sh", "-c", install]);
  // No systemd runs here: `start` below does this.
  expect([reload, enable]).toEqual([
    "systemctl daemon-reload",
    "systemctl enable --now cocoon-net-serve",
  ]);
  await host.exec(["test", "-f", "/etc/systemd/system/cocoon-net-serve.service"]);
  // systemd makes them before it starts the service.
  await host.exec(["mkdir", "-p", "/var/lib/cocoon/net/serve"]);
  using heard = listenForNotifications(join(folder.path, "systemd/notify"));
  const start = async () => {
    heard.messages.length = 0;
    const command = (service.get("ExecStart")?.[0] ?? "").split(" ");
    const server = host.confine(confinement, command, { NOTIFY_SOCKET });
    await waitFor(
      () => {
        if (server.exit() !== undefined) throw new Error(`it ended:\n${server.stderr()}`);
        return heard.lines.includes("READY=1");
      },
      { what: "READY=1" },
    );
    return server;
  };
  const cocoon = (...words: string[]) => host.exec(["cocoon-net", ...words]);
  {
    await using server = await start();
    const script = ["cd /var", ...connect, 'stat -c %a "$KUBECONFIG"', 'cat "$KUBECONFIG"'];
    expect(await host.exec(["sh", "-ec", script.join("\n")])).toMatch(/^600\n.*server: https:/s);
    const applied = await host.attempt(["cocoon-net", "apply", "-f", "-"], POOL);
    expect(applied.stderr).toBe("");
    expect(await cocoon("claim", "main", "--length", "28", "--name", "one")).toContain(
      "10.0.0.0/28",
    );
    await cocoon("store", "backup", "/var/copy");
    await cocoon("release", "one");
    expect((await server.stop()).code).toBe(0);
    expect(heard.lines).toContain("STOPPING=1");
  }
  await cocoon("store", "restore", "/var/copy", "--yes");
  await using _server = await start();
  expect(await cocoon("claims")).toContain("10.0.0.0/28");
});
