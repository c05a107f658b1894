// A node with its own "internet" for the policy tests. No link leads out of its namespaces.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ip, ipFromNumber, ipToNumber } from "#core/address/address.ts";
import { callBridge, waitForIpv6 } from "#test/e2e/ipv6-pods.ts";
import { bootVm, sh } from "#test/e2e/linux-vm.ts";
import { COCOON_NET } from "#test/kit/broker-process.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { NODE_IP, ROUTER_IP } from "#test/kit/node.ts";
import { GATEWAY, SUBNET, startNode } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { type End, serveEchoes } from "./wire.ts";

export const WEB = "203.0.113.9";
export const OTHER_WEB = "198.51.100.9";
export const PRIVATE = "192.168.7.9";
export const DNS = "198.51.100.53";
const OUTSIDE = [WEB, OTHER_WEB, PRIVATE];
const PREFIX = "fd00:94::";

/** Each IPv4 address of the site stands for one IPv6 address. A guest's is its twin. */
export function six(address: string): string {
  const base = address.startsWith("10.94.")
    ? PREFIX
    : address === PRIVATE
      ? "fd00:7::"
      : "2001:db8::";
  return ipFromNumber(6, ipToNumber(ip(base)) + ipToNumber(ip(address)));
}

export type Guest = End & { readonly ip: string; readonly mac: string };

export interface SiteSetting {
  readonly config?: object;
  readonly ipv6?: boolean;
  readonly bridgeNetfilter?: boolean;
  /** Shell scripts that the node runs in the place of these programs. */
  readonly standIns?: Readonly<Record<string, string>>;
  /** A program that starts the broker. */
  readonly launcher?: readonly string[];
}

export type Site = Awaited<ReturnType<typeof openSite>>;

export async function openSite({
  config = {},
  ipv6 = false,
  bridgeNetfilter = false,
  standIns = {},
  launcher = [],
}: SiteSetting = {}) {
  await using undo = new AsyncDisposableStack();
  const inFamilies = (addresses: readonly string[]) =>
    ipv6 ? [...addresses, ...addresses.map(six)] : addresses;
  let file = "";
  const write = (settings: object) => writeFile(file, JSON.stringify(settings));
  const node = undo.use(
    await startNode({
      command: [...launcher, COCOON_NET, "daemon"],
      adopt: [
        "--manage-iptables",
        `--dns=${inFamilies([DNS]).join()}`,
        ...(ipv6 ? [`--ipv6-prefix=${PREFIX}/64`] : []),
      ],
      async prepare(idle) {
        idle.env["COCOON_NET_CONFIG"] = file = join(idle.folder, "config.yaml");
        idle.env["COCOON_NET_COCOON_SOCKET"] = join(idle.folder, "cocoond.sock");
        await write(config);
        idle.env["PATH"] = `${idle.folder}:${process.env["PATH"]}`;
        for (const [name, script] of Object.entries(standIns))
          await writeFile(join(idle.folder, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
        // Without the limits of ICMP, every refusal of a datagram reaches its sender.
        await sh(
          idle,
          `sysctl -qw net.bridge.bridge-nf-call-iptables=${+bridgeNetfilter} net.bridge.bridge-nf-call-ip6tables=${+bridgeNetfilter}
          sysctl -qw net.ipv4.icmp_ratemask=0 net.ipv6.icmp.ratemask=0`,
        );
        if (ipv6)
          await sh(
            idle,
            `ip address add ${six(NODE_IP)}/120 dev eth0 nodad; ip route add default via ${six(ROUTER_IP)}`,
          );
      },
    }),
  );
  const outside = { namespace: node.uplink };
  const script = [
    ...inFamilies([...OUTSIDE, DNS]).map(
      (one) => `ip address add ${one} dev lo ${one.includes(":") ? "nodad" : ""}`,
    ),
    ...inFamilies([NODE_IP]).map(
      (one) => `ip route add ${one} dev router0 src ${one === NODE_IP ? WEB : six(WEB)}`,
    ),
    `ip route add ${SUBNET} via ${NODE_IP} src ${WEB}`,
    ...(ipv6
      ? [
          `ip address add ${six(ROUTER_IP)}/120 dev router0 nodad`,
          `ip route add ${PREFIX}/64 via ${six(NODE_IP)} src ${six(WEB)}`,
        ]
      : []),
  ];
  await sh(outside, script.join("\n"));
  if (ipv6) await waitForIpv6(node);
  undo.use(await serveEchoes(outside, inFamilies(OUTSIDE)));
  undo.use(await serveEchoes(node, inFamilies([NODE_IP, GATEWAY])));
  const kept = undo.move();
  const serve = async (end: End) => void kept.use(await serveEchoes(end, ["0.0.0.0", "::"]));

  return {
    node,
    outside,
    cocoonSocket: join(node.folder, "cocoond.sock"),
    standIn: (name: string) => join(node.folder, name),
    /** A VM with the address 10.94.0.`host`. */
    async boot(host: number): Promise<Guest> {
      const vm = await bootVm(node, host);
      if (ipv6)
        await sh(
          vm,
          `ip address add ${six(vm.ip)}/128 dev eth0 nodad; ip -6 route replace default via fe80::1 dev eth0 metric 1`,
        );
      await serve(vm);
      return vm;
    },
    async addPod(): Promise<Guest> {
      const { pod } = kept.use(await namespaces("pod"));
      const { ips } = await callBridge(node, "ADD", pod);
      await serve({ namespace: pod });
      return { namespace: pod, ip: ips[0]!.address.split("/")[0]!, mac: "" };
    },
    /** Throws unless the broker accepts the policy. */
    async setPolicy(
      { ip: address, mac }: Pick<Guest, "ip" | "mac">,
      policy: string,
    ): Promise<void> {
      const path = `/v1/vms/vm${address.split(".").at(-1)}`;
      const { status, body } = await node.broker.ask("PUT", path, { macs: [mac], policy });
      if (status !== 200) throw new Error(JSON.stringify(body));
    },
    /** Resolves when the broker has read the file. The kernel has the rules a moment later. */
    async reload(settings: object): Promise<void> {
      const reloads = () => node.broker.logs().split("reloaded: ").length;
      const before = reloads();
      await write(settings);
      process.kill(node.broker.pid(), "SIGHUP");
      await waitFor(() => reloads() > before, { what: "the broker's reload" });
    },
    problems: async () =>
      (await node.status()).problems?.filter(({ code }) => code === "policies") ?? [],
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}
