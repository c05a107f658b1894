// Serves IPv6 to VMs: the router and the DHCPv6 server, on the frames that the guards log.

import { type Ip, type Mac, ipFamily, parseIp } from "#core/address/address.ts";
import { LINK_LOCAL_ROUTER } from "#core/address/twin.ts";
import { addressOfGuest } from "#core/decide/vm.ts";
import { isServed } from "#core/ledger/static-hosts.ts";
import { problemOf } from "#core/problems/table.ts";
import { SECOND } from "#core/time.ts";
import { ipv6PrefixOf } from "#state/pool-ipv6.ts";
import type { Tally } from "#broker/dhcp/counters.ts";
import type { VmLeasing } from "#broker/dhcp/server.ts";
import type { DhcpSettings } from "#broker/dhcp/settings.ts";
import { ICMPV6, UDP, readPacket, readSource, writeFrame } from "#broker/dhcp6/packet.ts";
import { refusalOf } from "#broker/dhcp6/refusal.ts";
import { Router } from "#broker/dhcp6/router.ts";
import { Dhcp6Server, type Dhcp6ServerSettings } from "#broker/dhcp6/server.ts";
import type { PrefixChanges } from "#broker/ipv6/prefix-changes.ts";
import { createKeeper } from "#broker/keeper.ts";
import type { PortMtus } from "#broker/linux/port-mtu.ts";
import { hasIpv6DefaultRoute } from "#broker/linux/routing.ts";
import { sysctls } from "#broker/linux/sysctl.ts";
import { ipv6OffKey } from "#broker/node/ipv6.ts";
import type { FollowedDhcpSettings } from "#broker/setup/dhcp-settings.ts";
import { ipv6Resolvers } from "#broker/setup/ipv6-resolvers.ts";
import type { Host } from "./open.ts";

/** VMs learn within this time that the node has gained or lost its default route. */
const PERIOD = 2 * SECOND;

/** What IPv6 shares with the DHCPv4 server. */
export interface SharedWithIpv4 {
  readonly leasing: VmLeasing;
  readonly tally: Tally;
  readonly settings: FollowedDhcpSettings;
  readonly portMtu: PortMtus["of"];
}

interface VmParts extends SharedWithIpv4 {
  readonly changes: Pick<PrefixChanges, "hasOld" | "isOld" | "onChange">;
  /** Returns false if the kernel refuses the frame. */
  readonly send: (link: number, frame: Buffer) => boolean;
}

export async function serveIpv6(
  host: Host,
  { leasing, tally, settings, portMtu, changes, send: sendFrame }: VmParts,
  signal: AbortSignal,
): Promise<void> {
  const { services, clock, netlink, health } = host;
  const { bridge, guards, effects } = services;
  const { ledger, pool } = bridge.options;
  const now = (): number => clock.now();
  const trouble = (error: Error): void => services.trouble({ kind: "dhcp-reply" }, error);
  function send(port: number, frame: Buffer): void {
    if (!sendFrame(port, frame))
      tally.drop("unsent", now(), undefined, `port ${bridge.links.get(port)?.name ?? port}`);
  }
  const isPluginHairpin = (port: number): boolean =>
    bridge.links.get(port)?.hairpin === true && !guards.ports.isolation.ownsHairpin(port);
  const router = new Router({ bridge, isPluginHairpin, portMtu, send, tally, now });
  const server = new Dhcp6Server({
    leasing,
    addressOf: (mac) => addressOfGuest(ledger, pool, mac),
    isMoving: (mac, ip) => isMoving(host, mac, ip),
    send(client, datagram) {
      const mac = bridge.links.bridge?.mac;
      if (mac === undefined) return tally.drop("unsent", now(), client.mac, "the bridge is gone");
      const frame = writeFrame({ mac, ip: LINK_LOCAL_ROUTER }, client, UDP, datagram);
      effects.reply(["REQUEST"], () => send(client.port, frame)).catch(trouble);
    },
    tally,
    now,
  });
  let ipv4 = settings.current();
  let ipv6 = settingsOf(host, ipv4);
  const keeper = createKeeper({
    name: "router advertisements",
    trouble,
    async look() {
      ipv6 = settingsOf(host, ipv4);
      // IPv6 must not lead around a firewall VM that is the IPv4 default route.
      const hasFirewall = ipv4.routes.some(
        (route) => route.destination.length === 0 && route.router,
      );
      // The set-up turns IPv6 off on the bridge while its drop rules cannot be written.
      const isOff = sysctls.read(ipv6OffKey(host.config.bridge)) === "1";
      const hasDefaultRoute =
        ipv6 !== undefined && !hasFirewall && !isOff && (await hasIpv6DefaultRoute(netlink));
      // Without a prefix, the advertisement ends the default route that VMs got with an earlier one.
      const advertises = ipv6 !== undefined || changes.hasOld();
      await router.update(
        advertises ? { prefix: ipv6?.prefix, mtu: ipv4.mtu, hasDefaultRoute } : undefined,
      );
      return advertises ? PERIOD : undefined;
    },
  });
  settings.onChange((changed) => {
    ipv4 = changed;
    ipv6 = settingsOf(host, ipv4);
    keeper.touch();
  });
  changes.onChange(() => keeper.touch());
  await keeper.begin(signal);
  guards.ports.watch((mac) => void (signal.aborted || router.greet(mac).catch(trouble)));
  guards.receiveIpv6(({ port, mac, packet: bytes }) => {
    const [source, own] = [readSource(bytes), bridge.links.bridge?.mac];
    if (source !== undefined && own !== undefined && changes.isOld(source)) {
      const refusal = refusalOf(bytes, { router: own, guest: mac, isOld: changes.isOld });
      return refusal && send(port, refusal);
    }
    const packet = readPacket(bytes);
    if (packet === undefined) return tally.drop("malformed", now(), mac, "IPv6");
    const client = { port, mac, ip: packet.source };
    if (ipv6 === undefined) tally.drop("stopping", now(), mac, "the node has no IPv6 prefix");
    else if (packet.protocol === ICMPV6) router.receive(client, packet).catch(trouble);
    else server.receive(client, packet.payload, ipv6);
  });
  health.warn("ipv6 for VMs", () =>
    ipv6 === undefined || guards.logsRequests() ? [] : [problemOf("ipv6 for VMs")],
  );
  await keeper.run(signal);
  await server.stop();
}

/** A VM that has leased an address on its present port has settled here. Any other may still get its address by a move. */
function isMoving({ config, services: { bridge } }: Host, mac: Mac, ip: Ip | undefined): boolean {
  const { ledger, pool } = bridge.options;
  const hasSettled = bridge.isPresent(mac) && addressOfGuest(ledger, pool, mac) !== undefined;
  if (config.store === undefined || hasSettled) return false;
  // An address that is leaving is quarantined first.
  return (
    ip === undefined || !isServed(ledger, pool, ip) || ledger.lease(ip)?.state === "quarantined"
  );
}

/** Undefined while the node has no prefix. */
function settingsOf({ served }: Host, ipv4: DhcpSettings): Dhcp6ServerSettings | undefined {
  const prefix = ipv6PrefixOf(served.recorded);
  const ofIpv6 = (text: string): Ip[] =>
    [parseIp(text) ?? []].flat().filter((ip) => ipFamily(ip) === 6);
  return (
    prefix && {
      prefix,
      subnets: [ipv4, ...ipv4.others].map(({ subnet }) => subnet),
      leaseSeconds: ipv4.leaseSeconds,
      dns: ipv6Resolvers(served),
      ntp: served.config.dhcpNtp.flatMap(ofIpv6),
      search: ipv4.search.length > 0 ? ipv4.search : [ipv4.domain ?? []].flat(),
    }
  );
}
