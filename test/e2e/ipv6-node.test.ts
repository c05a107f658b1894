// A node with an IPv6 prefix: its bridge, rules and routes, and pods through the real bridge plugin.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { type NetworkNamespace, namespaces } from "#test/kit/namespaces.ts";
import { type ServingNode, idleNode, startNode } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { callBridge, pingOnce, reaches, waitForIpv6 } from "./ipv6-pods.ts";

const PREFIX = "fd00:94::/64";
const FAR = "2001:db8:f::1";
const ADOPT = ["adopt", "--platform", "local"];

const words = (line: string) => line.split(" ");
const shows = (namespace: NetworkNamespace, command: string, text: string, wanted = true) =>
  waitFor(async () => (await namespace.exec(words(command))).includes(text) === wanted, {
    what: `${command} ${wanted ? "to show" : "to lack"} ${text}`,
  });
const problems = async (node: ServingNode) => JSON.stringify((await node.status()).problems);

/** The router advertises itself once, as Google's does from time to time. It has no route to the prefix. */
async function advertise({ namespace }: { namespace: NetworkNamespace }, uplink: NetworkNamespace) {
  await uplink.exec(words("sysctl -w net.ipv6.conf.all.forwarding=1"));
  for (const address of ["2001:db8::1/64", "fe80::99/64", `${FAR}/128`, "2001:db8:d::1/128"])
    await uplink.exec(words(`ip address add ${address} dev router0 nodad`));
  await namespace.exec(words("ip address add 2001:db8::2/64 dev eth0 nodad"));
  const send = `
import socket
s = socket.socket(socket.AF_INET6, socket.SOCK_RAW, 58)
s.setsockopt(41, socket.IPV6_MULTICAST_HOPS, 255)
link = socket.if_nametoindex("router0")
s.bind(("fe80::99", 0, 0, link))
s.sendto(bytes([134, 0, 0, 0, 64, 0, 35, 40]) + bytes(8), ("ff02::1", 0, 0, link))`;
  await waitFor(
    async () => {
      await uplink.attempt(["python3", "-c", send]);
      return (await namespace.exec(words("ip -6 route show default"))).includes("proto ra");
    },
    { what: "the host's default route" },
  );
}

test("pods get both addresses, the node repairs IPv6, and teardown removes it", async () => {
  await using node = await startNode({
    adopt: ["--manage-iptables", "--drop-cidr", "192.168.7.0/24"],
    prepare: ({ namespace }) => namespace.exec(words("ip6tables -P FORWARD DROP")).then(() => {}),
  });
  await using pods = await namespaces("old", "one", "two");
  const { namespace: host, uplink } = node;
  const run = (line: string) => host.exec(words(line));
  await advertise(node, uplink);
  const old = await callBridge(node, "ADD", pods.old);
  expect(old.ips).toHaveLength(1);
  expect(await run("ip6tables -S")).not.toContain("COCOON");
  expect(await run("sysctl -n net.ipv6.conf.all.forwarding")).toBe("0\n");

  // The prefix arrives while the broker runs.
  await node.cocoonNet(...ADOPT, "--ipv6-prefix", PREFIX, "--drop-cidr", "2001:db8:d::/48");
  process.kill(node.broker.pid(), "SIGHUP");
  await shows(host, "ip6tables -t mangle -S", "-d 2001:db8:d::/48");
  await waitForIpv6(node);
  await shows(host, "ip -6 route", "fd00:94::a5e:2 dev cni0");
  expect(await run("ip -6 route show default")).toContain("proto ra");
  expect(await run("ip -6 address show cni0")).toMatch(/fe80::1\/64 scope link nodad/);
  expect(await node.status()).toMatchObject({ ipv6Prefix: PREFIX });
  const aboutIpv6 = async () =>
    ((await node.status()).problems ?? []).filter((one) =>
      /ipv6|ip6tables/i.test(JSON.stringify(one)),
    );
  await expect.poll(aboutIpv6).toMatchObject([{ code: "ipv6-pods" }]);
  await callBridge(node, "CHECK", pods.old, old);

  const one = await callBridge(node, "ADD", pods.one);
  expect(one.ips).toMatchObject([
    { address: "10.94.0.3/24", gateway: "10.94.0.1" },
    { address: "fd00:94::a5e:3/120", gateway: "fd00:94::a5e:1" },
  ]);
  expect(await pods.one.exec(words("ip -6 address show tentative scope global"))).toBe("");
  await reaches(pods.one, FAR);
  expect(await pingOnce(pods.one, "2001:db8:d::1")).toBe(false);
  const two = await callBridge(node, "ADD", pods.two, undefined, "IP=fd00:94::a5e:c8");
  expect(two.ips[0]?.address).toBe("10.94.0.200/24");
  await reaches(pods.two, "fd00:94::a5e:3");
  await callBridge(node, "CHECK", pods.one, one);
  const stolen = { ...one, ips: [...one.ips, { address: "fd00:94::a5e:c8/120" }] };
  await expect(callBridge(node, "CHECK", pods.one, stolen)).rejects.toThrow("is not leased");
  expect(await node.cocoonNet("fsck", "-o", "json")).toContain('"differences": []');

  for (const damage of [
    "ip -6 route del fd00:94::a5e:3",
    "ip6tables -t nat -F",
    "ip6tables -F",
    "sysctl -w net.ipv6.conf.all.forwarding=0",
    "sysctl -w net.ipv6.conf.cni0.disable_ipv6=1",
  ])
    await run(damage);
  await shows(host, "ip -6 route", "fd00:94::a5e:3 dev cni0");
  await reaches(pods.one, FAR);

  // Another program's rule would divert packets for pods.
  await run("ip -6 route add unreachable default table 7");
  await run("ip -6 rule add iif eth0 lookup 7 priority 300");
  await run("ip -6 rule add to fd00::/8 lookup 7 priority 200");
  await shows(host, "ip -6 rule", "to fd00:94::a5e:0/120 lookup main");
  await run("ip -6 rule del priority 300");

  await run("sysctl -w net.ipv6.conf.all.disable_ipv6=1");
  await waitFor(async () => (await problems(node)).includes("IPv6 is disabled on this host"), {
    what: "the problem",
  });
  await reaches(pods.one, "192.0.2.1");
  await run("sysctl -w net.ipv6.conf.all.disable_ipv6=0");
  await shows(host, "ip -6 address show cni0", "fd00:94::a5e:1/120");
  await shows(host, "ip -6 route", "fd00:94::a5e:c8 dev cni0");

  await callBridge(node, "DEL", pods.two, two);
  expect(await run("ip -6 route")).not.toContain("a5e:c8");
  // A DEL that finds no broker goes to the spool.
  await node.broker.kill();
  await callBridge(node, "DEL", pods.one, one);
  await node.broker.start();
  await shows(host, "ip -6 route", "a5e:3 ", false);
  await node.broker.stop();
  await node.cocoonNet("teardown", "--force", "--yes");
  const left = await Promise.all(
    ["ip6tables-save", "ip -6 route", "ip -6 rule", "ip -6 address"].map(run),
  );
  expect(left.join()).not.toMatch(/COCOON|fd00:94|fe80::1\//);
  expect(await run("sysctl -n net.ipv6.conf.all.forwarding net.ipv6.conf.eth0.accept_ra")).toBe(
    "0\n1\n",
  );
});

test("a global prefix keeps its source, a block that would collide is refused, and none ends IPv6", async () => {
  await using node = await startNode({
    adopt: ["--manage-iptables", "--ipv6-prefix", "2001:db8:9::/112"],
  });
  const { namespace: host, uplink } = node;
  await using pods = await namespaces("one");
  await advertise(node, uplink);
  await uplink.exec(words("ip route add 2001:db8:9::/112 via 2001:db8::2"));
  await callBridge(node, "ADD", pods.one);
  await reaches(uplink, "2001:db8:9::2");
  expect(await host.exec(words("ip6tables-save"))).not.toContain("MASQUERADE");

  const refused = await node.tryCocoonNet("pool", "add", "10.95.0.0/24");
  expect(refused.stderr).toContain("gives 10.94.0.0/24 and 10.95.0.0/24 the same IPv6 addresses");
  await node.cocoonNet("pool", "add", "10.95.1.0/24");
  expect(await host.exec(words("ip address show cni0"))).toContain("2001:db8:9::101/120");

  await node.cocoonNet(...ADOPT, "--ipv6-prefix", "none", "--yes");
  for (const command of ["ip6tables-save", "ip -6 route", "ip -6 address"])
    await shows(host, command, command === "ip6tables-save" ? "COCOON" : "2001:db8:9:", false);
  expect(await readFile(join(node.paths.state, "pool.json"), "utf8")).not.toContain("ipv6Prefix");
});

test("adopt refuses a prefix that cannot work", async () => {
  await using idle = await idleNode();
  const { node } = idle;
  await node.namespace.exec(words("ip address add 2001:db8::2/64 dev eth0 nodad"));
  const refusal = async (prefix: string) =>
    (await node.tryCocoonNet(...ADOPT, "--ipv6-prefix", prefix)).stderr;
  expect(await refusal("2001:db8::/112")).toContain("overlaps 2001:db8::2/64");
  expect(await refusal("fd00::/121")).toContain("too small for 10.94.0.0/24");
  await node.namespace.exec(words("sysctl -w net.ipv6.conf.all.disable_ipv6=1"));
  expect(await refusal(PREFIX)).toContain("IPv6 is disabled");
});
