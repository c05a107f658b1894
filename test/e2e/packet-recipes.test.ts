// The recipe of docs/packets.md as printed, on a node whose FORWARD policy is DROP.

import { readFile, writeFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { NODE_IP } from "#test/kit/node.ts";
import { startNode } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { type Shell, bootVm, sh } from "./linux-vm.ts";

test.concurrent.each([0, 1])("the forwarded port works (br_netfilter %i)", async (filters) => {
  await using node = await startNode({
    adopt: ["--manage-iptables"],
    prepare: async (idle) =>
      void (await sh(
        idle,
        `sysctl -qw net.bridge.bridge-nf-call-iptables=${filters}; iptables -P FORWARD DROP`,
      )),
  });
  await using servers = new AsyncDisposableStack();
  const outside = { namespace: node.uplink };
  const [vm, other] = [await bootVm(node, 2), await bootVm(node, 4)];
  await writeFile(`${node.folder}/index.html`, "served");
  servers.use(vm.namespace.spawn(["busybox", "httpd", "-f", "-p", "80", "-h", node.folder]));
  const gets = async ({ namespace }: Shell, to: string) =>
    (await namespace.attempt(["curl", "-s", "--noproxy", "*", "-m", "5", `http://${to}/`]))
      .stdout === "served";
  await waitFor(() => gets(other, vm.ip), { what: "the VM's server" });
  expect(await gets(outside, `${NODE_IP}:8080`)).toBe(false);

  const page = await readFile(new URL("../../docs/packets.md", import.meta.url), "utf8");
  for (const [, script = ""] of page.matchAll(/```sh\n(.*?)```/gs)) await sh(node, script);
  await node.broker.stop();
  await node.broker.start();
  for (const from of [outside, node, other])
    await waitFor(() => gets(from, `${NODE_IP}:8080`), { what: "the forwarded port" });
  expect((await node.status()).warnings).toEqual([]);
});
