// What an operator's VM records allow, with real packets: static and floating addresses, source prefixes and names.

import { chmod, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { type Mac, ip as address } from "#core/address/address.ts";
import { floatingMac } from "#core/ledger/static-lease.ts";
import { readMirror } from "#test/crash/mirror-file.ts";
import { ROUTER_IP } from "#test/kit/node.ts";
import { GATEWAY, type Guest, type ServingNode, ping, startNode } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { commandsBySection } from "#test/packaging/guide-page.ts";
import { datagram, inSet, passes, received, reported, run } from "./vm-frames.ts";

const mac = (number: number) => `52:54:00:37:01:0${number}` as Mac;
const [STATIC, VIP] = ["10.94.0.50", "10.94.0.200"];
const cli = (node: ServingNode, line: string) => node.cocoonNet(...line.split(" "));

/** A Linux guest with an address from DHCP. `told` is what its client got. */
async function boot(node: ServingNode, number: number, ...flags: string[]) {
  const guest = await node.plugGuest(`vm${number}`, mac(number));
  const script = join(node.folder, "told");
  await writeFile(script, '#!/bin/sh\n[ "$1" != bound ] || echo "$ip $hostname"\n', {
    mode: 0o755,
  });
  const client = `busybox udhcpc -i eth0 -f -q -n -t 60 -T 1 -s ${script}`.split(" ");
  const told = (await guest.namespace.exec([...client, ...flags])).trim().split("\n").at(-1)!;
  const [ip = "", name] = told.split(" ");
  await run(guest, `ip address add ${ip}/24 dev eth0`);
  return { ...guest, ip, name };
}

test("a reserved address works without DHCP, for its MAC alone, and while the broker is down", async () => {
  await using node = await startNode();
  await cli(node, `reserve ${STATIC} --vm db --mac ${mac(1)}`);
  const other = node.vms.plug(mac(2), "other");
  await inSet(node, "guarded", "other");
  expect(await passes(node, other, mac(2), STATIC)).toBe(false);
  await reported(node, "port other");
  expect(await node.lease(STATIC)).toBeUndefined();

  const own = node.vms.plug(mac(1), "own");
  await inSet(node, "guarded", "own");
  await waitFor(() => passes(node, own, mac(1), STATIC), { what: "the VM's traffic" });
  expect(await node.lease(STATIC)).toMatchObject({ state: "leased", vmID: "db", port: "own" });
  expect(await node.routeOf(STATIC)).toContain("cni0");
  expect((await node.status()).warnings.join()).not.toContain("port own");
  expect(await cli(node, "leases")).toMatch(/10\.94\.0\.50 .*static/);
  await node.broker.stop();
  expect(await readMirror(node)).toMatchObject([
    { ip: STATIC, expiry: expect.stringMatching(/^209/) },
  ]);
  expect(await passes(node, own, mac(1), STATIC)).toBe(true);
});

test.each([true, false])("ARP finds a static address behind a veth (MAC check: %s)", async (on) => {
  await using node = await startNode({ daemon: on ? [] : ["--guest-mac-check=false"] });
  await run(await node.plugGuest("vm", mac(1)), `ip address add ${STATIC}/24 dev eth0`);
  await cli(node, `reserve ${STATIC} --mac ${mac(1)}`);
  await waitFor(async () => (await node.lease(STATIC))?.mac === mac(1), { what: "the lease" });
});

test("a source prefix passes for its VM alone, until it is taken away", async () => {
  await using node = await startNode();
  const [router, other] = [node.vms.plug(mac(1)), node.vms.plug(mac(2))];
  for (const number of [1, 2]) await node.vms.boot(mac(number));
  const refused = await node.tryCocoonNet("vm", "set", "r", "--source", "10.0.0.0/8");
  expect(refused.stderr).toContain("overlaps the pool's subnet");
  await run(node, `ip route add 172.30.0.0/16 via ${ROUTER_IP}`);
  await expect(cli(node, "vm set r --source 172.30.5.0/24")).rejects.toThrow("the host's route");
  const withoutMac = await node.tryCocoonNet("vm", "set", "r", "--source", "172.31.0.9");
  expect(withoutMac).toMatchObject({ code: 0, stderr: expect.stringContaining("has no MAC") });
  await run(node, "ip route add 192.168.50.0/24 via 10.94.0.2");
  await cli(node, `vm set r --mac ${mac(1)} --source 192.168.50.0/24,172.31.0.9`);
  const allowed = async (tap = router, from = mac(1)) => {
    const found = [];
    for (const ip of ["192.168.50.7", "192.168.51.7", "172.31.0.9", "172.31.0.8"])
      if (await passes(node, tap, from, ip)) found.push(ip);
    return found;
  };
  await waitFor(() => passes(node, router, mac(1), "192.168.50.7"), { what: "the new rule" });
  await node.broker.stop();
  // An operator may save the ruleset and load it again.
  await node.namespace.exec(["sh", "-c", "{ echo flush ruleset; nft list ruleset; } | nft -f -"]);
  expect(await allowed()).toEqual(["192.168.50.7", "172.31.0.9"]);
  await node.broker.start();
  expect([await allowed(), await allowed(other, mac(2))]).toEqual([
    ["192.168.50.7", "172.31.0.9"],
    [],
  ]);
  await node.cocoonNet("vm", "set", "r", "--source", "");
  expect(await allowed()).toEqual([]);
});

/** An IPv4 frame to the VRRP group. A bridge with br_netfilter checks the header's checksum. */
function multicast(from: Mac, source: string, protocol: number): Buffer {
  const frame = datagram(from, source);
  frame.write("01005e000012", 0, "hex");
  frame.set([protocol, 0, 0], 23);
  frame.set([224, 0, 0, 18], 30);
  let sum = 0;
  for (let at = 14; at < 34; at += 2) sum += frame.readUInt16BE(at);
  frame.writeUInt16BE(~((sum & 0xffff) + (sum >>> 16)) & 0xffff, 24);
  return frame;
}

const ISOLATIONS = [
  ["true", 0],
  ["true", 1],
  ["strict", 1],
] as const;
const isolatedNode = (isolation: string, filters: number) =>
  startNode({
    daemon: [`--guest-isolation=${isolation}`],
    prepare: async (node) =>
      void (await run(node, `sysctl -qw net.bridge.bridge-nf-call-iptables=${filters}`)),
  });

test.each(ISOLATIONS)(
  "with isolation %s and br_netfilter %i, only partners use a floating address, and only they hear each other",
  async (isolation, filters) => {
    await using node = await isolatedNode(isolation, filters);
    const taps = [0, 1, 2].map((number) => node.vms.plug(mac(number)));
    const ips: string[] = [];
    for (const number of taps.keys()) ips.push(await node.vms.boot(mac(number)));
    await cli(node, `vm set a --mac ${mac(0)}`);
    await cli(node, `leases --label ${ips[1]}=b`);
    await cli(node, `reserve ${VIP} --floating --vm a --vm b`);
    const hearers = (from: number, frame: Buffer) => {
      for (const tap of taps) received(tap);
      taps[from]!.send(frame);
      return [...taps.keys()].filter((to) => received(taps[to]!).some((one) => one.equals(frame)));
    };
    const vrrp = (from: number) => hearers(from, multicast(mac(from), ips[from]!, 112));
    await waitFor(() => vrrp(0).length > 0, { what: "VRRP between the partners" });
    await node.broker.stop();
    await node.broker.start();
    expect([vrrp(0), vrrp(1), vrrp(2)]).toEqual([[1], [0], []]);
    for (const from of taps.keys()) {
      // UDP, and VRRP with keepalived's AH authentication.
      for (const protocol of [17, 51])
        expect(hearers(from, multicast(mac(from), ips[from]!, protocol))).toEqual(vrrp(from));
      expect(await passes(node, taps[from]!, mac(from), VIP)).toBe(from < 2);
    }

    const thief = floatingMac(address(VIP));
    expect(await node.vms.ask({ type: "request", mac: thief, requested: VIP })).toMatchObject({
      type: "nak",
    });
    await node.vms.send({ type: "release", mac: thief, ciaddr: VIP, serverId: GATEWAY });
    expect(await node.vms.boot(thief)).not.toBe(VIP);
    expect(await passes(node, node.vms.plug(thief), thief, VIP)).toBe(false);
    expect(await node.lease(VIP)).toMatchObject({ state: "leased", owner: "VMs a, b (floating)" });
    await cli(node, "fsck");

    await cli(node, `reserve --remove ${VIP}`);
    expect([vrrp(0), await passes(node, taps[0]!, mac(0), VIP)]).toEqual([[], false]);
    expect(await node.lease(VIP)).toMatchObject({ state: "leased", ownerParts: { kind: "found" } });
  },
);

test("a VM without a name may keep an address that it uses, as a floating one", async () => {
  await using node = await startNode();
  await node.vms.boot(mac(1));
  const guest = await boot(node, 2);
  await run(guest, `ip address add ${VIP}/32 dev eth0`);
  const send = () =>
    guest.namespace.attempt(`busybox ping -c1 -W1 -I ${VIP} ${GATEWAY}`.split(" "));
  await guest.namespace.attempt(`busybox arping -U -c1 -I eth0 -s ${VIP} ${VIP}`.split(" "));
  expect((await send()).code).not.toBe(0);
  await cli(node, `reserve ${VIP} --floating --vm ${mac(1)},${mac(2)}`);
  await waitFor(async () => (await send()).code === 0, { what: "the VM's traffic" });
});

test("a VM needs no address beside a floating one, and no running VM can borrow its MAC", async () => {
  await using node = await startNode();
  await cli(node, `vm set f --mac ${mac(1)}`);
  await cli(node, `reserve ${VIP} --floating --vm f`);
  const other = node.vms.plug(mac(2), "other");
  await node.vms.boot(mac(2));
  node.vms.plug(mac(1), "other");
  await node.vms.send({ type: "discover", mac: mac(1) });
  await reported(node, "is not the first MAC on this port");
  expect(await passes(node, other, mac(1), VIP)).toBe(false);
  node.vms.unplug(mac(2));
  const own = node.vms.plug(mac(1), "own");
  await inSet(node, "guarded", "own");
  await waitFor(() => passes(node, own, mac(1), VIP), { what: "the VM's traffic" });
  expect(await cli(node, `why ${VIP}`)).toMatch(/no end.*learned by ARP/s);
  await node.broker.stop();
  await node.broker.start();
  expect(await passes(node, own, mac(1), VIP)).toBe(true);
});

const holds = async (guest: Guest) => (await run(guest, "ip -o address")).includes(`${VIP}/`);

test.each(["multicast", "unicast", "multicast with AH"])(
  "keepalived by %s elects one holder under strict isolation, and traffic follows a failover without the broker",
  async (mode) => {
    await using node = await startNode({
      daemon: ["--guest-isolation=strict"],
      adopt: ["--pool-size", "20"],
    });
    for (const number of [1, 2]) await cli(node, `vm set lb${number} --mac ${mac(number)}`);
    await cli(node, `reserve ${VIP} --floating --vm lb1 --vm lb2`);
    const [backup, master] = [await boot(node, 1), await boot(node, 2)];
    async function keepalived(guest: Guest, priority: number) {
      const file = join(node.folder, `keepalived-${priority}`);
      const peer = guest === master ? backup : master;
      const peers = mode === "unicast" ? `unicast_peer {\n${peer.ip}\n}\n` : "";
      // Only version 2 has authentication, and it counts whole seconds.
      const version = mode.endsWith("AH")
        ? "version 2\nadvert_int 1\nauthentication {\nauth_type AH\nauth_pass secret\n}"
        : "advert_int 0.2";
      const instance = `${peers}interface eth0\nvirtual_router_id 7\npriority ${priority}\n${version}\nvirtual_ipaddress {\n${VIP}/24\n}`;
      await writeFile(
        file,
        `global_defs {\nvrrp_version 3\n}\nvrrp_instance one {\n${instance}\n}\n`,
      );
      const line = `mount -t tmpfs none /run && exec keepalived -n -l -P -f ${file}`;
      return guest.namespace.spawn(["unshare", "--mount", "sh", "-c", line]);
    }
    await using _backup = await keepalived(backup, 10);
    await waitFor(() => holds(backup), { what: "the only VM to take the address" });
    await using running = await keepalived(master, 20);
    await waitFor(async () => (await holds(master)) && !(await holds(backup)), {
      what: "one holder",
    });
    await node.namespace.exec(ping(VIP));
    await cli(node, "fsck");
    await node.broker.stop();
    await running.stop();
    // Nothing sends to the address, so only the new holder's announcement can change this entry.
    await waitFor(async () => (await run(node, `ip neighbour show ${VIP}`)).includes(mac(1)), {
      what: "the node to follow",
    });
    await node.namespace.exec(ping(VIP));
  },
);

test("a VM gets its trusted name, and dnsmasq resolves only such names", async () => {
  await using node = await startNode();
  // As adopt and install create it.
  await chmod(node.paths.state, 0o700);
  const folder = join(node.paths.state, "hosts");
  const [command = ""] = (await commandsBySection("vm-names.md")).get("Serve the names")!;
  const hosts = () => readFile(join(folder, "vms"), "utf8").catch(() => "");
  await waitFor(hosts, { what: "the hosts file" });
  await using dns = node.namespace.spawn([
    ...command.replace("/var/lib/cocoon/net/hosts", folder).split(" "),
    ..."--keep-in-foreground --pid-file= --log-facility=- --conf-file=/dev/null --no-resolv".split(
      " ",
    ),
  ]);
  await cli(node, `vm set db-1 --mac ${mac(1)}`);
  const [db, liar] = [await boot(node, 1, "-F", "mine"), await boot(node, 2, "-x", "hostname:web")];
  expect([db.name, liar.name]).toEqual(["db-1", "web"]);
  const lookUp = async (name: string) =>
    (await liar.namespace.attempt(["busybox", "nslookup", "-type=a", `${name}.`, GATEWAY])).stdout;
  await waitFor(async () => (await lookUp("db-1")).includes(db.ip), {
    what: `db-1 in ${dns.stderr()}`,
  });
  expect(await lookUp("db-1.vm.internal")).toContain(db.ip);
  expect(await hosts()).not.toContain(liar.ip);

  await node.cocoonNet("reserve", "--vm", "a b#", "--mac", mac(3));
  await cli(node, `leases --label ${liar.ip}=DB-1`);
  await reported(node, 'leaves out "db-1"');
  await waitFor(async () => !(await lookUp("db-1")).includes(db.ip), { what: "the name to go" });
  expect((await hosts()).trim().split("\n").slice(1)).toEqual([expect.stringMatching(/ a-b$/)]);
});
