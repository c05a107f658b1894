// A prefix inside the uplink's own /64, and what running guests see when the prefix changes or goes.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { namespaces } from "#test/kit/namespaces.ts";
import { type ServingNode, startNode } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { callBridge, reaches, waitForIpv6 } from "./ipv6-pods.ts";
import { FAR, connect, wireUplink } from "./ipv6-uplink.ts";
import { type Shell, answers, bootVm, sh } from "./linux-vm.ts";

const WAIT = { timeout: 60_000 };
const shown = (shell: Shell, command: string) => expect.poll(() => sh(shell, command), WAIT);
const podReports = async (node: ServingNode) =>
  ((await node.status()).problems ?? []).flatMap(({ code, why }) =>
    code === "ipv6-pods" ? why : [],
  );

test("a free part of the uplink's /64 works as the prefix, and teardown ends the node's answers", async () => {
  await using node = await startNode({ adopt: ["--manage-iptables"] });
  await using net = await namespaces("pod");
  const router = await wireUplink(node);
  const refusal = async (prefix: string) =>
    (await node.tryCocoonNet("adopt", "--ipv6-prefix", prefix)).stderr;
  expect(await refusal("2001:db8:1::/64")).toContain("for example 2001:db8:1:0:1::/80");
  await sh(node, "ip -6 route replace default via 2001:db8:1:0:ffff::1");
  expect(await refusal("2001:db8:1:0:ffff::/80")).toContain("this machine's router");
  await sh(node, "ip -6 route replace default via 2001:db8:1::1");

  await node.cocoonNet("adopt", "--ipv6-prefix", "2001:db8:1:0:1::/80", "--ipv6-allow-gap=inbound");
  await waitForIpv6(node);
  const result = await callBridge(node, "ADD", net.pod);
  const twin = "2001:db8:1:0:1:0:a5e:2";
  await reaches(net.pod, FAR);
  await reaches(node.uplink, twin);
  expect((await node.status()).problems?.filter(({ why }) => /2001:db8/.test(why))).toEqual([]);
  // The router checks a known neighbour by unicast.
  await sh(router, `ip neighbour change ${twin} dev router0 nud probe`);
  await shown(router, `ip neighbour show ${twin}`).toContain("REACHABLE");
  await node.broker.kill();
  await sh(router, "ip -6 neighbour flush dev router0");
  expect(await answers(router, twin)).toBe(true);

  await node.broker.start();
  await callBridge(node, "DEL", net.pod, result);
  await shown(node, "ip -6 neighbour show proxy").not.toContain(twin);
  await node.broker.stop();
  await node.cocoonNet("teardown", "--force", "--yes");
  expect(await sh(node, "ip -6 neighbour show proxy")).toBe("");
  expect(
    await sh(node, "sysctl -n net.ipv6.conf.all.proxy_ndp net.ipv6.neigh.eth0.proxy_delay"),
  ).toBe("0\n80\n");
});

const HOLD = `
import socket, time
server = socket.create_server(("${FAR}", 80), family=socket.AF_INET6)
print("listening", flush=True)
kept = server.accept()
time.sleep(300)`;
const WRITE = `
import socket, time
client = socket.create_connection(("${FAR}", 80))
print("connected", flush=True)
try:
    for _ in range(3000): client.send(b"x"); time.sleep(0.1)
except OSError as error: print(error, flush=True)`;

test("after a change of the setting, connections from old addresses fail at once, and status names the pods", async () => {
  let config = "";
  await using node = await startNode({
    adopt: ["--manage-iptables"],
    async prepare({ env, folder }) {
      config = env["COCOON_NET_CONFIG"] = join(folder, "config.yaml");
      await writeFile(config, "{}");
    },
  });
  async function restartWith(text: string): Promise<void> {
    await node.broker.stop();
    await writeFile(config, text);
    await node.broker.start();
  }
  await using net = await namespaces("early", "old", "fresh");
  await wireUplink(node, "2001:db8:77::/64", "2001:db8:88::/64");
  await callBridge(node, "ADD", net.early);
  await restartWith("ipv6-prefix: 2001:db8:77::/64");
  const result = await callBridge(node, "ADD", net.old);
  const [pod, vm] = [{ namespace: net.old }, await bootVm(node, 20)];
  await sh(vm, "ip address add 2001:db8:77::a5e:14/128 dev eth0 nodad");
  for (const { namespace } of [pod, vm]) await reaches(namespace, FAR);
  await using server = node.uplink.spawn(["python3", "-c", HOLD]);
  await waitFor(() => server.stdout() !== "", { what: "the server" });
  await using client = vm.namespace.spawn(["python3", "-c", WRITE]);
  await waitFor(() => client.stdout() !== "", { what: "the connection" });

  await restartWith("ipv6-prefix: 2001:db8:88::/64");
  await expect.poll(() => client.stdout(), WAIT).toMatch(/reset|Broken pipe/);
  for (const guest of [pod, vm]) {
    await sh(guest, "ip -6 neighbour flush dev eth0");
    expect(await connect(guest, FAR, 30)).toBe("refused");
    expect((await guest.namespace.attempt(["ping", "-c1", "-W30", FAR])).stdout).toMatch(
      /Destination unreachable/,
    );
  }
  await callBridge(node, "ADD", net.fresh);
  await reaches(net.fresh, FAR);
  await expect
    .poll(() => podReports(node), WAIT)
    .toEqual([
      `${net.early.name} (10.94.0.2) started before the node had its prefix`,
      `${net.old.name} (10.94.0.3) started with a prefix that the node no longer has`,
    ]);
  const listed = Object.fromEntries((await node.leases()).map(({ ip, ipv6 }) => [ip, ipv6]));
  expect(listed).toMatchObject({ "10.94.0.2": undefined, "10.94.0.3": undefined });
  expect(Object.values(listed).filter(Boolean)).toHaveLength(2);
  await node.broker.stop();
  const stored: { ip: string; ipv6?: string }[] = JSON.parse(
    (await node.tryCocoonNet("leases", "-o", "json")).stdout,
  );
  expect(Object.fromEntries(stored.map(({ ip, ipv6 }) => [ip, ipv6]))).toEqual(listed);

  await writeFile(config, "{}");
  await node.broker.start();
  await shown(vm, "ip -6 route show default").toBe("");
  await expect.poll(() => connect({ namespace: net.fresh }, FAR), WAIT).toBe("refused");
  await callBridge(node, "DEL", net.old, result);
  await expect
    .poll(() => podReports(node), WAIT)
    .toEqual([expect.stringContaining(net.fresh.name)]);
  await node.broker.stop();
  await node.cocoonNet("teardown", "--force", "--yes");
  expect(await sh(node, "nft list tables")).not.toContain("cocoon-net");
});

test("VMs lose their default route while the node cannot write its IPv6 drop rules", async () => {
  let broken = "";
  await using node = await startNode({
    adopt: ["--manage-iptables", "--ipv6-prefix", "fd00:94::/64", "--drop-cidr", `${FAR}/128`],
    async prepare({ env, folder }) {
      broken = join(folder, "ip6tables-nft-restore");
      env["PATH"] = `${folder}:${process.env["PATH"]}`;
    },
  });
  await wireUplink(node);
  const vm = await bootVm(node, 20);
  await shown(vm, "ip -6 route show default").toContain("via fe80::1");
  await writeFile(broken, "#!/bin/sh\nexit 1\n", { mode: 0o755 });
  await sh(node, "ip6tables -t mangle -F");
  await shown(vm, "ip -6 route show default").toBe("");
});
