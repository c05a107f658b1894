// Attaches a temporary VM: a namespace on its own bridge port, configured from the broker's DHCP reply alone.

import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { options, readOption } from "#broker/dhcp/options.ts";
import type { Packet } from "#broker/dhcp/packet.ts";
import { runCommand } from "#broker/linux/command.ts";
import { type Ip, ipv4FromUint } from "#core/address/address.ts";
import { formatPrefix } from "#core/address/prefix.ts";
import { asError } from "#core/errors.ts";
import { PROBE_PORT } from "#core/ledger/probe.ts";
import { SECOND } from "#core/time.ts";
import { DhcpClient } from "./dhcp-client.ts";
import { acquireIpv6 } from "./dhcp6-client.ts";
import type { Endpoint } from "./exchange.ts";
import { type Namespace, addVeth, createNamespace, randomMac, runIp } from "./namespace.ts";
import { poll } from "./socket.ts";

const ETHERNET_MTU = 1_500;

export interface VmNetwork {
  readonly bridge: string;
  /** The bridge's. A port with another MTU could change it. */
  readonly mtu: number;
  readonly gateways: readonly Ip[];
  readonly hasIpv6: boolean;
  readonly isLeased: (ip: Ip) => Promise<boolean>;
}

/** The VM releases its address and leaves when `undo` is disposed. */
export async function attachVm(network: VmNetwork, undo: AsyncDisposableStack): Promise<Endpoint> {
  const namespace = undo.use(createNamespace());
  // The namespace inherits this setting, which would drop the DHCP reply.
  namespace.inside(() => {
    for (const link of ["all", "default"])
      writeFileSync(`/proc/sys/net/ipv4/conf/${link}/rp_filter`, "0");
    // Duplicate address detection would take two seconds.
    if (network.hasIpv6) writeFileSync("/proc/sys/net/ipv6/conf/default/accept_dad", "0");
  });
  const port = PROBE_PORT + randomBytes(4).toString("hex");
  const mac = randomMac();
  const mtu = String(network.mtu);
  // A bridge without a fixed MAC takes the lowest of its ports.
  const own = ["address", `fe${mac.slice(2)}`, "mtu", mtu, "master", network.bridge];
  await addVeth(namespace, { name: port, own, peer: ["address", mac, "mtu", mtu] }, undo);

  const client = undo.use(new DhcpClient(namespace, mac));
  const ack = await client.acquire(network.gateways);
  const ip = ipv4FromUint(ack.yiaddr);
  undo.defer(async () => {
    // The address is free the moment it is released, so the VM stops using it first.
    await runIp(namespace, "address", "flush", "dev", "eth0", "scope", "global");
    client.release(ack);
    await poll(SECOND, async () => ((await network.isLeased(ip)) ? undefined : true));
  });
  const vm = { namespace, ip, mtu: await configure(namespace, ip, ack), link: port };
  return network.hasIpv6 ? { ...vm, ipv6: await acquireIpv6(namespace, mac).catch(asError) } : vm;
}

/** Returns the MTU. Classless routes replace the router option (RFC 3442). */
async function configure(namespace: Namespace, ip: Ip, ack: Packet): Promise<number> {
  const mtu = readOption(ack.options, options.interfaceMtu) ?? ETHERNET_MTU;
  const routes =
    readOption(ack.options, options.classlessRoutes)?.map(
      ({ destination, router }) => [formatPrefix(destination), router] as const,
    ) ??
    (readOption(ack.options, options.routers) ?? [])
      .slice(0, 1)
      .map((router) => ["default", router]);
  const lines = [
    `link set eth0 mtu ${mtu}`,
    `address add ${ip}/${readOption(ack.options, options.subnetMask) ?? 32} dev eth0`,
    ...routes.map(
      ([to, router]) =>
        `route replace ${to} dev eth0${router === "0.0.0.0" ? "" : ` via ${router} onlink`}`,
    ),
  ];
  await namespace.inside(() => runCommand("ip", ["-batch", "-"], `${lines.join("\n")}\n`));
  return mtu;
}
