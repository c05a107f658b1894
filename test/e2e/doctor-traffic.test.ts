// doctor --traffic on a real node: healthy, blocked on purpose, broken by rules and routes, nearly full, and killed.
import { describe, expect, test } from "vitest";
import type { PathFinding } from "#cli/doctor/traffic/path-finding.ts";
import { mac } from "#test/core/lease-fixtures.ts";
import { NODE_IP, ROUTER_IP } from "#test/kit/node.ts";
import { type ServingNode, poolFile, startNode } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const TARGET = `${ROUTER_IP}:8080`;
const routed = (more = {}) => ({ pool: { ...poolFile(), manageIptables: true, ...more } });
const sh = (node: ServingNode, script: string) => node.namespace.exec(["sh", "-ec", script]);

async function traffic(node: ServingNode, ...flags: string[]) {
  const { code, stdout, stderr } = await node.tryCocoonNet(
    "doctor",
    "--traffic",
    "-o",
    "json",
    ...flags,
  );
  expect(stderr).toBe("");
  const rows: PathFinding[] = JSON.parse(stdout);
  const others = rows.filter(({ result }) => result !== "passes");
  const notPassing = Object.fromEntries(
    others.map((row) => [row.check, `${row.result}: ${row.detail}`]),
  );
  return { code, rows, notPassing };
}

async function serve(namespace: ServingNode["uplink"]) {
  const script =
    "net.createServer((s) => s.on('error', () => {})).listen(8080, () => console.log('up'))";
  const server = namespace.spawn([process.execPath, "-e", script]);
  await waitFor(() => server.stdout().includes("up"), { what: "the server" });
  return server;
}

/** Everything that a probe could leave behind. */
const traces = async (node: ServingNode) => ({
  leases: await node.leases(),
  kernel: await sh(
    node,
    "ip -br link | cut -d' ' -f1; ip -4 route; ip -4 neigh show nud permanent; nft list tables",
  ),
  processes: await sh(
    node,
    `for p in $(ip netns pids ${node.namespace.name}); do cat /proc/$p/comm || true; done 2>&- | grep -c nft || true`,
  ),
});

test("a healthy node passes every path, keeps nothing, and sends nothing out without --to", async () => {
  await using node = await startNode(routed());
  await using _server = await serve(node.uplink);
  await node.uplink.exec([
    "nft",
    "table ip t { chain c { type filter hook prerouting priority 0; counter; }; }",
  ]);
  const before = await traces(node);
  expect(await node.cocoonNet("doctor", "--traffic")).toMatch(
    /^vm +vm2 +passes +TCP, UDP, UDP of 1460 bytes$/m,
  );
  expect(await node.uplink.exec(["nft", "list", "ruleset"])).toContain("counter packets 0 ");
  const { code, rows, notPassing } = await traffic(node, "--to", TARGET);
  expect({ code, notPassing, paths: rows.length }).toEqual({ code: 0, notPassing: {}, paths: 9 });
  expect(await traces(node)).toEqual(before);
  expect((await node.status()).warnings).toEqual([]);
  expect((await traffic(node, "--to", `${ROUTER_IP}:8081`)).notPassing["vm to target"]).toMatch(
    /^fails: TCP failed with ECONNREFUSED/,
  );
});

test("paths that the settings block are no problem, and a leak is one", async () => {
  const daemon = ["--guest-isolation=strict", "--drop-node-access"];
  await using node = await startNode({ ...routed({ dropCIDRs: [`${ROUTER_IP}/32`] }), daemon });
  await using _server = await serve(node.namespace);
  const strict = { "vm to vm2": "blocked: by --guest-isolation=strict" };
  const dropped = "blocked: by --drop-cidr";
  expect(await traffic(node, "--to", TARGET)).toMatchObject({
    code: 0,
    notPassing: { ...strict, "pod to target": dropped, "vm to target": dropped },
  });
  const { code, notPassing } = await traffic(node, "--to", `${NODE_IP}:8080`);
  expect({ code, notPassing }).toEqual({
    code: 0,
    notPassing: {
      ...strict,
      "vm to target": expect.stringMatching(/^blocked: by the broker's settings/),
    },
  });
  await using open = await startNode({ daemon: ["--guest-isolation=false"] });
  await sh(
    open,
    `sed -i 's/"guestIsolation": false/"guestIsolation": "strict"/' ${open.paths.state}/guards.json`,
  );
  expect(await traffic(open)).toMatchObject({
    code: 7,
    notPassing: { "vm to vm2": expect.stringMatching(/^leaks/) },
  });
});

test("a report of a smaller MTU is no answer: the ping is sent again at that size", async () => {
  await using node = await startNode(routed({ dropCIDRs: ["203.0.113.0/24"] }));
  await using _server = await serve(node.uplink);
  await sh(
    node,
    `for ip in ${ROUTER_IP} 203.0.113.9; do ip route add $ip via ${ROUTER_IP} mtu lock 1300; done`,
  );
  const dropped = "blocked: by --drop-cidr";
  expect(await traffic(node, "--to", "203.0.113.9:8080")).toMatchObject({
    code: 0,
    notPassing: { "pod to target": dropped, "vm to target": dropped },
  });
  expect(await node.cocoonNet("doctor", "--traffic", "--to", TARGET)).toMatch(
    /^vm +target +passes +TCP, ping, ping of 1300 bytes$/m,
  );
  await sh(node, "iptables -I FORWARD -p icmp -m length --length 1000:1500 -j DROP");
  expect((await traffic(node, "--to", TARGET)).notPassing["vm to target"]).toMatch(
    /^fails: ping of 1300 bytes got no answer/,
  );
});

describe("a broken path names its cause", () => {
  const chain = (family: string, hook: string, rule: string) =>
    `nft 'table ${family} ops { chain c { type filter hook ${hook} priority -20; ${rule}; }; }'`;
  test.each([
    [
      chain("inet", "forward", "tcp dport 8080 drop"),
      "vm to target",
      /TCP got no answer: dropped in table inet ops, chain c: tcp dport 8080 drop/,
    ],
    [
      chain("bridge", "forward", "meta length > 1000 drop"),
      "pod to vm",
      /UDP of 1460 bytes .*bridge ops/,
    ],
    ["iptables -A INPUT -p icmp -j REJECT", "pod to gateway", /ip filter, chain INPUT: .*reject/i],
    [
      "iptables-legacy -A OUTPUT -p tcp -j DROP",
      "node to vm",
      /iptables-legacy, chain OUTPUT: .*-j DROP/,
    ],
    [
      "iptables -A INPUT -p udp --dport 67 -j DROP",
      "vm to gateway",
      /DISCOVER got no answer: .*--dport 67 -j DROP/,
    ],
    [
      "ip rule add pref 2 iif cni0 to 192.0.2.1 prohibit",
      "pod to target",
      /no route from .* 2: .*prohibit/,
    ],
    [
      `ip route add default via ${ROUTER_IP} table 7; ip rule add pref 1 iif eth0 lookup 7`,
      "vm to target",
      /dev eth0 table 7.*1: from all iif eth0 lookup 7/,
    ],
  ])("%s", async (fault, path, cause) => {
    await using node = await startNode(routed());
    await using _server = await serve(node.uplink);
    await sh(node, fault);
    const before = await traces(node);
    const { code, notPassing } = await traffic(node, "--to", TARGET);
    expect(notPassing[path]).toMatch(cause);
    expect(code).toBe(7);
    expect(await traces(node)).toEqual(before);
  });
});

test("probes take only the free addresses of a nearly full pool", async () => {
  await using node = await startNode({ subnet: "10.94.0.0/29" });
  for (const last of [1, 2, 3]) await node.vms.boot(mac(last));
  const before = await node.leases();
  const { code, notPassing } = await traffic(node);
  expect({ code, notPassing }).toEqual({
    code: 0,
    notPassing: { "vm to vm2": "skipped: no address is free for vm2" },
  });
  expect(await node.leases()).toEqual(before);
});

test("a command that is killed while it traces leaves nothing", async () => {
  await using node = await startNode(routed());
  const before = await traces(node);
  await node.uplink.exec(["ip", "address", "flush", "dev", "router0"]);
  await using command = node.startCocoonNet("doctor", "--to", TARGET);
  await waitFor(async () => (await sh(node, "nft list tables")).includes("cocoon-probe"), {
    what: "the trace",
  });
  command.kill("SIGKILL");
  expect(await node.leases()).toHaveLength(3);
  // Less than the cool-down.
  await expect.poll(() => traces(node), { timeout: 60_000, interval: 500 }).toEqual(before);
  expect((await node.status()).warnings).toEqual([]);
});

test("a target that is not HOST:PORT is refused", async () => {
  await using node = await startNode();
  for (const target of ["192.0.2.1", "192.0.2.1:0", "[::1]:80", "127.0.0.1:80"])
    expect(await node.tryCocoonNet("doctor", "--to", target)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(`--to ${target}: `),
    });
});
