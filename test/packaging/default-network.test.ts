// On a host with default paths, containerd keeps its default network until the operator agrees to another.

import { readFileSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { resolve } from "node:path";
import { expect, test } from "vitest";
import { namespaces } from "#test/kit/namespaces.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { confinementOf } from "./confinement.ts";
import { serviceHost } from "./service-host.ts";
import { parseUnit } from "./unit-file.ts";

const UNIT = resolve(import.meta.dirname, "../../packaging/cocoon-net.service");
const NETWORKS = "/etc/cni/net.d";

test("the VMs' conflist waits until another file sorts before it", async () => {
  const service =
    parseUnit(readFileSync(UNIT, "utf8")).get("Service") ?? new Map<string, string[]>();
  await using undo = new AsyncDisposableStack();
  const folder = undo.use(await temporaryFolder());
  const host = undo.use(await serviceHost(undo.use(await namespaces("node")).node, folder.path));
  const sh = (script: string) => host.exec(["sh", "-ec", `exec 2>&1; ${script}`]);
  const files = async () => (await readdir(host.path(NETWORKS))).toSorted();
  const problems = async () =>
    JSON.stringify((await host.ask("GET", "/v1/status").catch(() => undefined))?.body) ?? "";
  await sh(`mkdir -p /etc/containerd ${NETWORKS}; echo 'version = 2' >/etc/containerd/config.toml`);
  await sh(`echo '{"name":"podman"}' >${NETWORKS}/87-podman.conflist`);

  const adopted = await sh("cocoon-net adopt --platform local --subnet 10.202.7.0/24");
  expect(adopted).toContain("podman (87-podman.conflist) stays the runtime's default");
  expect(adopted).toContain("30-cocoon-dhcp.conflist is not written, so Cocoon cannot start VMs");
  const command = (service.get("ExecStart")?.[0] ?? "").split(" ");
  const broker = host.confine(confinementOf(service), command, {});
  undo.defer(async () => void (await broker.stop()));
  await waitFor(async () => (await problems()).includes("rename 87-podman.conflist"), {
    what: "the broker's warning",
  });
  expect(await files()).toEqual(["87-podman.conflist"]);

  await sh(`mv ${NETWORKS}/87-podman.conflist ${NETWORKS}/10-podman.conflist`);
  await waitFor(async () => (await files()).includes("30-cocoon-dhcp.conflist"), {
    what: "the VMs' conflist",
  });
  expect(await problems()).not.toContain("guest-conflist");
});
