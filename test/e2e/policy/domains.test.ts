// Domains in policies, with the real dnsmasq on the node and another one as the VMs' DNS server.

import { expect, test } from "vitest";
import { NetlinkCalls, protocol } from "#broker/linux/netlink/netlink-calls.ts";
import { nftSets } from "#broker/linux/ports/nft-sets.ts";
import { ageAnswers } from "#broker/policy/domain-sets.ts";
import { enterNamespace } from "#test/kit/fresh-namespace.ts";
import { sh } from "#test/e2e/linux-vm.ts";
import { NODE_IP } from "#test/kit/node.ts";
import { GATEWAY } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { DNS, OTHER_WEB, PRIVATE, type Site, WEB, openSite, six } from "./site.ts";
import { type End, openFlow, probe } from "./wire.ts";

const RECORDS = [
  `--host-record=files.pypi.example,${WEB},${six(WEB)}`,
  `--host-record=cdn.example,${OTHER_WEB}`,
  "--cname=www.npm.example,cdn.example",
  `--host-record=lan.pypi.example,${PRIVATE}`,
  `--host-record=node.pypi.example,${NODE_IP}`,
  `--host-record=secret.example,${OTHER_WEB}`,
];

/** The capabilities of the shipped unit. dnsmasq uses more by default. */
const AS_THE_UNIT = [
  "setpriv",
  "--bounding-set=-all,+net_admin,+net_raw,+net_bind_service,+net_broadcast,+sys_ptrace",
  "--no-new-privs",
];

async function serveDns({ outside }: Site) {
  const flags = "--no-daemon --conf-file= --no-resolv --no-hosts --log-queries --bind-interfaces";
  const listening = (await sh(outside, "ip -o address show dev lo")).includes(six(DNS))
    ? [DNS, six(DNS)]
    : [DNS];
  const server = outside.namespace.spawn([
    "dnsmasq",
    ...flags.split(" "),
    `--listen-address=${listening.join()}`,
    ...RECORDS,
  ]);
  await waitFor(() => server.stderr().includes("started"), { what: "the DNS server" });
  return server;
}

/** The addresses in the answer. */
async function lookUp(
  { namespace }: End,
  name: string,
  server = DNS,
  type = "a",
): Promise<string[]> {
  const { stdout } = await namespace.attempt([
    "busybox",
    "nslookup",
    `-type=${type}`,
    name,
    server,
  ]);
  return Array.from(stdout.matchAll(/^Name:.*\nAddress: (\S+)/gm), ([, address]) => address!);
}

test("a VM reaches what its listed domains resolve to, and its other queries stay on the node", async () => {
  const build = { out: ["pypi.example tcp/443", "npm.example tcp/443"] };
  const policies = {
    build,
    pypi: { out: ["pypi.example tcp/443"] },
    any: { out: ["dns", "files.pypi.example tcp/80"] },
  };
  await using site = await openSite({
    ipv6: true,
    config: { policies, "drop-node-access": true },
    launcher: AS_THE_UNIT,
  });
  await using dns = await serveDns(site);
  const { node } = site;
  const [vm, other] = [await site.boot(2), await site.boot(3)];
  await site.setPolicy(vm, "build");
  expect(await probe(vm, "tcp", WEB, 443)).toBe("refused");
  expect(await lookUp(vm, "files.pypi.example")).toEqual([WEB]);
  expect(await lookUp(vm, "files.pypi.example", six(DNS), "aaaa")).toEqual([six(WEB)]);
  expect(await lookUp(vm, "www.npm.example")).toEqual([OTHER_WEB]);
  expect([await lookUp(vm, "lan.pypi.example"), await lookUp(vm, "node.pypi.example")]).toEqual([
    [PRIVATE],
    [NODE_IP],
  ]);
  const outcomes = (...targets: [string, number][]) =>
    Promise.all(targets.map(([to, port]) => probe(vm, "tcp", to, port)));
  expect(await outcomes([WEB, 443], [six(WEB), 443], [WEB, 80], [PRIVATE, 443])).toEqual([
    "answered",
    "answered",
    "refused",
    "refused",
  ]);
  expect(await lookUp(vm, "secret.example")).toEqual([]);
  expect(dns.stderr()).toContain("files.pypi.example");
  expect(dns.stderr()).not.toContain("secret.example");
  expect(await probe(site.outside, "tcp", GATEWAY, 15_300, 300)).toBe("silent");

  await site.setPolicy(other, "any");
  expect(await lookUp(other, "secret.example")).toEqual([OTHER_WEB]);
  expect([await probe(other, "tcp", WEB, 80), await probe(other, "tcp", OTHER_WEB, 80)]).toEqual([
    "answered",
    "refused",
  ]);

  using pypi = openFlow(vm, "tcp", WEB, 443);
  using npm = openFlow(vm, "tcp", OTHER_WEB, 443);
  const both = async () => [await pypi.exchange(), await npm.exchange()];
  expect(await both()).toEqual(["answered", "answered"]);
  await node.broker.kill();
  await waitFor(async () => !(await sh(node, "ss -lun")).includes(":153"), {
    what: "the resolvers' end",
  });
  await node.broker.start();
  expect(await both()).toEqual(["answered", "answered"]);
  expect(await outcomes([OTHER_WEB, 443])).toEqual(["answered"]);
  await site.setPolicy(vm, "pypi");
  expect(await both()).toEqual(["answered", "refused"]);
  expect([await lookUp(vm, "www.npm.example"), await lookUp(vm, "files.pypi.example")]).toEqual([
    [],
    [WEB],
  ]);

  // A reload drops two policies and their domains, and keeps the connection to the one that stays.
  await site.reload({ policies: { pypi: policies.pypi }, "drop-node-access": true });
  await site.setPolicy(other, "pypi");
  expect([await pypi.exchange(), await lookUp(other, "secret.example")]).toEqual(["answered", []]);
  const saved = await sh(node, "nft list table inet cocoon-net-policy");
  expect(saved.match(/set answers4_/g)).toHaveLength(1);
  await node.namespace.exec(["unshare", "--net", "nft", "-f", "-"], { input: saved });
  expect(node.broker.logs()).not.toContain("another program changed");
  expect(await site.problems()).toEqual([]);
});

test("an open connection outlasts its answer", async () => {
  await using site = await openSite({
    config: { "vm-policy": "pypi", policies: { pypi: { out: ["pypi.example"] } } },
  });
  await using _dns = await serveDns(site);
  const vm = await site.boot(2);
  expect(await lookUp(vm, "files.pypi.example")).toEqual([WEB]);
  using flow = openFlow(vm, "tcp", WEB, 443);
  expect(await flow.exchange()).toBe("answered");
  expect(await lookUp(vm, "node.pypi.example")).toEqual([NODE_IP]);
  expect(await probe(vm, "tcp", NODE_IP, 22)).toBe("refused");

  // The broker takes this step every ten minutes.
  await site.node.broker.kill();
  const age = () => {
    using _entered = enterNamespace(site.node.namespace.path);
    using calls = new NetlinkCalls(protocol.netfilter);
    ageAnswers(nftSets(calls, calls), ["pypi.example"]);
  };
  age();
  expect(await probe(vm, "tcp", WEB, 443)).toBe("answered");
  age();
  await site.node.broker.start();
  expect([await flow.exchange(), await probe(vm, "tcp", WEB, 443)]).toEqual([
    "answered",
    "refused",
  ]);
  await lookUp(vm, "files.pypi.example");
  expect(await probe(vm, "tcp", WEB, 443)).toBe("answered");
});

test("a policy with a domain is refused where dnsmasq is too old", async () => {
  const standIns = {
    dnsmasq: "echo 'Dnsmasq version 2.86'; echo 'Compile time options: IPv6 conntrack ipset auth'",
  };
  await using site = await openSite({
    config: { policies: { pypi: { out: ["pypi.example"] } } },
    standIns,
  });
  const vm = await site.boot(2);
  await expect(site.setPolicy(vm, "pypi")).rejects.toThrow("the installed dnsmasq lacks --nftset");
  expect(await site.problems()).toMatchObject([{ next: expect.stringContaining("dnsmasq 2.87") }]);
  await site.setPolicy(vm, "closed");
});
