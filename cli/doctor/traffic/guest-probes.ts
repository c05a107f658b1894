// The packets with which doctor --traffic SUBJECT tests a running VM or pod.

import { randomInt } from "node:crypto";
import { OUTSIDE } from "#broker/firewall/paths.ts";
import type { LinkFacts } from "#broker/linux/link-facts.ts";
import { type Ip, ip } from "#core/address/address.ts";
import type { Remote } from "./exchange.ts";
import type { End, Flow } from "./journey.ts";
import { ARP_PORT, DNS_PORT } from "./packet.ts";
import type { RunningGuest } from "./running-guest.ts";
import { OWN_PORTS } from "./test-paths.ts";

const HTTPS = 443;
/** Reserved for documentation (RFC 9637), so no host has it. */
export const OUTSIDE_IPV6 = ip("3fff::213");
/** Clients use three at most. */
const MAX_DNS_SERVERS = 3;
/** A server that works answers NXDOMAIN (RFC 6761). */
const NO_HOST = "cocoon-net.invalid";
/** Each router on the way may report a smaller MTU. */
const MTU_TRIES = 4;
/** An IP packet with a little data. */
const SMALL = 64;

export interface GuestNetwork {
  readonly bridge: LinkFacts;
  readonly gateway: Ip;
  readonly twins?: { readonly guest: Ip; readonly gateway: Ip } | undefined;
  readonly target: Remote | undefined;
  /** The target's name, if it was given by name. */
  readonly hostName: string | undefined;
  /** The node translates guests' addresses. */
  readonly usesNat: boolean;
  /** Those that DHCP gives to VMs. */
  readonly dnsServers: readonly Ip[];
  readonly hasOtherLinks: boolean;
}

export interface Probe extends Flow {
  readonly names: { readonly from: string; readonly to: string; readonly family?: 6 };
}

/** A small packet shows that the target answers this kind at all. The others get their size when they are sent. */
export interface SizeProbes {
  readonly small: Probe;
  readonly large: readonly Probe[];
}

export interface GuestProbes {
  /** Sent first, all at once. */
  readonly first: readonly Probe[];
  /** For a target that the first probes reach. TCP serves where the target ignores pings. */
  readonly sized: readonly SizeProbes[];
}

export function probesOf(
  guest: RunningGuest,
  { bridge, gateway, target, twins, dnsServers, hostName }: GuestNetwork,
  uplink: string | undefined,
  ipv6Uplink: string | undefined,
): GuestProbes {
  const ends = {
    guest: { kind: "guest", ip: guest.ip, mac: guest.mac, link: guest.port.ifname },
    gateway: { kind: "node", ip: gateway },
    node: { kind: "node", ip: gateway },
    outside: { kind: "remote", ip: OUTSIDE, link: uplink },
    target: { kind: "remote", ip: target?.ip ?? OUTSIDE },
    dns: { kind: "node", ip: gateway },
  } satisfies Record<string, End>;
  let port = randomInt(...OWN_PORTS);
  const probe = (from: keyof typeof ends, to: keyof typeof ends, more: Partial<Flow>): Probe => ({
    names: { from: from === "guest" ? guest.ip : from, to: to === "guest" ? guest.ip : to },
    from: ends[from],
    to: ends[to],
    protocol: "icmp",
    port: port++,
    serverPort: 0,
    isInjected: from !== "node",
    ...more,
  });
  const held = { protocol: "tcp", serverPort: HTTPS, isHeld: true } as const;
  const connection = { protocol: "tcp", serverPort: target?.port ?? 0 };
  // IPv6 has no identification field, so an injected ping is recognised by its identifier.
  const overIpv6 = (one: Probe): readonly Probe[] => {
    if (twins === undefined) return [];
    const twin = (end: End): End =>
      end.kind === "remote"
        ? { ...end, ip: OUTSIDE_IPV6, link: ipv6Uplink }
        : { ...end, ip: end.kind === "guest" ? twins.guest : twins.gateway };
    const name = (text: string): string => (text === guest.ip ? twins.guest : text);
    const names = { from: name(one.names.from), to: name(one.names.to), family: 6 } as const;
    return [{ ...one, names, from: twin(one.from), to: twin(one.to), isInjected: false }];
  };
  const query = (server: Ip): Probe =>
    probe("guest", "dns", {
      ...(server !== gateway && { to: { kind: "remote", ip: server } }),
      protocol: "udp",
      serverPort: DNS_PORT,
      payload: dnsQuery(hostName ?? NO_HOST),
    });
  const first = [
    probe("guest", "gateway", { protocol: "arp", port: ARP_PORT, isInjected: false }),
    probe("guest", "gateway", {}),
    probe("guest", "gateway", { size: bridge.mtu }),
    probe("node", "guest", {}),
    target === undefined ? probe("guest", "outside", held) : probe("guest", "target", connection),
    ...(target === undefined && uplink !== undefined ? [probe("outside", "guest", held)] : []),
    ...(guest.cni?.isVm === false ? [] : dnsServers.slice(0, MAX_DNS_SERVERS).map(query)),
    ...[probe("guest", "gateway", {}), probe("node", "guest", {})].flatMap(overIpv6),
    ...(ipv6Uplink === undefined ? [] : overIpv6(probe("guest", "outside", { isHeld: true }))),
  ];
  const sized = (target === undefined ? [] : [{}, connection]).map((kind) => ({
    small: probe("guest", "target", { ...kind, size: SMALL }),
    large: Array.from({ length: MTU_TRIES }, () => probe("guest", "target", kind)),
  }));
  return { first, sized };
}

/** Asks for the name's A record, with recursion (RFC 1035 4.1). */
function dnsQuery(name: string): Buffer {
  const labels = name.split(".").filter((label) => label !== "");
  return Buffer.concat([
    Buffer.of(randomInt(256), randomInt(256), 1, 0, 0, 1, 0, 0, 0, 0, 0, 0),
    ...labels.flatMap((label) => [Buffer.of(label.length), Buffer.from(label)]),
    Buffer.of(0, 0, 1, 0, 1),
  ]);
}
