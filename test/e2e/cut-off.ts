// A node with a VM and a pod, and the means by which a host can cut one of them off.

import type { PathFinding } from "#cli/doctor/traffic/path-finding.ts";
import { mac } from "#test/core/lease-fixtures.ts";
import { type NetworkNamespace, joinByVeth, namespaces } from "#test/kit/namespaces.ts";
import { ROUTER_IP } from "#test/kit/node.ts";
import { GATEWAY, type ServingSetting, poolFile, startNode } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { bindGuest } from "./dhcp-clients.ts";
import { addPod, addressOf } from "./runtime.ts";

export const TARGET = `${ROUTER_IP}:8080`;
/** A server and the VMs' DNS server, behind the router. */
export const [FAR, FAR_DNS] = ["198.51.100.10", "198.51.100.53"];
export type Guest = {
  name: string;
  ip: string;
  mac: string;
  port: string;
  namespace: NetworkNamespace;
};
export type Lab = Awaited<ReturnType<typeof startLab>>;

export async function startLab(setting: ServingSetting = {}) {
  await using undo = new AsyncDisposableStack();
  const node = undo.use(
    await startNode({
      pool: { ...poolFile(), manageIptables: true, dnsServers: [FAR_DNS] },
      ...setting,
    }),
  );
  const listen =
    "net.createServer((s) => s.on('error', () => {})).listen(8080, () => console.log('up'))";
  const server = node.uplink.spawn([process.execPath, "-e", listen]);
  const { far } = undo.use(await namespaces("far"));
  await joinByVeth({ namespace: node.uplink, link: "wan" }, { namespace: far, link: "eth0" });
  await node.uplink.exec([
    "sh",
    "-ec",
    "ip address add 198.51.100.1/24 dev wan; sysctl -qw net.ipv4.ip_forward=1",
  ]);
  const addresses = `for ip in ${FAR} ${FAR_DNS}; do ip address add $ip/24 dev eth0; done`;
  await far.exec(["sh", "-ec", `${addresses}; ip route add default via 198.51.100.1`]);
  const farServer = far.spawn([process.execPath, "-e", listen]);
  const dns = far.spawn(["dnsmasq", "-d", "-C", "/dev/null", "--no-resolv", "--local=/invalid/"]);
  await node.cocoonNet("vm", "set", "db", "--mac", mac(1));
  const plugged = await node.plugGuest("db", mac(1));
  const client = undo.use(await bindGuest("udhcpc", plugged, node.folder));
  const vm: Guest = { ...plugged, name: "db", ip: await client.address(), port: "guest1" };
  const { web: namespace } = undo.use(await namespaces("web"));
  const result = await addPod(node, { id: "web", namespace });
  const pod: Guest = {
    name: "web",
    namespace,
    ip: addressOf(result),
    mac: result.interfaces.find(({ sandbox }) => sandbox)?.mac ?? "",
    port: result.interfaces.find(({ name }) => name.startsWith("veth"))?.name ?? "",
  };
  await waitFor(
    () =>
      [server, farServer].every((one) => one.stdout().includes("up")) &&
      dns.stderr().includes("started"),
    { what: "the servers" },
  );
  const kept = undo.move();
  return {
    node,
    far,
    vm,
    pod,
    /** Runs a script on the node or in `where`, with the guest's facts as variables. */
    sh: (script: string, { ip, mac: MAC, port }: Guest = vm, where = node.namespace) =>
      where.exec([
        "sh",
        "-ec",
        `IP=${ip} MAC=${MAC} PORT=${port} GW=${GATEWAY} ROUTER=${ROUTER_IP}; ${script}`,
      ]),
    async trace(subject: string, ...flags: string[]) {
      const { code, stdout, stderr } = await node.tryCocoonNet(
        "doctor",
        "--traffic",
        subject,
        "-o",
        "json",
        ...flags,
      );
      if (stdout === "") throw new Error(stderr);
      const rows: PathFinding[] = JSON.parse(stdout);
      return { code, rows, faults: rows.filter(({ state }) => state !== "ok") };
    },
    /** Whether the guest's own full-size ping to the router is answered, ARP included. */
    async reaches({ namespace: inside }: Guest) {
      const script = `ip neighbour flush all; ping -c 1 -W 0.5 -M do -s 1432 ${ROUTER_IP}`;
      return (await inside.attempt(["sh", "-c", script])).code === 0;
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

export interface Means {
  readonly name: string;
  readonly cut: string;
  readonly mend: string;
  /** Every failed path must name this. $IP, $PORT and $MAC stand for the guest's. */
  readonly cause: string;
  /** The kernel reports the drop. */
  readonly isObserved: boolean;
}

const inferred = (name: string, cut: string, mend: string, cause: string): Means => ({
  name,
  cut,
  mend,
  cause,
  isObserved: false,
});
const observed = (...row: Parameters<typeof inferred>): Means => ({
  ...inferred(...row),
  isObserved: true,
});
const chain = (family: string, hook: string, rule: string, cause: string) =>
  observed(
    `nft ${family} ${hook}: ${rule}`,
    `nft "table ${family} ops { chain c { type filter hook ${hook} priority -20; ${rule}; }; }"`,
    `nft delete table ${family} ops`,
    `table ${family} ops, chain c: .*${cause}`,
  );
const rule = (kind: typeof inferred, program: string, words: string, cause: string) =>
  kind(`${program} ${words}`, `${program} -I ${words}`, `${program} -D ${words}`, cause);
const added = (command: string, cause: string) =>
  inferred(command, command, command.replace(" add ", " del "), cause);
const sysctl = (key: string, value: number, usual: number) =>
  inferred(
    `${key}=${value}`,
    `sysctl -qw ${key}=${value}`,
    `sysctl -qw ${key}=${usual}`,
    `${key} is ${value}`,
  );
const filter = (link: string, direction: string, match: string) =>
  inferred(
    `tc ${direction} filter on ${link}`,
    `tc qdisc add dev ${link} clsact; tc filter add dev ${link} ${direction} u32 match ${match} action mirred egress redirect dev lo`,
    `tc qdisc del dev ${link} clsact`,
    `${link} has the tc ${direction} filter .*Redirect to device lo`,
  );
const queue = (link: string, qdisc: string) =>
  inferred(
    `${qdisc} on ${link}`,
    `tc qdisc add dev ${link} root ${qdisc}`,
    `tc qdisc del dev ${link} root`,
    `qdisc of ${link} .*${qdisc.split(" ")[0]}`,
  );
/** The means also stops ARP requests, and the node's entries have expired. */
const unresolved = (means: Means): Means => ({
  ...means,
  name: `${means.name}, without ARP entries`,
  cut: `${means.cut}; ip neighbour flush all`,
});
const port = (words: string, usual: string, cause: string) =>
  inferred(
    `bridge link ${words}`,
    `bridge link set dev $PORT ${words}`,
    `bridge link set dev $PORT ${usual}`,
    cause,
  );
const link = (name: string, words: string, usual: string, cause: string) =>
  inferred(
    `ip link ${name} ${words}`,
    `ip link set ${name} ${words}`,
    `ip link set ${name} ${usual}`,
    cause,
  );

export const MEANS: readonly Means[] = [
  rule(
    observed,
    "iptables",
    "FORWARD -s $IP -j REJECT",
    "ip filter, chain FORWARD: ip saddr $IP reject",
  ),
  port("state 0", "state 3", "$PORT is in the state disabled"),
  chain("bridge", "input", "iifname $PORT drop", "$PORT"),
  queue("$PORT", "pfifo limit 0"),
  added("ip rule add pref 5 from $IP prohibit", "5: from $IP prohibit"),
  filter("$PORT", "ingress", "u32 0 0"),
  rule(
    observed,
    "iptables",
    "FORWARD -d $IP -j DROP",
    "ip filter, chain FORWARD: ip daddr $IP drop",
  ),
  link("$PORT", "down", "up", "$PORT is down"),
  chain("bridge", "output", "ether daddr $MAC drop", "$MAC"),
  sysctl("net/ipv4/conf/eth0/forwarding", 0, 1),
  rule(
    inferred,
    "iptables-legacy",
    "FORWARD -s $IP -j DROP",
    "cannot be traced.*iptables-legacy, chain FORWARD: -s $IP/32 -j DROP",
  ),
  filter("$PORT", "egress", "u32 0 0"),
  rule(observed, "ebtables", "INPUT -i $PORT -j DROP", "bridge filter, chain INPUT: .*$PORT"),
  link("$PORT", "nomaster", "master cni0", "$PORT is not a port of cni0"),
  chain("netdev", "ingress device $PORT", "drop", "drop"),
  rule(inferred, "iptables -t raw", "PREROUTING -s $IP -j NOTRACK", "NOTRACK rule.* -s $IP/32"),
  added("ip rule add pref 5 to $IP blackhole", "5: from all to $IP blackhole"),
  port("state 2", "state 3", "$PORT is in the state learning"),
  chain("arp", "input", "arp saddr ip $IP drop", "$IP"),
  sysctl("net/ipv4/conf/all/arp_ignore", 8, 0),
  rule(
    observed,
    "iptables -t raw",
    "PREROUTING -s $IP -j DROP",
    "ip raw, chain PREROUTING: ip saddr $IP drop",
  ),
  link("$PORT", "mtu 1000", "mtu 1460", "($PORT|cni0) has the MTU 1000"),
  chain("netdev", "egress device $PORT", "drop", "drop"),
  inferred(
    "a mark and a routing rule",
    "iptables -t mangle -I PREROUTING -s $IP -d $ROUTER -j MARK --set-mark 7; ip rule add pref 5 fwmark 7 unreachable",
    "iptables -t mangle -D PREROUTING -s $IP -d $ROUTER -j MARK --set-mark 7; ip rule del pref 5",
    "fwmark 0x7 unreachable.*changed in table ip mangle",
  ),
  inferred(
    "a routing table that leads to another link",
    "ip link add void up type veth; ip link set veth0 up; ip link set void arp off; ip route add default dev void table 9; ip rule add pref 5 from $IP lookup 9",
    "ip rule del pref 5; ip link del void",
    "dev void table 9.*5: from $IP lookup 9",
  ),
  inferred(
    "SNAT to an address that the node lacks",
    `nft "table ip own { chain c { type nat hook postrouting priority 0; ip saddr $IP snat to 192.0.2.99; }; }"`,
    "nft delete table ip own",
    "from 192.0.2.99, and no reply.*changed in table ip own",
  ),
  chain("inet", "postrouting", "ip saddr $IP ip daddr $ROUTER drop", "$IP"),
  filter("cni0", "ingress", "ip src $IP"),
  queue("eth0", "pfifo limit 0"),
  unresolved(queue("eth0", "pfifo limit 0")),
  unresolved(filter("eth0", "egress", "u32 0 0")),
  inferred(
    "an IPsec policy",
    "ip xfrm policy add src $IP dst $ROUTER dir fwd action block",
    "ip xfrm policy flush",
    "IPsec .*src $IP/32 .*action block",
  ),
  inferred(
    "a forwarding entry for another port",
    "ip link add void master cni0 up type veth; ip link set veth0 up; bridge fdb replace $MAC dev void master static sticky",
    "ip link del void",
    "forwarding entry is $MAC dev void",
  ),
  rule(
    inferred,
    "iptables -t mangle",
    "PREROUTING -s $IP -j TTL --ttl-set 1",
    "changed in table ip mangle, chain PREROUTING: .*TTL",
  ),
  filter("eth0", "ingress", "ip src $ROUTER"),
  link("cni0", "arp off", "arp on", "ARP is off on cni0"),
];

export const causeOf = ({ cause }: Means, guest: Guest): RegExp =>
  new RegExp(
    cause.replaceAll("$IP", guest.ip).replaceAll("$PORT", guest.port).replaceAll("$MAC", guest.mac),
  );
