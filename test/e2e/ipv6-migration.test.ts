// A cluster whose prefix is a part of its network's /64. A VM with dhcpcd migrates and renews before and after its move.

import { expect, test } from "vitest";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { joinByVeth, namespaces } from "#test/kit/namespaces.ts";
import { attempt } from "#test/kit/process.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { callBridge, reaches, waitForIpv6 } from "./ipv6-pods.ts";
import { answers, sh } from "./linux-vm.ts";

const PREFIX = "2001:db8:1:0:1::/80";
const ROUTER = "2001:db8:1::1";
const MAC = "52:54:00:c0:06:01";
const WAIT = { timeout: 60_000 };

test("both addresses survive a migration, and packets for unused addresses end at the first node", async () => {
  await using cluster = await localCluster("etcd", [[], []]);
  await using net = await namespaces("vm", "hypervisor", "pod");
  await using undo = new AsyncDisposableStack();
  const [one, two] = [cluster.nodes[0]!, cluster.nodes[1]!];
  const [site, vm] = [{ namespace: cluster.site }, { namespace: net.vm }];
  await sh(
    site,
    `sysctl -qw net.ipv6.conf.all.forwarding=1; ip address add ${ROUTER}/64 dev lan0 nodad`,
  );
  for (const node of cluster.nodes)
    await sh(
      node,
      `ip address add ${ROUTER}${node.index}/64 dev eth0 nodad; ip route add default via ${ROUTER}`,
    );
  const { stderr } = await one.tryCocoonNet("cluster", "edit", "--ipv6-prefix", PREFIX);
  expect(stderr).toMatch(/warning: outside hosts can connect.*\n.*adopt --ipv6-drop-inbound/);
  for (const node of cluster.nodes) await waitForIpv6(node);

  // The guest sees no change of its link, as in a live migration.
  await sh(
    { namespace: net.hypervisor },
    "sysctl -qw net.ipv6.conf.default.disable_ipv6=1; ip link add br0 up type bridge",
  );
  await joinByVeth(
    { namespace: net.hypervisor, link: "card", bridge: "br0" },
    { namespace: net.vm, link: "eth0", mac: MAC },
  );
  async function runOn({ namespace }: LocalNode): Promise<void> {
    await net.hypervisor.attempt(["ip", "link", "del", "out"]);
    await joinByVeth(
      { namespace, link: "vm0", bridge: "cni0" },
      { namespace: net.hypervisor, link: "out", bridge: "br0" },
    );
  }
  await runOn(one);
  undo.defer(
    async () => void (await attempt(["sh", "-c", `kill -9 $(ip netns pids ${net.vm.name})`])),
  );
  const own = "for one in /run /var/lib/dhcpcd; do mkdir -p $one; mount -t tmpfs none $one; done";
  const dhcpcd = "dhcpcd -B --noipv4ll --nodelay --noarp -f /dev/null -c /bin/true";
  const script = `${own}; ${dhcpcd} -4 eth0 & echo $$; exec ${dhcpcd} -6 eth0`;
  const client = net.vm.spawn(["unshare", "-m", "sh", "-ec", script]);
  const addresses = async () =>
    (await sh(vm, "ip -o address show eth0 scope global -tentative")).match(/(?<=inet6? )[^/]+/g) ??
    [];
  await expect.poll(addresses, WAIT).toHaveLength(2);
  const [ip = "", twin = ""] = await addresses();
  const [pod = "", podTwin = ""] = (await callBridge(one, "ADD", net.pod)).ips.map(({ address }) =>
    address.replace(/\/.*/, ""),
  );

  async function renewUnanswered(node: LocalNode): Promise<void> {
    const count = () => node.broker.logs().split(`${twin} is on another node`).length;
    const before = count();
    process.kill(Number.parseInt(client.stdout()), "SIGUSR1");
    await waitFor(() => count() > before, { what: `a renewal on ${node.name}` });
  }
  async function expectWorking(node: LocalNode): Promise<void> {
    for (const to of [pod, podTwin, ROUTER]) await reaches(net.vm, to);
    expect(await addresses()).toEqual([ip, twin]);
    const leases = JSON.parse(await node.cocoonNet("leases", "-o", "json"));
    expect(
      leases.filter(
        ({ mac, state }: { mac?: string; state: string }) => mac === MAC && state === "leased",
      ),
    ).toMatchObject([{ ip }]);
  }
  await expectWorking(one);
  await runOn(two);
  await renewUnanswered(two);
  await two.cocoonNet("move", ip, "--to", "node-2");
  await expectWorking(two);
  const mac = (await sh(two, "cat /sys/class/net/eth0/address")).trim();
  await expect.poll(() => sh(site, `ip neighbour show ${twin}`), WAIT).toContain(mac);

  for (const node of cluster.nodes) await node.cocoonNet("adopt", "--ipv6-drop-inbound");
  await waitFor(async () => !(await answers(site, twin)), { what: "the closed prefix" });
  await reaches(net.pod, twin);
  await reaches(one.namespace, twin);
  await two.cocoonNet("move", ip, "--to", "node-1");
  await renewUnanswered(two);
  await runOn(one);
  await expectWorking(one);

  await sh(site, `ip route add ${PREFIX} via ${ROUTER}1`);
  for (const unused of ["2001:db8:1:0:1::dead", "2001:db8:1:0:1:0:a5e:f09"])
    expect(await answers(site, unused)).toBe(false);
  const dropped = await sh(one, "ip6tables-save -c -t mangle");
  expect(dropped).toMatch(new RegExp(`^\\[2:\\d+\\] .* -d ${PREFIX} -i eth0 -o eth0 -j DROP`, "m"));
});
