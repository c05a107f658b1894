// The remedies for VMs whose frames are dropped or whose requests are refused.

import { expect } from "vitest";
import { ip as toIp } from "#core/address/address.ts";
import { arpRequest } from "#test/e2e/ethernet.ts";
import { datagram, passes } from "#test/e2e/vm-frames.ts";
import { addPod, addressOf } from "#test/e2e/runtime.ts";
import { client, clientPacket } from "#test/kit/client-packet.ts";
import { requestFrame } from "#test/kit/dhcp-wire.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { followRemedy } from "#test/kit/remedies.ts";
import { GATEWAY } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { DOCTOR, scenarios, sh, stagedNode } from "./stage.ts";

const [A, B, C, D] = [client(1), client(2), client(3), client(4)];

scenarios({
  async "VMs send from addresses that are not theirs"() {
    await using node = await stagedNode();
    const { vms } = node;
    const [, b] = [await vms.boot(A), await vms.boot(B), await vms.boot(D)];
    const sends = (mac: typeof A, ip: string) => passes(node, vms.plug(mac), mac, ip);
    const sending = (mac: typeof A, ip: string) => ({
      async from() {
        vms.plug(mac).send(datagram(mac, ip));
        return (await node.status()).problems ?? [];
      },
    });
    await followRemedy(node, "dropped frames/leased", sending(A, b));
    await followRemedy(node, "dropped frames/static", sending(C, "10.94.0.200"));
    await followRemedy(node, "dropped frames/routed", sending(A, "172.17.0.2"));
    await followRemedy(node, "dropped frames/routed", sending(A, "172.18.0.2"));
    await followRemedy(node, "dropped frames/floating", sending(A, "10.94.0.201"));
    await followRemedy(node, "dropped frames/floating", sending(D, "10.94.0.201"));
    // No later remedy has undone an earlier one.
    for (const ip of [b, "172.17.0.2", "172.18.0.2", "10.94.0.201"])
      expect(await sends(A, ip), ip).toBe(true);

    // No command can allow these, so none is printed.
    await using net = await namespaces("pod");
    const pod = addressOf(await addPod(node, { id: "pod", namespace: net.pod }));
    for (const ip of ["192.0.2.77", GATEWAY, pod])
      expect(
        await waitFor(async () => (await sending(D, ip).from()).find((one) => one.ip === ip), {
          what: `the drop of ${ip}`,
        }),
      ).toMatchObject({ commands: [] });
    // Nor can one help a VM that has the settings of another network.
    const foreign = { ip: toIp("172.30.0.5"), target: toIp("172.30.0.1") };
    vms.plug(D).send(arpRequest({ from: D, ...foreign }));
    await expect
      .poll(async () => (await node.status()).problems?.find((one) => one.ip === foreign.ip))
      .toMatchObject({ commands: [] });
    await node.expectUndisturbed();
  },

  async "a port leaves the bridge, and another program flushes the guards"() {
    await using node = await stagedNode();
    node.vms.plug(A, "it's");
    const ip = await node.vms.boot(A);
    await sh(node, `ip link set "it's" nomaster`);
    await followRemedy(node, "detached ports");
    await expect.poll(() => passes(node, node.vms.plug(A), A, ip)).toBe(true);

    const provoke = () => sh(node, "nft flush ruleset bridge");
    const from = async () => (await provoke(), (await node.status()).problems ?? []);
    const shows = /by process \d+ \(nft\)/;
    await followRemedy(node, "guard tables", { from, provoke, shows, mayRemove: /9999/ });
    await node.expectUndisturbed();
  },

  async "requests that get no address"() {
    await using node = await stagedNode();
    const { vms } = node;
    await vms.ask({ type: "discover", mac: D });
    await vms.boot(A);
    await vms.ask({ type: "request", mac: A, requested: "10.94.0.99" });
    await followRemedy(node, "client-refused/nak", { shows: "dhcp.refused" });

    await vms.boot(C);
    vms.unplug(C);
    const tap = vms.plug(C, vms.plug(A).name);
    await vms.send({ type: "discover", mac: C });
    await followRemedy(node, "dropped frames/mac-known", { shows: /10\.94\.0\.\d+/ });

    await vms.boot(B);
    const from = async () => {
      for (let number = 100; number < 140; number++)
        tap.send(requestFrame(client(number), clientPacket({ mac: client(number) })));
      return (await node.status()).problems ?? [];
    };
    await followRemedy(node, "client-refused/limit", { from, shows: tap.name });
    await sh(node, "iptables -A INPUT -p udp --dport 67 -j DROP");
    await followRemedy(node, "offer-unaccepted", { shows: /DHCP requests.* dropped/ });
    await node.expectUndisturbed();
  },

  async "two ports use one address"() {
    await using node = await stagedNode();
    await using net = await namespaces("ours", "other");
    const ip = addressOf(await addPod(node, { id: "ours", namespace: net.ours }));
    await addPod(node, { id: "other", namespace: net.other });
    await sh({ namespace: net.other }, `ip address add ${ip}/24 dev eth0`);
    await followRemedy(node, "duplicate-address", { shows: "ours" });
  },

  async "another program has the DHCP port"() {
    await using node = await stagedNode();
    process.kill(node.broker.pid(), "SIGSTOP");
    await sh(node, "ip link del cni0; ip link add cni0 up type bridge");
    const script = `import socket, time
s = socket.socket(type=socket.SOCK_DGRAM)
s.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"cni0")
s.bind(("", 67)); print("up", flush=True); time.sleep(900)`;
    await using other = node.namespace.spawn(["/usr/bin/python3", "-c", script]);
    await expect.poll(() => other.stdout() + other.stderr()).toContain("up");
    process.kill(node.broker.pid(), "SIGCONT");
    const shows = `pid=${other.pid}`;
    await followRemedy(node, "dhcp socket", { shows });
    await followRemedy(node, "dhcp port/taken", { from: DOCTOR, shows });
  },
});
