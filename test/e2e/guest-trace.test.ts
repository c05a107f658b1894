// doctor --traffic SUBJECT and why on running guests: what they show, what they leave, and their remedies.

import { beforeAll, expect, test } from "vitest";
import { mac } from "#test/core/lease-fixtures.ts";
import { ROUTER_IP } from "#test/kit/node.ts";
import { followRemedy } from "#test/kit/remedies.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { FAR_DNS, type Lab, TARGET, startLab } from "./cut-off.ts";
import { startTapGuest } from "./tap-guest.ts";

let lab: Lab;
beforeAll(async () => {
  lab = await startLab();
  return () => lab[Symbol.asyncDispose]();
});

const state = async () => ({
  leases: await lab.node.leases(),
  kernel: await lab.sh("ip -br link | cut -d' ' -f1; ip -4 route; tc qdisc; nft list tables"),
  processes: await lab.sh(
    `for p in $(ip netns pids ${lab.node.namespace.name}); do cat /proc/$p/comm || true; done 2>&- | grep -c nft || true`,
  ),
});

test("a VM on a tap passes, only DNS leaves the node without --to, and nothing stays", async () => {
  const { node } = lab;
  await using vm = await startTapGuest(node, "box", mac(2));
  const before = await state();
  await node.uplink.exec([
    "nft",
    `table netdev t { chain c { type filter hook ingress device router0 priority 0; ip daddr ${FAR_DNS} accept; meta protocol ip counter; }; }`,
  ]);
  const { code, rows } = await lab.trace(vm.ip);
  expect(await node.uplink.exec(["nft", "list", "ruleset"])).toContain("counter packets 0 ");
  expect(rows.map(({ check, result }) => `${check} ${result}`.replace(vm.ip, "vm"))).toEqual([
    ...Array.from({ length: 3 }, () => "vm to gateway passes"),
    "node to vm passes",
    "vm to gateway passes",
    "vm to outside passes",
    "outside to vm passes",
    "vm to dns passes",
  ]);
  expect(code).toBe(0);
  const { stdout } = await node.tryCocoonNet("doctor", "--traffic", mac(2), "--to", TARGET);
  expect(stdout).toMatch(
    /request: in tap-box > .* > ip forward \(.*filter\) > ip postrouting \(nat\) > out eth0\n +reply: in eth0 > .* > out tap-box\n/,
  );
  expect(await state()).toEqual(before);
  expect((await node.status()).problems).toEqual([]);
  expect(await lab.reaches(vm)).toBe(true);
});

test("without --to, rules for forwarded packets are found in both directions, and no step after the drop is claimed", async () => {
  for (const [side, check] of [
    ["-s", `${lab.pod.ip} to outside`],
    ["-d", `outside to ${lab.pod.ip}`],
  ]) {
    await lab.sh(`iptables -I FORWARD ${side} $IP -j DROP`, lab.pod);
    const { code, faults } = await lab.trace("web");
    await lab.sh(`iptables -D FORWARD ${side} $IP -j DROP`, lab.pod);
    expect({ code, faults }).toMatchObject({ code: 7, faults: [{ check, inferred: false }] });
    expect(faults[0]?.steps?.request.at(-1)).toMatch(/^ip forward/);
  }
});

test("--watch summarises the guest's own packets", async () => {
  await lab.sh(`iptables -I FORWARD -s $IP -d 192.0.2.77 -j DROP`);
  const pings = [ROUTER_IP, "192.0.2.77"].map((to) =>
    lab.vm.namespace.spawn(["ping", "-q", "-i", "0.1", to]),
  );
  const { code, rows } = await lab.trace("db", "--watch", "1");
  for (const ping of pings) await ping[Symbol.asyncDispose]();
  await lab.sh(`iptables -D FORWARD -s $IP -d 192.0.2.77 -j DROP`);
  const detailOf = (ip: string) => rows.find(({ to }) => to === ip)?.detail;
  expect(detailOf(ROUTER_IP)).toMatch(/^\d+ ICMP packets?, answered$/);
  expect(detailOf("192.0.2.77")).toMatch(
    /dropped in table ip filter, chain FORWARD: .*192\.0\.2\.77/,
  );
  expect(code).toBe(7);
});

test("a killed command leaves nothing", async () => {
  const before = await state();
  await lab.sh("tc qdisc add dev $PORT root pfifo limit 0");
  await using command = lab.node.startCocoonNet("doctor", "--traffic", "db");
  await waitFor(async () => (await lab.sh("nft list tables")).includes("cocoon-probe"), {
    what: "the trace",
  });
  command.kill("SIGKILL");
  await lab.sh("tc qdisc del dev $PORT root");
  await expect.poll(state).toEqual(before);
});

test("without nft or tc, it reads the rules and says so", async () => {
  await lab.sh(
    `iptables -I FORWARD -s $IP -j DROP; cd ${lab.node.folder}; mkdir -p broken; ln -sf /bin/false broken/tc`,
  );
  const PATH = `${lab.node.folder}/broken:${process.env["PATH"]}`;
  const run = async () =>
    (await lab.node.tryWith({ PATH }, "doctor", "--traffic", "db", "--to", TARGET)).stdout;
  expect(await run()).toMatch(/target +fails +TCP was not sent .*inferred: .*were read: .*-j DROP/);
  await lab.sh(
    `cd ${lab.node.folder}/broken; rm tc; printf '#!/bin/sh\ncase "$*" in -i|monitor*) exit 1;; esac; exec /usr/sbin/nft "$@"' >nft; chmod +x nft`,
  );
  expect(await run()).toMatch(
    /gateway +passes +ARP\n[^]*target +fails +TCP: .*inferred: .*were read: .*-j DROP/,
  );
  await lab.sh("iptables -D FORWARD -s $IP -j DROP");
});

test("each command that a trace prints works", async () => {
  const { node } = lab;
  const from = "doctor --traffic db";
  await lab.sh("bridge link set dev $PORT state 0");
  await followRemedy(node, "path/port-state", { from });
  await lab.sh("ip link set $PORT down");
  await followRemedy(node, "path/link-down", { from });
  await lab.sh("ip link set $PORT nomaster");
  await followRemedy(node, "path/off-bridge", { from });
  // Learning stays on. For a port that does not learn, the broker adds a forwarding entry, which passes the lock.
  await lab.sh("bridge link set dev $PORT locked on; bridge fdb del $MAC dev $PORT master || true");
  await followRemedy(node, "path/port-locked", { from });
  await lab.sh("iptables -I FORWARD -s $IP -j DROP");
  await followRemedy(node, "path/rule", { from, shows: `ip saddr ${lab.vm.ip}` });
  await lab.sh("iptables -D FORWARD -s $IP -j DROP");
});

test("why shows the same facts for a name as for an address, with the port's state and rules", async () => {
  for (const guest of [lab.vm, lab.pod]) {
    await lab.sh(
      "iptables -I FORWARD -s $IP -j DROP; tc qdisc add dev $PORT root pfifo limit 9",
      guest,
    );
    const [byName, byAddress] = await Promise.all(
      [guest.name, guest.ip].map((subject) => lab.node.cocoonNet("why", subject)),
    );
    await lab.sh("iptables -D FORWARD -s $IP -j DROP; tc qdisc del dev $PORT root", guest);
    const facts = (text = "") =>
      /^address[^]*?\n\n/m.exec(text)?.[0].replaceAll(/^(since|until|counters).*/gm, "$1");
    expect(facts(byName)).toBe(facts(byAddress));
    expect(byName).toMatch(
      /^port state +up, forwarding on cni0, MTU \d+\ncounters +from it \d+ packets.*\nfilters +qdisc pfifo .*\nrules +table ip filter, chain FORWARD: ip saddr/m,
    );
    expect(byName).toContain(`cocoon-net doctor --traffic ${guest.name}\n`);
  }
});

test("a problem names its VM, and why shows it for the name, the MAC, the port and the address", async () => {
  const { vm, node } = lab;
  await lab.sh("ip link set $PORT nomaster");
  await expect
    .poll(async () => (await node.status()).problems)
    .toMatchObject([
      { name: "db", mac: vm.mac, port: vm.port, what: expect.stringMatching(/^VM db /) },
    ]);
  const { problems } = await node.status();
  for (const subject of ["db", vm.mac, vm.port, vm.ip])
    expect(JSON.parse(await node.cocoonNet("why", subject, "-o", "json")).problems).toEqual(
      problems,
    );
  await lab.sh("ip link set $PORT master cni0");
});

test("a subject that does not run, and flags that do not fit, are refused", async () => {
  const refused: [string, number, string][] = [
    ["--traffic nobody", 4, "has no IPv4 lease"],
    ["--traffic 10.94.0.777", 2, "is not an IP address"],
    ["--watch 1", 2, "--watch needs"],
    ["db --watch 0", 2, "--watch"],
    [`db --watch 1 --to ${TARGET}`, 2, "--watch"],
    ["db --cluster", 2, "--cluster"],
  ];
  for (const [words, code, text] of refused)
    expect(await lab.node.tryCocoonNet("doctor", ...words.split(" "))).toMatchObject({
      code,
      stderr: expect.stringContaining(text),
    });
});
