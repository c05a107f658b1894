// The IPv6 side of the traffic test. The table and the model name IPv4 addresses, and each of them stands for one IPv6 address.

import { ip, ipFromNumber, ipToNumber } from "#core/address/address.ts";
import { NODE_IP, ROUTER_IP } from "#test/kit/node.ts";
import type { NetworkNamespace } from "#test/kit/namespaces.ts";
import { type End, METADATA, REMOTE, SUBNET, VPN_IP, unleasedOf } from "./table.ts";

export type Prefix = {
  readonly name: string;
  /** The first address of the /64. */
  readonly base: string;
  readonly isGlobal?: true;
  /** The node has `ipv6-drop-inbound`. */
  readonly isClosed?: true;
};

export const PRIVATE: Prefix = { name: "a private prefix", base: "fd00:88::" };
export const GLOBAL: Prefix = { name: "a global prefix", base: "2001:db8:88::", isGlobal: true };
export const PREFIXES: readonly Prefix[] = [
  PRIVATE,
  GLOBAL,
  { ...GLOBAL, name: "a closed global prefix", isClosed: true },
];

/** The flags of `adopt` for the prefix. */
export const flagsOf = ({ base, isClosed }: Prefix): string[] => [
  `--ipv6-prefix=${base}/64`,
  ...(isClosed ? ["--ipv6-drop-inbound"] : []),
];

/** The pool and the source prefix have their twins. All other addresses get a documentation prefix. */
const six = (address: string, { base }: Prefix): string =>
  ipFromNumber(
    6,
    ipToNumber(ip(/^10\.(88|77)\./.test(address) ? base : "2001:db8::")) + ipToNumber(ip(address)),
  );

/** Replaces each IPv4 address and range. */
export const inIpv6 = (text: string, prefix = PRIVATE): string =>
  text.replaceAll(
    /(\d+\.\d+\.\d+\.\d+)(?:\/(\d+)|:(\d+))?/g,
    (_, address: string, length?: string, port?: string) =>
      port !== undefined
        ? `[${six(address, prefix)}]:${port}`
        : `${six(address, prefix)}${length === undefined ? "" : `/${96 + Number(length)}`}`,
  );

/** The inverse for one address. Any other address stays, and then differs from the model. */
export function inIpv4(address: string, prefix = PRIVATE): string {
  const low = ipFromNumber(4, ipToNumber(ip(address.replace(/%.*/, ""))));
  return six(low, prefix) === address ? low : address;
}

/** The same firewall rules for IPv6. */
export const ipv6Rules = (script: string, prefix = PRIVATE): string =>
  inIpv6(script.replaceAll("127.0.0.0/8", "::1"), prefix)
    .replaceAll("iptables", "ip6tables")
    .replaceAll("icmp-host-prohibited", "icmp6-adm-prohibited");

/** As DHCPv6 and the router advertisement configure a VM. Its further addresses are never chosen as a source. */
export function ipv6OfVm(end: End, prefix = PRIVATE): string {
  const { address, further } = end;
  const link = { floating: "eth0", interface: "eth1", prefix: "lo", routed: "lo" };
  return inIpv6(
    `ip address add ${address}/32 dev eth0 nodad
    ip -6 route replace default via fe80::1 dev eth0 metric 1
    ip address add ${unleasedOf(end)}/32 dev eth0 nodad preferred_lft 0
    ${further ? `ip address add ${further.address}/32 dev ${link[further.kind]} nodad preferred_lft 0` : ""}`,
    prefix,
  );
}

/** Gives the links of the IPv4 lab their IPv6 addresses and routes. */
export async function wireIpv6(
  { node, router, remote }: Record<"node" | "router" | "remote", NetworkNamespace>,
  vpn: boolean,
): Promise<void> {
  const [link, nearIp, farIp] = vpn
    ? ["vpn0", VPN_IP, "100.64.0.1"]
    : ["wan0", "198.51.100.2", "198.51.100.1"];
  const near = `ip address add ${nearIp}/24 dev ${link} nodad`;
  const scripts = [
    [
      node,
      `ip address add ${NODE_IP}/24 dev eth0 nodad
      ip route add ${METADATA.address} via ${ROUTER_IP}
      ${vpn ? near : ""}
      ip route add default via ${vpn ? farIp : ROUTER_IP}`,
    ],
    [
      router,
      `sysctl -qw net.ipv6.conf.all.forwarding=1
      ip address add ${ROUTER_IP}/24 dev router0 nodad
      ip address add ${METADATA.address}/32 dev lo
      ip route add ${SUBNET} via ${NODE_IP}
      ip route add 10.77.0.0/16 via ${NODE_IP}
      ip route add ${GLOBAL.base}/64 via ${NODE_IP}
      ${vpn ? "" : `${near}; ip route add ${REMOTE.address} via ${farIp}`}`,
    ],
    [
      remote,
      `ip address add ${farIp}/24 dev eth0 nodad
      ip address add ${REMOTE.address}/32 dev lo nodad
      ip route add default via ${nearIp} src ${REMOTE.address}`,
    ],
  ] as const;
  for (const [namespace, script] of scripts) await namespace.exec(["sh", "-ec", inIpv6(script)]);
}
