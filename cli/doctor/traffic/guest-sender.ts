// Sends the probes of a running guest under a trace, and waits for their ends.

import { OUTSIDE } from "#broker/firewall/paths.ts";
import { type Mac, macFromBytes, parseMac } from "#core/address/address.ts";
import { asError } from "#core/errors.ts";
import type { Millis } from "#core/time.ts";
import { routeReplies } from "./ask-guest.ts";
import { exchange } from "./exchange.ts";
import { type GuestNetwork, OUTSIDE_IPV6, type Probe } from "./guest-probes.ts";
import { type Injector, SEQUENCE, openInjector } from "./inject.ts";
import { type Observation, errorMark, journeyOf, marksOf, observe } from "./journey.ts";
import { nodeNamespace } from "./namespace.ts";
import type { RunningGuest } from "./running-guest.ts";
import { poll } from "./socket.ts";
import { ANSWER_LIMIT } from "./test-paths.ts";
import { startTrace } from "./trace.ts";

/** For a packet that stays on the node. */
const LOCAL_LIMIT: Millis = 250;
/** How long each try waits for an answer from this end. A DNS server may have to ask others first. */
const LIMITS: Readonly<Record<string, readonly Millis[]>> = {
  target: [LOCAL_LIMIT, ANSWER_LIMIT],
  dns: [LOCAL_LIMIT, 2_000],
};
const REMOTE_MAC = macFromBytes(Buffer.of(2, 0, 0, 0, 0, 1));

export interface Sender extends AsyncDisposable {
  /** Why the probe cannot be sent. */
  obstacle(probe: Probe): Error | undefined;
  /** Sends the probes, and repeats those that get no answer. */
  send(probes: readonly Probe[]): Promise<Observation>;
}

/** `probes` are all that may be sent. */
export async function openSender(
  guest: RunningGuest,
  { bridge, target }: GuestNetwork,
  uplink: string | undefined,
  probes: readonly Probe[],
): Promise<Sender> {
  await using undo = new AsyncDisposableStack();
  const open = (link: string, mac: Mac): Promise<Injector | Error> =>
    openInjector(link, mac).then((one) => undo.use(one), asError);
  const [fromPort, fromUplink] = await Promise.all([
    open(guest.port.ifname, guest.mac),
    uplink === undefined ? undefined : open(uplink, REMOTE_MAC),
  ]);
  // The sequence number still finds a segment whose addresses NAT has changed.
  const held = [
    `ip daddr ${OUTSIDE}`,
    `ip6 daddr ${OUTSIDE_IPV6}`,
    ...(target === undefined ? [] : routeReplies(target.ip)),
    ...probes
      .filter(({ isHeld }) => isHeld)
      .map(({ port }) => `ip id ${port} tcp sequence ${SEQUENCE}`),
  ];
  const marks = [
    ...probes.flatMap(marksOf),
    ...probes.filter(({ isInjected }) => isInjected).map(errorMark),
  ];
  const entries = [guest.port.ifname, ...(uplink === undefined ? [] : [uplink])];
  const trace = undo.use(await startTrace({ marks, entries, held }));
  const injectorOf = ({ from, isHeld, names }: Probe): Injector | Error | undefined => {
    if (isHeld === true && !trace.families.includes(names.family === 6 ? "ip6" : "ip"))
      return new Error("the kernel cannot trace: that needs nft and Linux 5.12");
    return { guest: fromPort, remote: fromUplink, node: undefined }[from.kind];
  };
  const obstacle = (probe: Probe): Error | undefined => {
    const injector = injectorOf(probe);
    return injector instanceof Error ? injector : undefined;
  };
  async function sendOne(probe: Probe, flag?: "reset"): Promise<void> {
    const injector = injectorOf(probe);
    const own = { namespace: nodeNamespace, ip: probe.from.ip, mtu: bridge.mtu };
    const to = probe.from.kind === "guest" ? parseMac(bridge.address ?? "") : undefined;
    if (injector === undefined)
      await exchange(own, probe.to, { protocol: "icmp", port: probe.port }, 0);
    else if (!(injector instanceof Error)) injector.send(probe, to, flag);
  }
  const look = (): Observation => observe(trace, bridge.ifname);
  async function send(some: readonly Probe[]): Promise<Observation> {
    const sent = some.filter((probe) => obstacle(probe) === undefined);
    const unfinished = (seen: Observation) => sent.filter((probe) => !hasEnded(probe, seen));
    // A link drops frames until the kernel has seen its carrier, and one lost packet is no fault.
    for (const attempt of [0, 1]) {
      const open = unfinished(look());
      if (open.length === 0) break;
      const limit = Math.max(
        ...open.map(({ names }) => LIMITS[names.to]?.[attempt] ?? LOCAL_LIMIT),
      );
      await Promise.all(open.map((probe) => sendOne(probe)));
      await poll(limit, () => unfinished(look()).length === 0 || undefined);
      await trace.settle();
    }
    const seen = look();
    // The target must not keep a half-open connection.
    for (const probe of sent)
      if (probe.protocol === "tcp" && probe.isHeld !== true) await sendOne(probe, "reset");
    return seen;
  }
  const kept = undo.move();
  return { obstacle, send, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

function hasEnded(probe: Probe, seen: Observation): boolean {
  const [request, reply] = [journeyOf(seen, probe, false), journeyOf(seen, probe, true)];
  const last = probe.isHeld === true || !request.isDelivered ? request : reply;
  // The broker may be about to correct its guards or a neighbour entry.
  const isDropped = last.drop !== undefined && !last.drop.table.startsWith("bridge cocoon-net");
  const isHeld = probe.isHeld === true && last.isDelivered;
  return reply.isDelivered || isDropped || isHeld || request.report !== undefined;
}
