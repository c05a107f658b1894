// IPv6 for VMs on one real node: dhcpcd and dhclient, routes with and without a default, a restart, and the tools.

import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { PathFinding } from "#cli/doctor/traffic/path-finding.ts";
import { parseMac } from "#core/address/address.ts";
import { openGuestWire } from "#test/kit/guest-wire.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { attempt } from "#test/kit/process.ts";
import { type Guest, MTU, type ServingNode, poolFile, startNode } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { type Shell, answers, macOf, sh } from "./linux-vm.ts";
import { addPod } from "./runtime.ts";

const twin = (host: number) => `fd00:94::a5e:${host.toString(16)}`;
/** A VM of another node, behind the uplink. */
const REMOTE = "fd00:94::a5e:105";
const DNS = "fd00:1::53";
const [DHCPCD, DHCLIENT, STATIC] = [11, 12, 99];
const HOOK = `#!/bin/sh
[ "$reason" != BOUND6 ] || [ -z "$new_ip6_address" ] || ip address add "$new_ip6_address/128" dev eth0
echo "$reason dns=$new_dhcp6_name_servers"
`;

const undo = new AsyncDisposableStack();
let node: ServingNode;
let dhcpcd: Guest;
let dhclient: Guest;

const shows = (shell: Shell, command: string, pattern: RegExp | string) =>
  waitFor(async () => new RegExp(pattern).test(await sh(shell, command)), {
    what: `${pattern} in ${command}`,
  });
const reaches = (shell: Shell, to: string) =>
  waitFor(() => answers(shell, to), { what: `an answer of ${to}` });
const defaultRoute = (shell: Shell) => sh(shell, "ip -6 route show default");

async function plug(host: number): Promise<Guest> {
  await node.cocoonNet("reserve", `10.94.0.${host}`, "--mac", macOf(host));
  const guest = await node.plugGuest(`vm${host}`, macOf(host));
  // dhcpcd is several processes.
  undo.defer(
    async () =>
      void (await attempt(["sh", "-c", `kill -9 $(ip netns pids ${guest.namespace.name})`])),
  );
  return guest;
}

const dhclientCommand = (...flags: string[]) => {
  const at = (name: string) => join(node.folder, name);
  const files = ["-cf", at("dhclient.conf"), "-lf", at("leases6"), "-pf", at("pid6")];
  return ["dhclient", "-6", "-d", ...flags, ...files, "-sf", at("hook"), "eth0"];
};

beforeAll(async () => {
  const pool = { ...poolFile(), ipv6Prefix: "fd00:94::/64", dnsServers: ["192.0.2.53", DNS] };
  node = undo.use(
    await startNode({ pool: { ...pool, manageIptables: true }, daemon: ["--web-addr", ":8080"] }),
  );
  await writeFile(join(node.folder, "hook"), HOOK, { mode: 0o755 });
  await writeFile(join(node.folder, "dhclient.conf"), "request dhcp6.name-servers;\n");
  await sh(
    node,
    `ip address add fd00:1::2/64 dev eth0 nodad; ip route add ${REMOTE} via fd00:1::1`,
  );
  await sh(
    { namespace: node.uplink },
    `for one in fd00:1::1/64 ${REMOTE}; do ip address add $one dev router0 nodad; done
    ip route add fd00:94::/64 via fd00:1::2`,
  );
  [dhcpcd, dhclient] = [await plug(DHCPCD), await plug(DHCLIENT)];
});
afterAll(() => undo.disposeAsync());

test("dhcpcd and dhclient get the twin, the DNS server and the MTU", async () => {
  const own = "for one in /run /var/lib/dhcpcd; do mkdir -p $one; mount -t tmpfs none $one; done";
  const options = `-B --noipv4ll --nodelay --noarp -o dhcp6_name_servers -f /dev/null -c ${node.folder}/hook`;
  const both = dhcpcd.namespace.spawn([
    "unshare",
    "-m",
    "sh",
    "-ec",
    `${own}; exec dhcpcd ${options} eth0`,
  ]);
  await shows(dhclient, "ip -6 address show dev eth0 -tentative", "fe80::");
  const alone = dhclient.namespace.spawn(dhclientCommand());
  for (const [guest, client, host] of [
    [dhcpcd, both, DHCPCD],
    [dhclient, alone, DHCLIENT],
  ] as const) {
    await waitFor(() => (client.stdout() + client.stderr()).includes(`dns=${DNS}`), {
      what: `the DNS server of VM ${host}`,
    });
    await shows(guest, "ip -6 address show dev eth0 -tentative", `${twin(host)}/128`);
    await shows(guest, "cat /proc/sys/net/ipv6/conf/eth0/mtu; ip -6 route", `${MTU}`);
  }
  await shows(dhcpcd, "ip -4 address", `10.94.0.${DHCPCD}/`);
  expect((await node.leases()).map(({ ipv6 = "" }) => ipv6).toSorted()).toEqual([
    twin(DHCPCD),
    twin(DHCLIENT),
  ]);
});

test("without a default route VMs get none, and reach each other and the rest of the prefix", async () => {
  for (const guest of [dhcpcd, dhclient]) {
    for (const to of [twin(1), twin(DHCPCD), twin(DHCLIENT), REMOTE]) await reaches(guest, to);
    expect(await defaultRoute(guest)).toBe("");
  }
});

test("VMs follow the node's default route, also one that never solicits, and pods get no advertisement", async () => {
  await using net = await namespaces("pod");
  await addPod(node, { id: "pod", namespace: net.pod });
  await sh(node, "ip -6 route add default via fd00:1::1");
  for (const guest of [dhcpcd, dhclient]) {
    await shows(guest, "ip -6 route show default", "via fe80::1 ");
    await reaches(guest, "fd00:1::1");
  }
  // As a migrated VM does, it knows the router by another bridge's MAC.
  await node.cocoonNet("reserve", `10.94.0.${STATIC}`, "--mac", macOf(STATIC));
  const quiet = await node.plugGuest("quiet", macOf(STATIC));
  await sh(
    quiet,
    `nft 'table ip6 t { chain c { type filter hook output priority 0; icmpv6 type { nd-router-solicit, nd-neighbor-solicit } drop; }; }'
    ip neighbour replace fe80::1 lladdr 02:00:00:00:00:99 dev eth0 nud stale
    ip address add ${twin(STATIC)}/128 dev eth0 nodad
    busybox udhcpc -i eth0 -fnq -t 60 -T 1 -s /bin/true`,
  );
  await reaches(quiet, "fd00:1::1");
  await sh(node, "ip -6 route del default");
  for (const guest of [dhcpcd, dhclient]) await shows(guest, "ip -6 route show default", /^$/);
  expect(await net.pod.exec(["cat", "/proc/net/snmp6"])).toMatch(/Icmp6InRouterAdvertisements\s+0/);
});

test("leases, why, the hosts file and the page know both addresses", async () => {
  const [ip, ipv6] = [`10.94.0.${DHCPCD}`, twin(DHCPCD)];
  await node.cocoonNet("leases", "--label", `${ipv6}=db`);
  expect(await node.cocoonNet("leases", ipv6)).toMatch(
    new RegExp(`^IP .* VM +IPV6\n${ip} .* ${ipv6}\n$`),
  );
  expect(await node.cocoonNet("why", "db")).toMatch(new RegExp(`ipv6:? +${ipv6}\n[^]*dhcpv6`));
  expect(JSON.parse(await node.cocoonNet("why", ipv6, "-o", "json"))).toMatchObject({
    ip,
    ipv6,
    holdings: [{ ip }],
  });
  const hosts = () => readFile(join(node.paths.state, "hosts/vms"), "utf8");
  await waitFor(async () => (await hosts()).includes(`${ip} db\n${ipv6} db\n`), {
    what: "both lines",
  });
  const view = await sh(node, `curl --noproxy "*" -sf 'http://127.0.0.1:8080/view?find=${ipv6}'`);
  expect(JSON.parse(view).addresses.rows).toMatchObject([{ ip, ipv6 }]);
  expect(await readFile(join(node.paths.state, "leases.json"), "utf8")).not.toContain("fd00");
});

test("doctor --traffic tests both families, and names the rule that drops IPv6", async () => {
  async function overIpv6(...words: string[]) {
    const { stdout } = await node.tryCocoonNet("doctor", "--traffic", "-o", "json", ...words);
    const rows: PathFinding[] = JSON.parse(stdout);
    const own = rows.filter(({ family }) => family === 6);
    const others = own.filter(({ result }) => result !== "passes");
    return { count: own.length, others: others.map(({ check, detail }) => `${check}: ${detail}`) };
  }
  expect(await overIpv6()).toEqual({ count: 7, others: [] });
  expect(await overIpv6(twin(DHCPCD))).toEqual({ count: 2, others: [] });
  await sh(
    node,
    "nft 'table ip6 host { chain in { type filter hook input priority 0; icmpv6 type echo-request drop; }; }'",
  );
  const rule = expect.stringMatching(/to gateway over IPv6: .*table ip6 host, chain in/);
  expect((await overIpv6()).others).toEqual([rule, rule]);
  expect((await overIpv6("db")).others).toEqual([rule]);
  await sh(node, "nft delete table ip6 host; ip -6 route add default via fd00:1::1");
  expect(await overIpv6("db")).toEqual({ count: 3, others: [] });
  await sh(node, "ip6tables -t mangle -I FORWARD -o eth0 -j DROP");
  expect((await overIpv6("db")).others).toEqual([
    expect.stringMatching(/to outside over IPv6: .*table (ip6 )?mangle, chain FORWARD/),
  ]);
  await sh(node, "ip6tables -t mangle -D FORWARD -o eth0 -j DROP");
  const queue = expect.stringMatching(/to target over IPv6: .*qdisc of eth0 .*pfifo/);
  await sh(node, "tc qdisc add dev eth0 root pfifo limit 0; ip -6 neighbour flush dev eth0");
  expect((await overIpv6("--to", "[fd00:1::1]:80")).others).toEqual([queue, queue]);
  await sh(node, "tc qdisc del dev eth0 root; ip -6 route del default");
});

test("after a restart, a DHCPv4 RELEASE still leaves the twin to its VM", async () => {
  const ip = `10.94.0.${DHCLIENT}`;
  const mac = parseMac(macOf(DHCLIENT)) ?? expect.unreachable();
  await using wire = await openGuestWire(dhclient.namespace, "eth0");
  expect(await wire.ask({ type: "request", mac, requested: ip })).toMatchObject({ type: "ack" });
  await node.broker.kill();
  await node.broker.start();
  await wire.send({ type: "release", mac, ciaddr: ip, serverId: "10.94.0.1" });
  const metrics = async () => String((await node.broker.ask("GET", "/metrics")).body);
  await waitFor(async () => (await metrics()).includes('type="release"} 1'), {
    what: "the RELEASE",
  });
  expect(await node.lease(ip)).toMatchObject({ state: "leased", ipv6Until: expect.any(Number) });
  await dhclient.namespace.exec(dhclientCommand("-r"));
  await waitFor(async () => (await node.lease(ip))?.state !== "leased", {
    what: "the lease's end",
  });
});
