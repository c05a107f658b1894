// Wires the tasks of a node that has or had an IPv6 prefix.

import { containsIp } from "#core/address/prefix.ts";
import { twinOf } from "#core/address/twin.ts";
import { SECOND } from "#core/time.ts";
import { ipv6PrefixOf } from "#state/pool-ipv6.ts";
import { overrideAdvertisement } from "#broker/dhcp6/discovery.ts";
import { ETHERTYPE_IPV6 } from "#broker/dhcp6/packet.ts";
import { gapNodeOf } from "#broker/ipv6/check-host.ts";
import { watchHost } from "#broker/ipv6/host-watch.ts";
import { markerOf, otherHolders } from "#broker/ipv6/link-probe.ts";
import { OutdatedPods } from "#broker/ipv6/outdated-pods.ts";
import { addressesAt } from "#broker/ipv6/pod-addresses.ts";
import { followPrefixChanges } from "#broker/ipv6/prefix-changes.ts";
import { watchDuplicates } from "#broker/ipv6/uplink-duplicates.ts";
import { type UplinkProxy, keepUplinkProxy } from "#broker/ipv6/uplink-proxy.ts";
import { socketCalls } from "#broker/linux/libc.ts";
import { countRuleChanges } from "#broker/linux/node-ports.ts";
import { linkAddress, openFrameSocket } from "#broker/linux/packets/dhcp-libc.ts";
import { proxyKeeper } from "#broker/linux/proxy-neighbours.ts";
import { onLinkUplink } from "#broker/node/ipv6-host.ts";
import type { NodeLink } from "#broker/node/machine.ts";
import { blocksOf } from "#broker/setup/node-pool.ts";
import { runTasks } from "#broker/task.ts";
import { type SharedWithIpv4, serveIpv6 } from "./ipv6-vms.ts";
import type { Network } from "./network.ts";
import type { Host } from "./open.ts";

type SendFrame = (link: number, frame: Buffer) => boolean;

/** `found` receives the pods that lack their twin. */
export async function runIpv6(
  host: Host,
  network: Network,
  shared: SharedWithIpv4,
  found: (pods: OutdatedPods) => void,
  signal: AbortSignal,
): Promise<void> {
  const { served, services, health, clock, kernel } = host;
  let socket: number | undefined = openFrameSocket();
  const send: SendFrame = (link, frame) => {
    const to = linkAddress(link, ETHERTYPE_IPV6);
    return (
      socket !== undefined && socketCalls.sendto(socket, frame, frame.length, 0, to, to.length) >= 0
    );
  };
  const pods = new OutdatedPods(services.ledger, addressesAt);
  const changes = followPrefixChanges({
    current: () => ipv6PrefixOf(served.recorded),
    subnets: () => blocksOf(served.recorded).map(({ subnet }) => subnet),
    leaseTime: () => served.config.dhcpLeaseSeconds * SECOND,
    now: () => clock.now() + clock.ahead(),
    memory: network.ports.memory,
    tables: network.ports.tables,
    logGroup: kernel.logs?.reports.group,
    pods,
    health,
  });
  using rules = countRuleChanges(kernel.setsPort);
  const gaps = watchHost({
    node() {
      const pool = { ...served.recorded, primaryNIC: network.poolFile.primaryNIC };
      const { allowMetadata, metadataAddress } = host.config;
      const config = { ...served.config, allowMetadata, metadataAddress };
      return gapNodeOf(pool, config, network.peerRoutes.ranges());
    },
    changes: rules.count,
    health,
    log: (line) => host.telemetry.log.warn(line),
  });
  const proxy = uplinkProxy(host, network, send);
  const duplicates = watchDuplicates({
    addresses: proxy.proxied,
    async otherHolders(ips) {
      const [link, prefix] = [await findUplink(host, network), ipv6PrefixOf(served.recorded)];
      return link && prefix ? otherHolders(link, prefix, ips) : new Map();
    },
    health,
    log: (line) => host.telemetry.log.warn(line),
  });
  const keepers = [changes, gaps, proxy];
  found(pods);
  served.onChange(() => keepers.forEach((keeper) => keeper.touch()));
  services.onCommit(() => proxy.leasesChanged());
  const vms = {
    name: "IPv6 for VMs",
    run: (until: AbortSignal) => serveIpv6(host, { ...shared, send, changes }, until),
  };
  await runTasks([vms, duplicates, ...keepers], signal);
  socketCalls.close(socket);
  socket = undefined;
}

async function findUplink(
  { served }: Host,
  { ports, poolFile }: Network,
): Promise<NodeLink | undefined> {
  const { platform } = served.recorded;
  const ipv6Prefix = ipv6PrefixOf(served.recorded);
  const node = { platform, primaryNic: poolFile.primaryNIC, ipv6Prefix };
  return ipv6Prefix && onLinkUplink(node, await ports.links.observe());
}

function uplinkProxy(host: Host, network: Network, send: SendFrame): UplinkProxy {
  const { served, services, netlink, health, config } = host;
  return keepUplinkProxy({
    uplink: () => findUplink(host, network),
    addresses() {
      const [prefix, blocks] = [ipv6PrefixOf(served.recorded), blocksOf(served.recorded)];
      const leased = [...services.ledger.leases()]
        .filter(({ ip, routed }) => routed && blocks.some(({ subnet }) => containsIp(subnet, ip)))
        .map(({ ip }) => ip);
      return prefix === undefined
        ? []
        : [markerOf(prefix, blocks[0].subnet), ...leased.map((ip) => twinOf(prefix, ip))];
    },
    proxy: proxyKeeper(netlink, 6),
    announce({ index, mac }, ip) {
      if (mac !== undefined && config.store !== undefined)
        send(index, overrideAdvertisement({ mac, ip }));
    },
    health,
  });
}
