// An operator's FORWARD rules, and the report of rules that portmap and Docker lose in a flush.

import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import { ip } from "#core/address/address.ts";
import { applyNode } from "#broker/node/apply.ts";
import { trackLostRules } from "#broker/node/lost-rules.ts";
import { lostRuleReports } from "#broker/setup/lost-rule-reports.ts";
import { run } from "#test/kit/fresh-namespace.ts";
import { network, openNode, prefix } from "./node-fixture.ts";
import { addGuest, openOutside } from "./peers.ts";

it("an operator's rules for one VM decide before our ACCEPT", async () => {
  const example = `iptables -N VM-DB
    iptables -A VM-DB -m conntrack --ctstate ESTABLISHED,RELATED -j RETURN
    iptables -A VM-DB -d 10.94.0.3 -j RETURN
    iptables -A VM-DB -j REJECT
    iptables -I FORWARD -s 10.94.0.2 -j VM-DB`;
  await using node = openNode();
  const subnet = prefix("10.94.0.0/24");
  const setting = { ...network, gateway: ip("10.94.0.1"), subnet, guestIsolation: true };
  await applyNode(setting, node.ports);
  using _ = openOutside();
  using vm = await addGuest("a", "10.94.0.2", setting.gateway);
  using allowed = await addGuest("b", "10.94.0.3", setting.gateway);
  using _other = await addGuest("c", "10.94.0.4", setting.gateway);
  for (const name of "abc") run(`bridge link set dev port${name} isolated on`);
  const reached = () => ["10.94.0.3", "10.94.0.4", "203.0.113.2"].map((to) => vm.pings(to));
  expect(reached()).toEqual([true, true, true]);
  execFileSync("sh", ["-ec", example]);
  expect((await applyNode(setting, node.ports)).problems).toEqual([]);
  expect(reached()).toEqual([true, false, false]);
  expect(allowed.pings("203.0.113.2")).toBe(true);
});

it("lost rules are reported until they are back, or their container is gone", async () => {
  await using node = openNode();
  const lostIn = trackLostRules();
  const lease = { owner: { containerId: "web" }, attachment: {} };
  const reported = async (leases: unknown[] = [lease]) => {
    const owners = lostIn(await node.ports.firewall.observe());
    await applyNode(network, node.ports);
    return lostRuleReports(owners, () => leases as never).map(({ what }) => what);
  };
  const startDocker = () => {
    for (const line of ["-N DOCKER", "-A PREROUTING -j DOCKER"]) run(`iptables -t nat ${line}`);
  };
  await applyNode(network, node.ports);
  startDocker();
  const conf = {
    cniVersion: "1.0.0",
    name: "cocoon-net",
    type: "portmap",
    runtimeConfig: { portMappings: [{ hostPort: 8080, containerPort: 80, protocol: "tcp" }] },
    prevResult: {
      cniVersion: "1.0.0",
      interfaces: [{ name: "eth0", sandbox: "/pod" }],
      ips: [{ address: "10.9.0.5/24", interface: 0 }],
    },
  };
  const PATH = `/usr/lib/cni:/opt/cni/bin:${process.env["PATH"]}`;
  const call = {
    CNI_COMMAND: "ADD",
    CNI_CONTAINERID: "web",
    CNI_NETNS: "/pod",
    CNI_IFNAME: "eth0",
  };
  execFileSync("portmap", { input: JSON.stringify(conf), env: { ...call, PATH, CNI_PATH: PATH } });
  expect(await reported()).toEqual([]);

  run("nft flush ruleset");
  const ports = expect.stringMatching(/\(portmap\) of web are lost/);
  expect(await reported()).toEqual(["Docker lost its iptables rules", ports]);
  startDocker();
  expect(await reported()).toEqual([ports]);
  expect(await reported([])).toEqual([]);
});

it.each([
  ["legacy", ["young may have lost host ports (portmap)"]],
  ["nft", []],
])("a flush of %s iptables just after a container's start", (backend, expected) => {
  const lostIn = trackLostRules();
  const rules = (...nat: string[]) => ({ backend, tables: { mangle: [], filter: [], nat } });
  const ours = "-A POSTROUTING -j COCOON-NET-POSTROUTING";
  const afterFlush = String.raw`-A CNI-HOSTPORT-DNAT -m comment --comment "dnat name: \"n\" id: \"later\""`;
  const started = () => ["young", "later"];
  lostIn(rules(ours), started);
  expect(lostIn(rules(ours), started)).toEqual([]);
  const leases = ["old", ...started()].map((id) => ({
    owner: { containerId: id },
    attachment: {},
  }));
  const reports = lostRuleReports(lostIn(rules(afterFlush), started), () => leases as never);
  expect(reports.map(({ what }) => what)).toEqual(expected);
});
