// The links between the traffic test's node and its outside hosts.

import type { NetworkNamespace } from "#test/kit/namespaces.ts";
import { NODE_IP, joinUplink } from "#test/kit/node.ts";
import { realPackets, shell } from "./guests.ts";
import { wireIpv6 } from "./ipv6.ts";
import type { Situation } from "./model.ts";
import { type Station, openStation } from "./probes.ts";
import {
  type End,
  METADATA,
  NODE,
  NODE_AS_GATEWAY,
  REMOTE,
  ROUTER,
  SUBNET,
  VPN_IP,
} from "./table.ts";

const VPN_MTU = 1420;

/** The remote host is behind the router, or at the other end of the node's VPN. */
export async function wire(
  { node, router, remote }: Record<"node" | "router" | "remote", NetworkNamespace>,
  { host: { mtu = 1500, vpn, bridgeNetfilter }, ipv6 }: Situation,
): Promise<Map<End, Station>> {
  await joinUplink(node, router, mtu);
  await shell(
    node,
    `${realPackets("eth0")}
    ip route add ${METADATA.address} via ${ROUTER.address}
    for tables in iptables ip6tables; do sysctl -qw net.bridge.bridge-nf-call-$tables=${bridgeNetfilter ? 1 : 0}; done`,
  );
  await shell(
    router,
    `${realPackets("router0")}
    sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.router0.send_redirects=0
    ip address add ${METADATA.address}/32 dev lo
    ip route add ${SUBNET} via ${NODE_IP}
    ip route add 10.77.0.0/16 via ${NODE_IP}`,
  );
  const [near, link, nearIp, farIp, farMtu] = vpn
    ? ([node, "vpn0", VPN_IP, "100.64.0.1", VPN_MTU] as const)
    : ([router, "wan0", "198.51.100.2", "198.51.100.1", mtu] as const);
  await shell(
    near,
    `ip link add ${link} mtu ${farMtu} type veth peer name eth0 mtu ${farMtu} netns ${remote.name}
    ip address add ${nearIp}/24 dev ${link}
    ip link set ${link} up
    ${vpn ? "" : `ip route add ${REMOTE.address} via ${farIp}`}`,
  );
  await shell(
    remote,
    `${realPackets("eth0")} up
    ip address add ${farIp}/24 dev eth0
    ip address add ${REMOTE.address}/32 dev lo
    ip route add default via ${nearIp} src ${REMOTE.address}`,
  );
  if (ipv6) await wireIpv6({ node, router, remote }, vpn === true);
  // The gateway's address does not exist before the broker starts.
  await shell(node, "sysctl -qw net.ipv4.ip_nonlocal_bind=1 net.ipv6.ip_nonlocal_bind=1");
  const stations = new Map([
    [NODE, await openStation(NODE, node, mtu, ipv6)],
    [NODE_AS_GATEWAY, await openStation(NODE_AS_GATEWAY, node, mtu, ipv6)],
    [ROUTER, await openStation(ROUTER, router, mtu, ipv6)],
    [METADATA, await openStation(METADATA, router, mtu, ipv6)],
    [REMOTE, await openStation(REMOTE, remote, mtu, ipv6)],
  ]);
  await shell(node, "sysctl -qw net.ipv4.ip_nonlocal_bind=0 net.ipv6.ip_nonlocal_bind=0");
  return stations;
}
