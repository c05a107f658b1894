// Picks the journey of one request and of its reply from a trace.

import { type Ip, ipFamily, ipv4ToUint } from "#core/address/address.ts";
import type { Mark } from "./capture.ts";
import type { IcmpError } from "./packet.ts";
import type { Sighting, Trace, TracedRule } from "./trace.ts";

/** Where a packet starts or ends. */
export interface End {
  readonly ip: Ip;
  readonly kind: "guest" | "node" | "remote";
  /** A guest's bridge port, or the link by which a remote packet enters. */
  readonly link?: string | undefined;
  readonly mac?: string | undefined;
}

/** A request and its reply. */
export interface Flow {
  readonly from: End;
  readonly to: End;
  readonly protocol: string;
  /** The sender's port, or the ping's identifier. */
  readonly port: number;
  readonly serverPort: number;
  readonly size?: number | undefined;
  /** The data of an injected UDP datagram. */
  readonly payload?: Uint8Array;
  /** The request has `port` as its IP identification too, and is recognised by that. */
  readonly isInjected?: boolean;
  /** Our own rule drops the request after its last hook. */
  readonly isHeld?: boolean;
  /** The guest sent it, so it is marked by its address. After NAT, the packet socket no longer sees it. */
  readonly isWatched?: boolean;
}

export interface Observation extends Pick<Trace, "families" | "links"> {
  readonly bridge: string;
  readonly sightings: readonly Sighting[];
}

export const observe = (trace: Trace, bridge: string): Observation => ({
  bridge,
  families: trace.families,
  links: trace.links,
  sightings: [...trace.sightings()],
});

export interface Journey {
  readonly flow: Flow;
  readonly isReply: boolean;
  readonly from: End;
  readonly to: End;
  /** In the order of the packet's way. */
  readonly seen: readonly Sighting[];
  readonly rules: readonly TracedRule[];
  readonly drop: TracedRule | undefined;
  /** The link by which it left. The bridge itself does not count. */
  readonly exit: string | undefined;
  /** It came from a guest, and was not seen in the bridge. */
  readonly missedBridge: boolean;
  readonly isDelivered: boolean;
  /** The ICMP error that an injected request caused, if it reached the sender's port. */
  readonly report: IcmpError | undefined;
}

/** The start of the names of the links by which frames are injected. */
export const INJECTOR = "cntrace";
/** Offsets in an IP packet without options: identification, both ports, and a ping's identifier. */
const PORT_OFFSETS = { ip: [4, 20, 22, 24], ip6: [40, 42, 44] };

export function marksOf({ protocol, port, from }: Flow): readonly Mark[] {
  if (protocol === "arp") return addressMarks("arp", from.ip);
  const type = ipFamily(from.ip) === 4 ? "ip" : "ip6";
  return PORT_OFFSETS[type].map((offset) => ({ type, offset, bytes: 2, value: port }));
}

/** An ICMP error quotes the request's IP header after 28 bytes. Put these marks last: a filter gives up on a shorter packet. */
export const errorMark = ({ port }: Flow): Mark => ({
  type: "ip",
  offset: 32,
  bytes: 2,
  value: port,
});

/** Marks the packets from the address and those to it. */
export const addressMarks = (type: "ip" | "arp", ip: Ip): readonly Mark[] =>
  (type === "ip" ? [12, 16] : [14, 24]).map((offset) => ({
    type,
    offset,
    bytes: 4,
    value: ipv4ToUint(ip),
  }));

function belongs({ headers, isOutgoing }: Sighting, flow: Flow, isReply: boolean): boolean {
  if (headers.protocol !== flow.protocol) return false;
  // In an ARP flow the guest asks. The node may ask for the guest at the same time.
  if (flow.protocol === "arp" && isOutgoing !== isReply) return false;
  if (isReply) return headers.destinationPort === flow.port;
  return flow.isInjected === true ? headers.id === flow.port : headers.sourcePort === flow.port;
}

export function journeyOf(
  { sightings, bridge, families }: Observation,
  flow: Flow,
  isReply: boolean,
): Journey {
  const [from, to] = isReply ? [flow.to, flow.from] : [flow.from, flow.to];
  const own = sightings.filter((one) => belongs(one, flow, isReply));
  const onLinks = (kind: Sighting["kind"]) =>
    own.filter(
      (one) => one.kind === kind && one.place !== bridge && !one.place.startsWith(INJECTOR),
    );
  // A link may hand the packet to another, as a bond does. The bridge floods a frame whose port it does not know.
  const arrival = onLinks("in").find(({ place }) => place === from.link) ?? onLinks("in")[0];
  const departure = onLinks("out").find(({ place }) => place === to.link) ?? onLinks("out").at(-1);
  const isCopy = ({ toPort }: Sighting) =>
    toPort !== undefined && to.kind !== "remote" && toPort !== to.link;
  const inside = own.filter((one) => one.kind !== "in" && one.kind !== "out" && !isCopy(one));
  const rules = inside.flatMap((one) => one.rules);
  const hasPassed = (hook: RegExp) =>
    inside.some(({ kind, place }) => kind === "pass" && hook.test(place));
  const isLocal = hasPassed(/^(ip6?|arp) input$/);
  // A tc filter can send a packet out before any hook. A rule can send a remote packet to a proxy on the node.
  const isSentOn = hasPassed(/postrouting$/);
  const hasLeft =
    departure === undefined
      ? isSentOn && flow.isWatched === true && inside.at(-1)?.headers.source !== from.ip
      : isSentOn || families.length === 0;
  const missedBridge =
    from.kind === "guest" &&
    families.includes("bridge") &&
    !inside.some(({ place }) => place === "bridge prerouting");
  const hasArrived =
    flow.isHeld === true && !isReply
      ? isLocal || hasPassed(/^ip6? postrouting$/)
      : {
          guest: departure !== undefined && departure.place === to.link,
          node: isLocal,
          remote: isLocal || hasLeft,
        }[to.kind];
  return {
    flow,
    isReply,
    from,
    to,
    seen: [arrival ?? [], inside, (to.kind !== "node" && departure) || []].flat(),
    rules,
    drop: rules.find(({ verdict }) => /^(drop|queue|stolen)$/.test(verdict)),
    exit: to.kind === "node" ? undefined : departure?.place,
    missedBridge,
    report: sightings.find(
      ({ kind, place, headers }) =>
        kind === "out" && place === from.link && headers.report?.id === flow.port,
    )?.headers.report,
    isDelivered: hasArrived && (!missedBridge || flow.isWatched === true),
  };
}

/** Such as `in tap0`, `ip forward (mangle, filter)`, `out eth0`. A packet that was sent again adds no step. */
export function stepsOf({ seen }: Pick<Journey, "seen">): readonly string[] {
  const steps = new Map<string, Set<string>>();
  let tables = new Set<string>();
  for (const { kind, place } of seen) {
    const name = kind === "in" || kind === "out" ? `${kind} ${place}` : place;
    if (kind === "table") tables.add(place);
    else steps.set(name, (tables = steps.get(name) ?? new Set()));
  }
  return [...steps].map(([name, visited]) =>
    visited.size === 0 ? name : `${name} (${[...visited].join(", ")})`,
  );
}
