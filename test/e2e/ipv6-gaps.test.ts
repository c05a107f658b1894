// What an IPv6 prefix opens: adopt and status name each gap, and its remedy closes it for real packets.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { namespaces } from "#test/kit/namespaces.ts";
import { followRemedy } from "#test/kit/remedies.ts";
import { type ServingNode, startNode } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { callBridge, reaches, waitForIpv6 } from "./ipv6-pods.ts";
import { FAR, NODE_IPV6, wireUplink } from "./ipv6-uplink.ts";
import { type Shell, answers, sh } from "./linux-vm.ts";

const GLOBAL = "2001:db8:94::/64";
const PRIVATE = "fd00:94::/64";

const problemsOf = async (node: ServingNode) =>
  ((await node.status()).problems ?? []).filter(({ code }) => code.startsWith("ipv6"));
const untilQuiet = (node: ServingNode) => expect.poll(() => problemsOf(node), WAIT).toEqual([]);
const untilClosed = (from: Shell, ip: string) =>
  waitFor(async () => !(await answers(from, ip)), { what: `${ip} to be closed` });
const WAIT = { timeout: 60_000 };

test("a global prefix: inbound connections, the operator's rules and drop-cidr", async () => {
  await using node = await startNode({ adopt: ["--manage-iptables"] });
  await using net = await namespaces("pod");
  const [pod, twin] = [{ namespace: net.pod }, "2001:db8:94::a5e:2"];
  const router = await wireUplink(node, GLOBAL);
  await sh(node, "iptables -P FORWARD DROP; ip6tables -P FORWARD DROP");
  expect(await node.cocoonNet("adopt", "--ipv6-prefix", GLOBAL)).toMatch(
    /^warning: Outside hosts can connect .*\n +next: cocoon-net adopt --ipv6-drop-inbound$/m,
  );
  await waitForIpv6(node);
  await callBridge(node, "ADD", net.pod);
  await reaches(node.uplink, twin);
  await followRemedy(node, "ipv6 gaps/inbound");
  await untilClosed(router, twin);
  await reaches(net.pod, FAR);
  await sh(node, `ip6tables -I FORWARD -d ${twin} -p ipv6-icmp -j ACCEPT`);
  await reaches(node.uplink, twin);
  await sh(node, `ip6tables -D FORWARD -d ${twin} -p ipv6-icmp -j ACCEPT`);
  await sh(node, "ip6tables -I FORWARD -o cni0 -j ACCEPT");
  await expect
    .poll(async () => JSON.stringify(await problemsOf(node)), WAIT)
    .toContain("accepts them before");
  await sh(node, "ip6tables -D FORWARD 1");
  await untilQuiet(node);

  await sh(
    node,
    `iptables -N VM-DB
    iptables -A VM-DB -m conntrack --ctstate ESTABLISHED,RELATED -j RETURN
    iptables -A VM-DB -d 192.0.2.1 -j RETURN
    iptables -A VM-DB -j REJECT
    iptables -I FORWARD -s 10.94.0.2 -j VM-DB`,
  );
  const line = await followRemedy(node, "ipv6 gaps/rule");
  expect(line).toContain(`-I FORWARD -i cni0 -s ${twin}/128 -m conntrack`);
  expect(await answers(pod, FAR)).toBe(false);
  await sh(node, "iptables -D FORWARD 1; ip6tables -D FORWARD 1");
  await sh(node, "iptables -I FORWARD -d 203.0.113.0/24 -j DROP");
  await followRemedy(node, "ipv6 gaps/rule-for-hosts", { blanks: { "<ipv6-cidr>": `${FAR}/128` } });
  expect([await answers(pod, FAR), await answers(pod, "2001:db8:1::1")]).toEqual([false, true]);
  await sh(node, "iptables -D FORWARD 1; ip6tables -D FORWARD 1");

  const dropRanges = async (ranges: string) => {
    const said = await node.cocoonNet("adopt", "--drop-cidr", ranges);
    expect(said).toContain("warning: VMs and pods can pass drop-cidr over IPv6");
    process.kill(node.broker.pid(), "SIGHUP");
  };
  await dropRanges("203.0.113.0/24");
  await followRemedy(node, "ipv6 gaps/drop-cidr", { blanks: { "<ipv6-cidr>": `${FAR}/128` } });
  await untilClosed(pod, FAR);
  await dropRanges("0.0.0.0/0");
  await reaches(net.pod, FAR);
  await followRemedy(node, "ipv6 gaps/drop-all");
  await untilClosed(pod, FAR);
  await untilQuiet(node);
});

test("the broker's own settings, a gap that the operator keeps, and dropped neighbour discovery", async () => {
  let config = "";
  await using node = await startNode({
    adopt: ["--manage-iptables", "--ipv6-prefix", PRIVATE],
    async prepare({ env, folder }) {
      config = env["COCOON_NET_CONFIG"] = join(folder, "config.yaml");
      await writeFile(config, "drop-cidr: [203.0.113.0/24]\nmetadata-address: [198.18.0.254]\n");
    },
  });
  await using net = await namespaces("pod");
  await wireUplink(node);
  await callBridge(node, "ADD", net.pod);
  const configure = (ranges: string, addresses: string) => () =>
    writeFile(config, `drop-cidr: [${ranges}]\nmetadata-address: [${addresses}]\n`);
  const ranges = `203.0.113.0/24, "${FAR}/128"`;
  await followRemedy(node, "ipv6 gaps/drop-setting", { first: configure(ranges, "198.18.0.254") });
  expect(await answers({ namespace: net.pod }, FAR)).toBe(false);
  await followRemedy(node, "ipv6 gaps/metadata", {
    first: configure(ranges, '198.18.0.254, "2001:db8:1::1"'),
  });
  expect(await sh(node, "nft list ruleset")).toContain("ip6 daddr 2001:db8:1::1 goto on_metadata");

  await sh(node, "iptables -A INPUT -i cni0 -p tcp --dport 22 -j DROP");
  await expect
    .poll(async () => (await problemsOf(node)).map(({ why }) => why), WAIT)
    .toContainEqual(expect.stringMatching(/--dport 22 -j DROP; --ipv6-allow-gap rules ends/));
  expect(await node.cocoonNet("adopt", "--ipv6-allow-gap", "rules")).not.toContain("firewall rule");
  await expect
    .poll(async () => JSON.stringify(await problemsOf(node)), WAIT)
    .not.toContain("firewall rule");

  const forget = async () => {
    await sh(node, "ip -6 neighbour flush dev cni0");
    await net.pod.exec(["ip", "-6", "neighbour", "flush", "dev", "eth0"]);
    expect(await answers({ namespace: net.pod }, "2001:db8:1::1")).toBe(false);
  };
  await sh(node, "ip6tables -A INPUT -i eth0 -j ACCEPT; ip6tables -P INPUT DROP");
  await followRemedy(node, "ipv6 discovery/ip6tables", { first: forget });
  await reaches(net.pod, "2001:db8:1::1");
  await sh(
    node,
    `nft 'table inet host { chain in { type filter hook input priority 0; policy drop; iifname "eth0" accept; icmpv6 type echo-request accept; }; }'`,
  );
  await followRemedy(node, "ipv6 discovery/nft", { first: forget });
  await reaches(net.pod, "2001:db8:1::1");
  // As ufw leaves a host with IPV6=no.
  await sh(
    node,
    `nft delete table inet host; ip6tables -P OUTPUT DROP; ip6tables -F INPUT
    ip -6 neighbour flush dev eth0`,
  );
  await expect
    .poll(async () => JSON.stringify(await problemsOf(node)), WAIT)
    .toMatch(/INPUT -i eth0.*OUTPUT -o eth0/);
  await followRemedy(node, "ipv6 discovery/ip6tables", { first: forget });
  await reaches(net.pod, "2001:db8:1::1");
});

test("a node without the broker's iptables rules: no NAT, and inbound connections", async () => {
  await using node = await startNode({ adopt: [] });
  await using net = await namespaces("private", "global");
  const router = await wireUplink(node, GLOBAL);
  expect(await node.cocoonNet("adopt", "--ipv6-prefix", PRIVATE)).toContain("no rule masquerades");
  await waitForIpv6(node);
  await callBridge(node, "ADD", net.private);
  await reaches(net.private, NODE_IPV6);
  expect(await answers({ namespace: net.private }, FAR)).toBe(false);
  await followRemedy(node, "ipv6 gaps/nat");
  await reaches(net.private, FAR);

  await node.cocoonNet("adopt", "--ipv6-prefix", GLOBAL, "--yes");
  await expect.poll(() => sh(node, "ip address show cni0"), WAIT).toContain("2001:db8:94:");
  await callBridge(node, "ADD", net.global);
  await reaches(node.uplink, "2001:db8:94::a5e:3");
  await followRemedy(node, "ipv6 gaps/inbound-unmanaged");
  expect(await answers(router, "2001:db8:94::a5e:3")).toBe(false);
  await reaches(net.global, FAR);
});

test("drop-internal-access covers link-local addresses without a prefix, until it is turned off", async () => {
  await using node = await startNode({ adopt: ["--manage-iptables", "--drop-internal-access"] });
  await using net = await namespaces("one", "two");
  for (const [index, pod] of [net.one, net.two].entries()) {
    await callBridge(node, "ADD", pod);
    await pod.exec(`ip address add fe80::${index + 10}/64 dev eth0 nodad`.split(" "));
  }
  await sh(
    node,
    "sysctl -qw net.bridge.bridge-nf-call-iptables=1 net.bridge.bridge-nf-call-ip6tables=0",
  );
  await reaches(net.one, "fe80::11%eth0");
  const remedy = await waitFor(
    async () => /sysctl -w [\w.=-]+ip6tables=1/.exec(JSON.stringify(await node.status()))?.[0],
    { what: "the remedy" },
  );
  await sh(node, remedy);
  expect(await answers({ namespace: net.one }, "fe80::11%eth0")).toBe(false);
  await node.cocoonNet("adopt", "--drop-internal-access=false");
  process.kill(node.broker.pid(), "SIGHUP");
  await reaches(net.one, "fe80::11%eth0");
  expect(await sh(node, "ip6tables-save")).not.toContain("COCOON");
});
