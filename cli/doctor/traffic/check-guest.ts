// doctor --traffic SUBJECT: follows packets from the port of a running VM or pod, and packets towards it.

import { randomInt } from "node:crypto";
import { OUTSIDE } from "#broker/firewall/paths.ts";
import { lookUpRoute, untracked } from "#broker/linux/host-settings.ts";
import type { LinkFacts } from "#broker/linux/link-facts.ts";
import { type Ip, ip, macFromBytes, parseMac } from "#core/address/address.ts";
import { asError } from "#core/errors.ts";
import { problemOf } from "#core/problems/table.ts";
import { filterPath, findCause, routeOf } from "./causes.ts";
import { type Remote, exchange } from "./exchange.ts";
import { type Injector, SEQUENCE, openInjector } from "./inject.ts";
import { type End, type Flow, type Observation, journeyOf, marksOf, observe } from "./journey.ts";
import { nodeNamespace } from "./namespace.ts";
import { ARP_PORT } from "./packet.ts";
import { type PathFinding, faultFinding, pathFinding, withSteps } from "./path-finding.ts";
import { describeExchange } from "./paths.ts";
import type { RunningGuest } from "./running-guest.ts";
import { poll } from "./socket.ts";
import { portState, untracedRule } from "./suspects.ts";
import { ANSWER_LIMIT, OWN_PORTS } from "./test-paths.ts";
import { startTrace } from "./trace.ts";

const HTTPS = 443;
/** Reserved for documentation (RFC 9637), so no host has it. */
const OUTSIDE_IPV6 = ip("3fff::213");
/** Milliseconds for a packet that stays on the node. */
const LOCAL_LIMIT = 250;
const REMOTE_MAC = macFromBytes(Buffer.of(2, 0, 0, 0, 0, 1));

export interface GuestNetwork {
  readonly bridge: LinkFacts;
  readonly gateway: Ip;
  readonly twins?: { readonly guest: Ip; readonly gateway: Ip } | undefined;
  readonly target: Remote | undefined;
  /** The node translates guests' addresses. */
  readonly usesNat: boolean;
}

interface Probe extends Flow {
  readonly names: { readonly from: string; readonly to: string; readonly family?: 6 };
}

export async function checkGuest(
  guest: RunningGuest,
  network: GuestNetwork,
): Promise<readonly PathFinding[]> {
  const { bridge, gateway, twins } = network;
  const exitTo = async (to: Ip, from: Ip): Promise<string | undefined> =>
    (await lookUpRoute({ from, to, entry: "" })).exit || undefined;
  const uplink = await exitTo(OUTSIDE, gateway);
  const ipv6Uplink = twins && (await exitTo(OUTSIDE_IPV6, twins.gateway));
  const probes = probesOf(guest, network, uplink, ipv6Uplink);
  const entries = [guest.port.ifname, ...(uplink === undefined ? [] : [uplink])];
  await using undo = new AsyncDisposableStack();
  const open = (link: string, mac: RunningGuest["mac"]): Promise<Injector | Error> =>
    openInjector(link, mac).then((one) => undo.use(one), asError);
  const [fromPort, fromUplink] = await Promise.all([
    open(guest.port.ifname, guest.mac),
    uplink === undefined ? undefined : open(uplink, REMOTE_MAC),
  ]);
  // The sequence number still finds a segment whose addresses NAT has changed.
  const held = [
    `ip daddr ${OUTSIDE}`,
    `ip6 daddr ${OUTSIDE_IPV6}`,
    ...probes
      .filter(({ isHeld }) => isHeld)
      .map(({ port }) => `ip id ${port} tcp sequence ${SEQUENCE}`),
  ];
  const trace = undo.use(await startTrace({ marks: probes.flatMap(marksOf), entries, held }));
  const injectorOf = ({ from, isHeld, names }: Probe): Injector | Error | undefined => {
    if (isHeld === true && !trace.families.includes(names.family === 6 ? "ip6" : "ip"))
      return new Error("the kernel cannot trace: that needs nft and Linux 5.12");
    return { guest: fromPort, remote: fromUplink, node: undefined }[from.kind];
  };
  const send = (probe: Probe, flag?: "reset"): Promise<unknown> | void => {
    const injector = injectorOf(probe);
    const own = { namespace: nodeNamespace, ip: probe.from.ip, mtu: bridge.mtu };
    if (injector === undefined)
      return exchange(own, probe.to, { protocol: "icmp", port: probe.port }, 0);
    if (!(injector instanceof Error))
      injector.send(
        probe,
        probe.from.kind === "guest" ? parseMac(bridge.address ?? "") : undefined,
        flag,
      );
  };
  const look = () => observe(trace, bridge.ifname);
  const sent = probes.filter((probe) => !(injectorOf(probe) instanceof Error));
  // A link drops frames until the kernel has seen its carrier, and one lost packet is no fault.
  const unfinished = (seen: Observation) => sent.filter((probe) => !hasEnded(probe, seen));
  for (const isRepeat of [false, true]) {
    const open = unfinished(look());
    const isFar = isRepeat && open.some(({ names }) => names.to === "target");
    await Promise.all(open.map(async (probe) => send(probe)));
    await poll(
      isFar ? ANSWER_LIMIT : LOCAL_LIMIT,
      () => unfinished(look()).length === 0 || undefined,
    );
    await trace.settle();
  }
  const seen = look();
  // The target must not keep a half-open connection.
  for (const probe of sent)
    if (probe.protocol === "tcp" && probe.isHeld !== true) void send(probe, "reset");
  return await Promise.all(
    probes.map(async (probe) => {
      const injector = injectorOf(probe);
      return injector instanceof Error
        ? unsent(probe, injector, guest, network, seen)
        : judge(probe, network, seen);
    }),
  );
}

function probesOf(
  guest: RunningGuest,
  { bridge, gateway, target, twins }: GuestNetwork,
  uplink: string | undefined,
  ipv6Uplink: string | undefined,
): readonly Probe[] {
  const ends = {
    guest: { kind: "guest", ip: guest.ip, mac: guest.mac, link: guest.port.ifname },
    gateway: { kind: "node", ip: gateway },
    node: { kind: "node", ip: gateway },
    outside: { kind: "remote", ip: OUTSIDE, link: uplink },
    target: { kind: "remote", ip: target?.ip ?? OUTSIDE },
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
  return [
    probe("guest", "gateway", { protocol: "arp", port: ARP_PORT, isInjected: false }),
    probe("guest", "gateway", {}),
    probe("guest", "gateway", { size: bridge.mtu }),
    probe("node", "guest", {}),
    target === undefined
      ? probe("guest", "outside", held)
      : probe("guest", "target", { protocol: "tcp", serverPort: target.port ?? 0 }),
    ...(target === undefined && uplink !== undefined ? [probe("outside", "guest", held)] : []),
    ...[probe("guest", "gateway", {}), probe("node", "guest", {})].flatMap(overIpv6),
    ...(ipv6Uplink === undefined ? [] : overIpv6(probe("guest", "outside", { isHeld: true }))),
  ];
}

function hasEnded(probe: Probe, seen: Observation): boolean {
  const [request, reply] = [journeyOf(seen, probe, false), journeyOf(seen, probe, true)];
  const last = probe.isHeld === true || !request.isDelivered ? request : reply;
  // The broker may be about to correct its guards or a neighbour entry.
  const isDropped = last.drop !== undefined && !last.drop.table.startsWith("bridge cocoon-net");
  return reply.isDelivered || isDropped || (probe.isHeld === true && last.isDelivered);
}

async function judge(
  probe: Probe,
  { usesNat }: GuestNetwork,
  seen: Observation,
): Promise<PathFinding> {
  const [request, reply] = [journeyOf(seen, probe, false), journeyOf(seen, probe, true)];
  const { names, isHeld = false } = probe;
  const what = describeExchange(probe);
  const done = (finding: PathFinding) => withSteps(finding, request, reply);
  if (isHeld && request.isDelivered) {
    const isUntranslated =
      usesNat &&
      names.family !== 6 &&
      probe.from.kind === "guest" &&
      request.seen.at(-1)?.headers.source === probe.from.ip;
    const fault =
      isUntranslated &&
      (await untracked([filterPath(request, await routeOf(request, seen.bridge))]));
    return done(
      fault
        ? faultFinding(names, what, { ...fault, why: `inferred: ${fault.why}`, isInferred: true })
        : pathFinding(
            names,
            "passes",
            `${what}, up to the node's exit; the test held it back there`,
          ),
    );
  }
  const isRefused = reply.seen.some(({ headers }) => headers.isReset === true);
  // Without a trace, a reply to the node is seen only on the port.
  const isAnswered =
    reply.isDelivered ||
    (probe.from.kind === "node" && reply.seen.length > 0 && seen.families.length === 0);
  if (isAnswered && !isRefused) return done(pathFinding(names, "passes", what));
  // A guest need not answer pings.
  if (probe.to.kind === "guest" && request.isDelivered && reply.seen.length === 0)
    return done(
      pathFinding(names, "passes", `${what}, up to its port; the guest itself did not answer`),
    );
  const cause = await findCause(probe, seen);
  if (cause.isOurs)
    return done(pathFinding(names, "blocked", `by the broker's settings: ${cause.why}`));
  // Many hosts admit no new connection from outside on purpose.
  const isClosedHost =
    probe.from.kind === "remote" &&
    /dropped (in|at)/.test(cause.why) &&
    !cause.why.includes(probe.to.ip);
  return done(faultFinding(names, what, isClosedHost ? { ...cause, severity: "warning" } : cause));
}

/** Where a packet cannot be sent, the port and the rules are read. */
async function unsent(
  probe: Probe,
  error: Error,
  guest: RunningGuest,
  { bridge }: GuestNetwork,
  seen: Observation,
): Promise<PathFinding> {
  const request = journeyOf(seen, probe, false);
  const fault =
    (await portState(guest.port, bridge)) ??
    (probe.protocol === "arp" || probe.names.family === 6
      ? undefined
      : await untracedRule(filterPath(request, await routeOf(request, seen.bridge)), false));
  const what = `${describeExchange(probe)} was not sent (${error.message})`;
  return fault === undefined
    ? faultFinding(probe.names, what, problemOf("path/unsent"), "skipped")
    : faultFinding(probe.names, what, {
        ...fault,
        why: `inferred: ${fault.why}`,
        isInferred: true,
      });
}
