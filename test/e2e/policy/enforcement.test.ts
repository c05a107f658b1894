// A VM stays under its policy through everything that its guest, its operator and the broker do.

import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { answers, macOf, sh } from "#test/e2e/linux-vm.ts";
import { NODE_IP } from "#test/kit/node.ts";
import { followRemedy } from "#test/kit/remedies.ts";
import { GATEWAY } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { OTHER_WEB, PRIVATE, type Site, WEB, openSite, six } from "./site.ts";
import { type End, openFlow, probe } from "./wire.ts";

const BUILD = { policies: { build: { out: [`${WEB} tcp/443`] } } };
const RESTRICTED = ["answered", "refused"];
/** What the VM gets from a destination that `build` lists, and from one that it does not. */
const reach = (vm: End) =>
  Promise.all([probe(vm, "tcp", WEB, 443), probe(vm, "tcp", OTHER_WEB, 443)]);
const tables = ({ node }: Site) => sh(node, "nft list tables");
const becomes = (read: () => Promise<unknown>, wanted: unknown) =>
  waitFor(async () => JSON.stringify(await read()) === JSON.stringify(wanted), {
    what: JSON.stringify(wanted),
  });

test("a policy holds from the first packet, for a second MAC, and after its record has gone", async () => {
  await using site = await openSite({ config: BUILD });
  const { node } = site;
  const set = await node.tryCocoonNet("vm", "set", "db", "--mac", macOf(2), "--policy", "build");
  expect(set.stdout).toMatch(/POLICY\n.*build\n/);
  expect(set.stderr).toContain("the VM can boot with another MAC");
  const [vm, neighbour] = [await site.boot(2), await site.boot(3)];
  expect(await reach(vm)).toEqual(RESTRICTED);
  expect(await reach(neighbour)).toEqual(["answered", "answered"]);
  expect([await answers(vm, GATEWAY), await answers(node, vm.ip)]).toEqual([true, true]);
  expect(await probe(node, "tcp", vm.ip, 22)).toBe("answered");
  const metrics = String((await node.broker.ask("GET", "/metrics")).body);
  expect(metrics).toContain('cocoon_net_policy_refusals_total{policy="build"} 1\n');

  const bound = join(node.folder, "second");
  const script = `[ "$1" = bound ] || exit 0; ip address flush dev $interface; ip address add $ip/$mask dev $interface
    ip route replace default via $router dev $interface src $ip`;
  await writeFile(bound, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const takeMac = (host: number) =>
    sh(
      vm,
      `ip link delete second 2>/dev/null || true; ip address flush dev eth0
      ip link add second link eth0 address ${macOf(host)} type macvlan; ip link set second up
      busybox udhcpc -i second -fnq -t 60 -T 1 -s ${bound}`,
    );
  await takeMac(50);
  expect(await reach(vm)).toEqual(RESTRICTED);

  await node.cocoonNet("vm", "remove", "db");
  await node.broker.kill();
  expect(await reach(vm)).toEqual(RESTRICTED);
  await node.broker.start();
  expect(await reach(vm)).toEqual(RESTRICTED);
  for (const mac of [macOf(2), macOf(50)]) {
    const { ip } = (await node.leases()).find((lease) => lease.mac === mac)!;
    await node.cocoonNet("leases", "--forget", ip, "--force");
  }
  await takeMac(51);
  expect(await reach(vm)).toEqual(RESTRICTED);

  await node.cocoonNet("vm", "set", macOf(51), "--policy", "");
  expect(await reach(vm)).toEqual(["answered", "answered"]);
  expect(await site.problems()).toEqual([]);
});

test("a node gets its rules with the first policy, repairs them, and loses them with the last", async () => {
  await using site = await openSite();
  const { node } = site;
  const vm = await site.boot(2);
  expect(await tables(site)).not.toContain("policy");
  const unknown = await node.tryCocoonNet("vm", "set", vm.mac, "--policy", "build");
  expect([unknown.code, unknown.stderr]).toEqual([
    2,
    expect.stringContaining('no policy is named "build"'),
  ]);
  expect(await tables(site)).not.toContain("policy");

  using web = openFlow(vm, "tcp", WEB, 443);
  using lan = openFlow(vm, "tcp", PRIVATE, 443);
  expect([await web.exchange(), await lan.exchange()]).toEqual(["answered", "answered"]);
  await site.setPolicy(vm, "public");
  expect([await web.exchange(), await lan.exchange()]).toEqual(["answered", "refused"]);
  expect(await probe(vm, "tcp", NODE_IP, 22)).toBe("refused");
  const linkLocal = /fe80[\w:]+/.exec(await sh(node, "ip -6 address show dev cni0"))![0];
  await waitFor(() => answers(vm, `${linkLocal}%eth0`), { what: "the node's link-local address" });
  await using _server = node.namespace.spawn(["busybox", "httpd", "-f", "-p", "[::]:8080"]);
  await waitFor(async () => (await sh(node, "ss -ltn")).includes(":8080"), { what: "the server" });
  const curl = await vm.namespace.attempt([
    "curl",
    "-sgm20",
    "--noproxy",
    "*",
    `http://[${linkLocal}%25eth0]:8080/`,
  ]);
  expect(curl.code, "curl's code for a refused connection").toBe(7);

  const saved = join(node.folder, "saved.nft");
  await sh(
    node,
    `nft list table inet cocoon-net-policy >${saved}; nft list table bridge cocoon-net-policy >>${saved}`,
  );
  await sh(node, `unshare --net nft -f ${saved}`);
  for (const damage of ["flush ruleset", "flush chain inet cocoon-net-policy forward"]) {
    const repairs = () => node.broker.logs().split("changed the policy tables").length;
    const before = repairs();
    await sh(node, `nft ${damage}`);
    await waitFor(() => repairs() > before, { what: "the repair" });
    await becomes(() => probe(vm, "tcp", PRIVATE, 80, 500), "refused");
    await becomes(() => probe(vm, "tcp", WEB, 80, 500), "answered");
  }

  await site.setPolicy(vm, "");
  await node.broker.stop();
  await node.broker.start();
  expect(await tables(site)).not.toContain("policy");
  expect(await probe(vm, "tcp", PRIVATE, 80)).toBe("answered");
});

test("a reload changes the policies, and a policy that vanishes is closed", async () => {
  await using site = await openSite({ config: { ...BUILD, "vm-policy": "build" } });
  const [vm, other] = [await site.boot(2), await site.boot(3)];
  await site.setPolicy(vm, "build");
  expect([await reach(vm), await reach(other)]).toEqual([RESTRICTED, RESTRICTED]);
  await site.reload({});
  await becomes(() => reach(other), ["answered", "answered"]);
  expect(await reach(vm)).toEqual(["refused", "refused"]);
  // The kernel applies the rules before nft returns to the broker.
  await expect
    .poll(site.problems)
    .toMatchObject([
      { what: "these VMs are closed: vm2", why: "their policy build is not defined" },
    ]);
  const vms = JSON.parse(await site.node.cocoonNet("vm", "list", "-o", "json"));
  expect(vms).toMatchObject([{ policy: "build", policyInForce: "closed" }]);
  await site.reload(BUILD);
  await becomes(() => reach(vm), RESTRICTED);
  await expect.poll(site.problems).toEqual([]);
  await site.node.broker.stop();
  await site.node.cocoonNet("teardown", "--yes", "--force");
  expect(await tables(site)).not.toContain("cocoon-net");
});

test("status names a policy that lists an earlier IPv6 prefix, until it is renumbered", async () => {
  const allowing = (twin: string) => ({ policies: { web: { out: [`${twin} tcp/443`] } } });
  const [old, renumbered] = [six("10.94.0.3"), "fd00:95::a5e:3"];
  await using site = await openSite({ ipv6: true, config: allowing(old) });
  const [vm, server] = [await site.boot(2), await site.boot(3)];
  await site.setPolicy(vm, "web");
  expect(await probe(vm, "tcp", old, 443)).toBe("answered");
  expect(await site.problems()).toEqual([]);

  await site.node.cocoonNet("adopt", "--platform=local", "--ipv6-prefix=fd00:95::/64", "--yes");
  await expect.poll(site.problems).toMatchObject([
    {
      what: "the policy web lists guests by an earlier IPv6 prefix",
      why: `guests now have addresses of fd00:95::/64, which these entries do not cover: ${old} tcp/443`,
    },
  ]);
  for (const guest of [vm, server])
    await sh(
      guest,
      `ip -6 address flush scope global
      ip address add ${six(guest.ip).replace("fd00:94:", "fd00:95:")}/128 dev eth0 nodad`,
    );
  await becomes(() => probe(vm, "tcp", renumbered, 443, 500), "refused");

  await site.reload(allowing(renumbered));
  await becomes(() => probe(vm, "tcp", renumbered, 443, 500), "answered");
  await expect.poll(site.problems).toEqual([]);
});

test("a failed update keeps the earlier rules, and gives no VM the new policy", async () => {
  await using site = await openSite({
    config: BUILD,
    standIns: { nft: '[ ! -e "$0.fails" ] && exec /usr/sbin/nft "$@"' },
  });
  const [vm, other] = [await site.boot(2), await site.boot(3)];
  await site.setPolicy(vm, "build");
  await sh(site.node, `touch ${site.standIn("nft")}.fails`);
  await site.reload({ policies: { build: { out: [OTHER_WEB] }, more: {} } });
  await expect(site.setPolicy(other, "more")).rejects.toThrow(
    "the kernel does not take the policies",
  );
  expect([await reach(vm), await reach(other)]).toEqual([RESTRICTED, ["answered", "answered"]]);
  expect(await site.problems()).toMatchObject([{ severity: "problem" }]);
  await sh(site.node, `rm ${site.standIn("nft")}.fails`);
  await becomes(() => reach(vm), ["refused", "answered"]);
  await becomes(site.problems, []);
});

test("a policy is refused where the node cannot enforce it", async () => {
  await using site = await openSite();
  const { node } = site;
  const refusal = async (...words: string[]) => (await node.tryCocoonNet(...words)).stderr;
  const vm = await site.boot(2);
  await site.setPolicy(vm, "closed");
  expect(await refusal("vm", "set", "vm2", "--source", "10.244.1.0/24")).toContain("source prefix");
  expect(await refusal("reserve", "--floating", "--vm", "vm2")).toContain("floating address");
  await node.broker.ask("PUT", "/v1/vms/vm3", { macs: [macOf(3)] });
  await node.broker.ask("POST", "/v1/reservations", { floating: ["vm3"] });
  await expect(site.setPolicy({ ip: "3", mac: macOf(3) }, "closed")).rejects.toThrow(
    "floating address",
  );

  await site.reload({ dhcp: { routes: [`10.30.0.0/16=${vm.ip}`] } });
  await expect(site.setPolicy(vm, "public")).rejects.toThrow("as a router");
  await followRemedy(node, "policies/obstacle");
  expect(await reach(vm)).toEqual(["answered", "answered"]);

  await site.reload({ "guest-mac-check": false, "vm-policy": "public" });
  await node.broker.stop();
  await node.broker.start();
  await expect(site.setPolicy(vm, "closed")).rejects.toThrow(
    "cannot have a policy of its own on this node",
  );
  expect([await probe(vm, "tcp", WEB, 80), await probe(vm, "tcp", PRIVATE, 80)]).toEqual(
    RESTRICTED,
  );
});

test("a lost ledger opens no VM, and a backup brings its policy back", async () => {
  await using site = await openSite();
  const { node } = site;
  const vm = await site.boot(2);
  await site.setPolicy(vm, "public");
  const backup = join(node.folder, "backup");
  await node.cocoonNet("backup", backup);
  await node.broker.stop();
  await rm(join(node.paths.state, "ledger"), { recursive: true });
  await node.broker.start();
  expect(await reach(vm)).toEqual(["refused", "refused"]);
  expect(node.broker.logs()).toContain(`the ledger has lost the policies of ${vm.ip}`);
  await node.broker.stop();
  await node.cocoonNet("restore", backup, "--yes");
  await node.broker.start();
  expect([await probe(vm, "tcp", WEB, 80), await probe(vm, "tcp", PRIVATE, 80)]).toEqual(
    RESTRICTED,
  );
});

test("a pod's open connections to a VM outlast a new policy that lets them in", async () => {
  await using site = await openSite({ config: { policies: { server: { in: ["0.0.0.0/0"] } } } });
  const [vm, pod] = [await site.boot(2), await site.addPod()];
  // The VM asks first, so the node's proxy ARP answers it. The node then routes only the VM's half of a connection.
  expect(await probe(vm, "udp", pod.ip, 443)).toBe("answered");
  using tcp = openFlow(pod, "tcp", vm.ip, 443);
  using udp = openFlow(pod, "udp", vm.ip, 443);
  const exchange = () => Promise.all([tcp.exchange(), udp.exchange()]);
  expect(await exchange()).toEqual(["answered", "answered"]);
  await site.setPolicy(vm, "server");
  expect(await exchange()).toEqual(["answered", "answered"]);
  expect(await probe(vm, "udp", pod.ip, 443)).toBe("refused");
});
