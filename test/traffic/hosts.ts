// The hosts of the traffic test: what other programs and the operator do to a node's network.

import { cp, mkdir, readFile, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { NODE_IP, ROUTER_IP } from "#test/kit/node.ts";
import { run } from "#test/kit/process.ts";
import {
  BRIDGE,
  GUESTS,
  NODE,
  OPEN_PORT,
  OTHER_VETH,
  PLAIN_TAP,
  PORT,
  PROTOCOLS,
  REMOTE,
  SUBNET,
  TAP,
  forwardedPortOf,
  isVm,
  serviceOf,
} from "./table.ts";

export type Host = {
  readonly name: string;
  readonly mtu?: number;
  readonly bridgeNetfilter?: true;
  readonly lacks?: "nftables" | "bridge family";
  /** The host blocks IPv6 as a whole, so its node never has a prefix. */
  readonly ipv4Only?: true;
  /** The default route leads through a second interface, vpn0, and FORWARD's policy is DROP. */
  readonly vpn?: true;
  /** The host refuses connections to the node, except on the open port. The pattern matches the cause. */
  readonly closesNode?: RegExp;
  /** The host drops what guests send to the router, and what one VM sends to another. */
  readonly operatorDrops?: RegExp;
  /** A shell script that changes routes. A flush of the ruleset does not undo it. */
  readonly routes?: string;
  /** A shell script that adds firewall rules. `$FOLDER` is the node's folder. */
  readonly rules?: string;
  /** Puts the host's files into the node's folder. Programs in `path` there come first on PATH. */
  readonly install?: (folder: string) => Promise<void>;
};

const restore = (table: string, lines: readonly string[]): string =>
  `iptables-restore -w --noflush <<'END'\n*${table}\n${lines.join("\n")}\nCOMMIT\nEND\n`;

const MARK = "0x4000/0x4000";

/**
 * Every host has these. The Services follow kube-proxy's iptables mode with the pool as its cluster CIDR
 * (pkg/proxy/iptables/proxier.go). The VMs' forwarded ports are an operator's rules; the pods' come from portmap.
 */
export const DNAT_RULES = restore("nat", [
  ...["KUBE-SERVICES", "KUBE-POSTROUTING", "VM-PORTS"].map((chain) => `:${chain} - [0:0]`),
  ...["PREROUTING", "OUTPUT"].flatMap((hook) => [
    `-I ${hook} -j KUBE-SERVICES`,
    `-A ${hook} -d ${NODE_IP} -j VM-PORTS`,
  ]),
  "-I POSTROUTING -j KUBE-POSTROUTING",
  `-A KUBE-POSTROUTING -m mark ! --mark ${MARK} -j RETURN`,
  "-A KUBE-POSTROUTING -j MARK --xor-mark 0x4000",
  "-A KUBE-POSTROUTING -j MASQUERADE",
  ...[...GUESTS, NODE, REMOTE].flatMap((end) => {
    const service = `-A KUBE-SERVICES -d ${serviceOf(end)}`;
    return [
      `${service} ! -s ${SUBNET} -j MARK --or-mark 0x4000`,
      `${service} -s ${end.address} -j MARK --or-mark 0x4000`,
      ...PROTOCOLS.map((p) => `${service} -p ${p} --dport 80 -j DNAT --to ${end.address}:${PORT}`),
    ];
  }),
  ...GUESTS.filter(isVm).flatMap((end) => [
    `-A POSTROUTING -s ${end.address} -d ${end.address} -j MASQUERADE`,
    ...PROTOCOLS.map(
      (p) =>
        `-A VM-PORTS -p ${p} --dport ${forwardedPortOf(end)} -j DNAT --to ${end.address}:${PORT}`,
    ),
  ]),
]);

const KUBE_PROXY = restore("filter", [
  ":KUBE-FORWARD - [0:0]",
  "-I FORWARD -j KUBE-FORWARD",
  "-A KUBE-FORWARD -m conntrack --ctstate INVALID -j DROP",
  `-A KUBE-FORWARD -m mark --mark ${MARK} -j ACCEPT`,
  "-A KUBE-FORWARD -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT",
]);

/** A new Docker daemon that turned forwarding on (moby, integration/network/bridge/iptablesdoc). */
const DOCKER =
  restore("filter", [
    ":FORWARD DROP [0:0]",
    ...["", "-USER", "-ISOLATION-STAGE-1", "-ISOLATION-STAGE-2"].map((c) => `:DOCKER${c} - [0:0]`),
    "-I FORWARD -o docker0 -j DOCKER",
    "-I FORWARD -j DOCKER-ISOLATION-STAGE-1",
    "-I FORWARD -o docker0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT",
    "-I FORWARD -j DOCKER-USER",
    "-A FORWARD -i docker0 ! -o docker0 -j ACCEPT",
    "-A FORWARD -i docker0 -o docker0 -j ACCEPT",
    "-A DOCKER ! -i docker0 -o docker0 -j DROP",
    "-A DOCKER-ISOLATION-STAGE-1 -i docker0 ! -o docker0 -j DOCKER-ISOLATION-STAGE-2",
    "-A DOCKER-ISOLATION-STAGE-2 -o docker0 -j DROP",
    "-A DOCKER-USER -j RETURN",
  ]) +
  restore("nat", [
    ":DOCKER - [0:0]",
    "-A PREROUTING -m addrtype --dst-type LOCAL -j DOCKER",
    "-A OUTPUT ! -d 127.0.0.0/8 -m addrtype --dst-type LOCAL -j DOCKER",
    "-I POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE",
    "-A DOCKER -i docker0 -j RETURN",
  ]);

/** Intranode visibility (netd, pkg/config/config_policy_routing.go): what did not come in by eth0 leaves by eth0. */
const NETD_ROUTES = `
sysctl -qw net.ipv4.conf.eth0.rp_filter=2 net.ipv4.conf.all.src_valid_mark=1
ip route add default via ${ROUTER_IP} dev eth0 table 1
for own in 127.0.0.0/8 169.254.0.0/16 ${NODE_IP}; do ip rule add pref 70 to $own lookup local; done
ip rule add pref 74 fwmark ${MARK} lookup main
ip rule add pref 75 iif lo lookup main
ip rule add pref 76 not iif eth0 lookup 1
`;
const NETD_RULES = restore("mangle", [
  "-A PREROUTING -j CONNMARK --restore-mark --nfmask 0x4000 --ctmask 0x4000",
  `-A POSTROUTING -m mark --mark ${MARK} -j CONNMARK --save-mark --nfmask 0x4000 --ctmask 0x4000`,
]);

/** Each command of the node has its own mounts, so the machine's /etc/ufw and lock stay untouched. */
const UFW = `
mount --bind "$FOLDER/ufw" /etc/ufw
mount --bind "$FOLDER/ufw/default" /etc/default/ufw
mount -t tmpfs ufw /run
if grep -q ENABLED=yes /etc/ufw/ufw.conf; then /lib/ufw/ufw-init start; else
  ufw allow in on ${BRIDGE} to any port 67 proto udp
  ufw allow ${OPEN_PORT}
  ufw --force enable
fi
`;

async function installUfw(folder: string): Promise<void> {
  await cp("/etc/ufw", join(folder, "ufw"), { recursive: true });
  // The machine's own rules and state must not decide the test.
  await run(["sh", "-c", 'cp -L /usr/share/ufw/*.rules /usr/share/ufw/ufw.conf "$0/ufw"', folder]);
  // nft cannot load a saved copy of ufw's IPv6 rules.
  const defaults = await readFile("/etc/default/ufw", "utf8");
  await writeFile(join(folder, "ufw/default"), defaults.replace("IPV6=yes", "IPV6=no"));
}

const pathOf = async (program: string): Promise<string> =>
  (await run(["sh", "-c", `command -v ${program}`])).trim();

async function standIn(folder: string, program: string, script: string): Promise<void> {
  await mkdir(join(folder, "path"), { recursive: true });
  await writeFile(join(folder, "path", program), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
}

/** The messages are those of iptables 1.8.9 and nft 1.0.6 on a kernel without nf_tables. */
async function withoutNftables(folder: string): Promise<void> {
  const nft = "netlink: Error: cache initialization failed: Invalid argument";
  await standIn(folder, "nft", `echo "${nft}" >&2; exit 1`);
  const legacy = await pathOf("iptables-legacy");
  for (const program of ["iptables", "ip6tables"])
    for (const verb of ["", "-save", "-restore"]) {
      const message = `${program}-nft${verb} v1.8.9 (nf_tables): Could not fetch rule set generation id: Invalid argument`;
      await standIn(folder, `${program}-nft${verb}`, `echo "${message}" >&2; exit 4`);
      await symlink(legacy, join(folder, "path", `${program}${verb}`));
    }
}

/** Such a kernel refuses every transaction that names the bridge family. */
async function withoutBridgeFamily(folder: string): Promise<void> {
  const nft = await pathOf("nft");
  const script = `
refuse() { echo "Error: Could not process rule: Operation not supported" >&2; exit 1; }
case " $* " in
*" list "*) ;;
*" bridge "*) refuse ;;
*" - "* | *" /dev/stdin "*)
  input=$(cat)
  printf '%s\\n' "$input" | grep -qE '(table|chain|set|map|rule|element) +bridge |"family": *"bridge"' && refuse
  printf '%s\\n' "$input" | ${nft} "$@"
  exit ;;
esac
exec ${nft} "$@"`;
  await standIn(folder, "nft", script);
}

const KUBERNETES = { bridgeNetfilter: true, rules: KUBE_PROXY } as const;
const GKE = { ...KUBERNETES, routes: NETD_ROUTES, rules: KUBE_PROXY + NETD_RULES };

export const HOSTS: readonly Host[] = [
  { name: "a plain host" },
  { name: "br_netfilter", ...KUBERNETES },
  { name: "Docker", bridgeNetfilter: true, rules: DOCKER },
  { name: "ufw", ipv4Only: true, install: installUfw, rules: UFW, closesNode: /ufw|chain INPUT/ },
  {
    name: "the operator's DROP",
    operatorDrops: /192\.0\.2\.1\b.*(DROP|drop)/,
    rules: restore("filter", [
      `-I FORWARD -s ${TAP.address} -d ${PLAIN_TAP.address} -j DROP`,
      `-A FORWARD -i ${BRIDGE} -d ${ROUTER_IP} -m conntrack --ctstate NEW -j DROP`,
      // These must not override our drops.
      `-I FORWARD -d ${REMOTE.address} -j ACCEPT`,
      `-I FORWARD -d ${OTHER_VETH.address} -j ACCEPT`,
      `-I INPUT -i ${BRIDGE} -j ACCEPT`,
    ]),
  },
  {
    name: "a final REJECT",
    rules: restore("filter", ["-A FORWARD -j REJECT --reject-with icmp-host-prohibited"]),
  },
  { name: "GKE's policy rules", ...GKE },
  {
    name: "GKE's and Cilium's policy rules",
    ...GKE,
    routes: `${NETD_ROUTES}ip rule add pref 100 lookup local; ip rule del pref 0`,
  },
  {
    name: "a VPN",
    vpn: true,
    routes: "ip route replace default via 100.64.0.1",
    rules: restore("filter", [":FORWARD DROP [0:0]"]),
  },
  {
    name: "two NICs and a strict rp_filter",
    vpn: true,
    routes: "ip route replace default via 100.64.0.1; sysctl -qw net.ipv4.conf.all.rp_filter=1",
    rules: restore("filter", [":FORWARD DROP [0:0]"]),
  },
  { name: "MTU 1460", mtu: 1460 },
  { name: "MTU 9000", mtu: 9000 },
  { name: "legacy iptables only", ...KUBERNETES, lacks: "nftables", install: withoutNftables },
  {
    name: "no nftables bridge family",
    ...KUBERNETES,
    lacks: "bridge family",
    install: withoutBridgeFamily,
  },
];
