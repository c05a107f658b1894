// The manual's command installs libvirt's hook after each documented install, and the test adds no file.

import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { COCOON_NET, DIST } from "#test/kit/broker-process.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { commandsOf } from "./install-page.ts";
import { serviceHost } from "./service-host.ts";

const HOOK = "/etc/libvirt/hooks/qemu.d/cocoon-net";

test("the hook is installed from a package and from a clone, and uninstall removes its source", async () => {
  await using folder = await temporaryFolder();
  await using net = await namespaces("node");
  await using host = await serviceHost(net.node, folder.path);
  const sh = (line: string) => host.exec(["sh", "-ec", line]);
  const command = (await commandsOf("libvirt", "hypervisors.md")).find((one) =>
    one.includes(HOOK),
  )!;
  const hook = await readFile(join(DIST, "../packaging/libvirt-hook"), "utf8");
  await sh(command);
  expect(await sh(`test -x ${HOOK} && cat ${HOOK}`)).toBe(hook);

  await rm(host.path(HOOK));
  await sh("cocoon-net uninstall");
  await expect(sh(command)).rejects.toThrow("No such file");
  await sh(`umount /usr/lib/cocoon-net; ${COCOON_NET} install; ${command}`);
  expect(await sh(`test -x ${HOOK} && cat ${HOOK}`)).toBe(hook);
});
