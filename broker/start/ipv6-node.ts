// Wires the tasks of a node that has or had an IPv6 prefix.

import type { Ip } from "#core/address/address.ts";
import { containsIp } from "#core/address/prefix.ts";
import { twinOf } from "#core/address/twin.ts";
import { SECOND } from "#core/time.ts";
import { ipv6PrefixOf } from "#state/pool-ipv6.ts";
import { overrideAdvertisement } from "#broker/dhcp6/discovery.ts";
import { ETHERTYPE_IPV6 } from "#broker/dhcp6/packet.ts";
import { gapNodeOf } from "#broker/ipv6/check-host.ts";
import { watchHost } from "#broker/ipv6/host-watch.ts";
import { OutdatedPods } from "#broker/ipv6/outdated-pods.ts";
import { followPrefixChanges } from "#broker/ipv6/prefix-changes.ts";
import { keepUplinkProxy } from "#broker/ipv6/uplink-proxy.ts";
import { addressesIn } from "#broker/linux/evidence/address-question.ts";
import { namespaceId } from "#broker/linux/evidence/namespace-id.ts";
import { socketCalls } from "#broker/linux/libc.ts";
import { countRuleChanges } from "#broker/linux/node-ports.ts";
import { linkAddress, openFrameSocket } from "#broker/linux/packets/dhcp-libc.ts";
import { proxyKeeper } from "#broker/linux/proxy-neighbours.ts";
import { onLinkUplink } from "#broker/node/ipv6-host.ts";
import { blocksOf } from "#broker/setup/node-pool.ts";
import { runTasks } from "#broker/task.ts";
import { type SharedWithIpv4, serveIpv6 } from "./ipv6-vms.ts";
import type { Network } from "./network.ts";
import type { Host } from "./open.ts";

const ADDRESS_LIMITS = { bytes: 65_536, time: SECOND };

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
  const keepers = [changes, gaps, proxy];
  found(pods);
  served.onChange(() => keepers.forEach((keeper) => keeper.touch()));
  services.onCommit(() => proxy.leasesChanged());
  const vms = {
    name: "IPv6 for VMs",
    run: (until: AbortSignal) => serveIpv6(host, { ...shared, send, changes }, until),
  };
  await runTasks([vms, ...keepers], signal);
  socketCalls.close(socket);
  socket = undefined;
}

async function addressesAt(netns: string): Promise<ReadonlySet<Ip> | undefined> {
  const id = (await namespaceId(netns)) ?? -1;
  const answer = id < 0 ? undefined : addressesIn(id, ADDRESS_LIMITS);
  return answer?.whole === true ? answer.ips : undefined;
}

function uplinkProxy(
  { served, services, netlink, health, config }: Host,
  { ports, poolFile }: Network,
  send: SendFrame,
): ReturnType<typeof keepUplinkProxy> {
  return keepUplinkProxy({
    async uplink() {
      const { platform } = served.recorded;
      const node = {
        platform,
        primaryNic: poolFile.primaryNIC,
        ipv6Prefix: ipv6PrefixOf(served.recorded),
      };
      return node.ipv6Prefix && onLinkUplink(node, await ports.links.observe());
    },
    addresses() {
      const [prefix, blocks] = [ipv6PrefixOf(served.recorded), blocksOf(served.recorded)];
      const leased = [...services.ledger.leases()]
        .filter(({ ip, routed }) => routed && blocks.some(({ subnet }) => containsIp(subnet, ip)))
        .map(({ ip }) => ip);
      return prefix === undefined ? [] : leased.map((ip) => twinOf(prefix, ip));
    },
    proxy: proxyKeeper(netlink, 6),
    announce({ index, mac }, ip) {
      if (mac !== undefined && config.store !== undefined)
        send(index, overrideAdvertisement({ mac, ip }));
    },
    health,
  });
}
