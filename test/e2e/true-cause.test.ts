// doctor --traffic SUBJECT where the first sign misleads: a reset in the target's name, a connection that fails after its SYN.

import { beforeAll, expect, onTestFinished, test } from "vitest";
import { mac } from "#test/core/lease-fixtures.ts";
import { ROUTER_IP } from "#test/kit/node.ts";
import { type Lab, TARGET, startLab } from "./cut-off.ts";

let lab: Lab;
beforeAll(async () => {
  lab = await startLab();
  return () => lab[Symbol.asyncDispose]();
});

async function stage(cut: string, mend: string, guest = lab.vm) {
  await lab.sh(cut, guest);
  onTestFinished(async () => void (await lab.sh(mend, guest)));
}

/** Watches the VM while it keeps running the command. */
async function watchWhile(command: string) {
  await using _ = lab.vm.namespace.spawn(["sh", "-c", `while :; do ${command}; sleep 0.5; done`]);
  return await lab.trace("db", "--watch", "2");
}

test.each([
  [
    "iptables -I FORWARD -s $IP -p tcp -j REJECT --reject-with tcp-reset",
    "iptables -D FORWARD -s $IP -p tcp -j REJECT --reject-with tcp-reset",
    /dropped in table ip filter, chain FORWARD: .*reject/,
  ],
  [
    "iptables -t nat -I PREROUTING -s $IP -p tcp -j REDIRECT --to-ports 3128",
    "iptables -t nat -D PREROUTING -s $IP -p tcp -j REDIRECT --to-ports 3128",
    /refused by [\d.]+:3128, .*table ip nat, chain PREROUTING: .*redirect/,
  ],
  [
    "ip address add $IP/32 dev lo",
    "ip address del $IP/32 dev lo",
    /inferred: the node itself has the address [\d.]+, on lo/,
  ],
])("every failed path names: %s", async (cut, mend, cause) => {
  await stage(cut, mend);
  const { code, faults } = await lab.trace("db", "--to", TARGET);
  expect(code).toBe(7);
  for (const { detail } of faults) expect(detail).toMatch(cause);
});

test("a port that neither learns nor floods is named", async () => {
  await stage(
    "bridge link set dev $PORT learning off flood off; bridge fdb del $MAC dev $PORT master || true",
    "bridge link set dev $PORT learning on flood on",
    lab.pod,
  );
  const { code, faults } = await lab.trace("web", "--to", TARGET);
  expect(code).toBe(7);
  for (const { detail } of faults) expect(detail).toContain(`flooding is off on ${lab.pod.port}`);
});

test.each([
  ["-s $IP -p tcp ! --syn", "requests"],
  ["-d $IP -p tcp ! --tcp-flags SYN SYN", "replies"],
])("--watch names the rule %s, which drops %s after the handshake", async (match) => {
  await stage(`iptables -I FORWARD ${match} -j DROP`, `iptables -D FORWARD ${match} -j DROP`);
  const { faults } = await watchWhile(`curl -s -m 1 http://${TARGET}/`);
  expect(faults).toMatchObject([
    { to: TARGET, detail: expect.stringContaining("dropped in table ip filter, chain FORWARD") },
  ]);
});

test("doctor names a queue on the bridge that drops every packet", async () => {
  await stage("tc qdisc add dev cni0 root pfifo limit 0", "tc qdisc del dev cni0 root");
  expect(await lab.reaches(lab.pod)).toBe(false);
  const { stdout } = await lab.node.tryCocoonNet("doctor", "--no-cloud");
  expect(stdout).toMatch(/problem +host settings: the qdisc of cni0 has sent no packet/);
});

test("--watch does not advise a change to the broker's own source check", async () => {
  await lab.vm.namespace.exec(["ip", "link", "set", "eth0", "address", mac(9)]);
  const { faults } = await watchWhile(`ping -c 1 -W 0.2 ${ROUTER_IP}`);
  expect(faults).not.toEqual([]);
  for (const fault of faults)
    expect(fault).toMatchObject({
      detail: expect.stringContaining("source check"),
      remedy: "status names the sender and the remedy",
    });
});
