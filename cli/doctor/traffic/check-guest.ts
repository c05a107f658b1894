// doctor --traffic SUBJECT: follows packets from the port of a running VM or pod and towards it, and asks the guest itself.

import { OUTSIDE } from "#broker/firewall/paths.ts";
import { lookUpRoute, untracked } from "#broker/linux/host-settings.ts";
import { uplinkFault } from "#broker/linux/uplink.ts";
import { type Ip, parseMac } from "#core/address/address.ts";
import type { Report } from "#core/problems/row.ts";
import { problemOf } from "#core/problems/table.ts";
import {
  type Gateway,
  answersArp,
  askForRoute,
  connectFromInside,
  silentGuest,
} from "./ask-guest.ts";
import { filterPath, findCause, policyOf, routeOf } from "./causes.ts";
import {
  type GuestNetwork,
  OUTSIDE_IPV6,
  type Probe,
  type SizeProbes,
  probesOf,
} from "./guest-probes.ts";
import { type Sender, openSender } from "./guest-sender.ts";
import { type Journey, type Observation, journeyOf } from "./journey.ts";
import { mayUseOtherNetwork } from "./other-networks.ts";
import { dnsCodeName, isDnsAnswer } from "./packet.ts";
import {
  type PathFinding,
  faultFinding,
  pathFinding,
  untested,
  withSteps,
} from "./path-finding.ts";
import { describeExchange } from "./paths.ts";
import type { RunningGuest } from "./running-guest.ts";
import { portState, untracedRule } from "./suspects.ts";

/** The IP and TCP headers, which an MSS leaves out. */
const HEADER_BYTES = 40;
/** Every IPv4 link carries this much (RFC 791). */
const LEAST_MTU = 68;

interface GuestTest {
  readonly guest: RunningGuest;
  readonly network: GuestNetwork;
  readonly gateway: Gateway;
  readonly sender: Sender;
}

export async function checkGuest(
  guest: RunningGuest,
  network: GuestNetwork,
): Promise<readonly PathFinding[]> {
  const { bridge, twins } = network;
  const exitTo = async (to: Ip, from: Ip): Promise<string | undefined> =>
    (await lookUpRoute({ from, to, entry: "" })).exit || undefined;
  const uplink = await exitTo(OUTSIDE, network.gateway);
  const ipv6Uplink = twins && (await exitTo(OUTSIDE_IPV6, twins.gateway));
  const { first, sized } = probesOf(guest, network, uplink, ipv6Uplink);
  const all = [...first, ...sized.flatMap(({ small, large }) => [small, ...large])];
  await using sender = await openSender(guest, network, uplink, all);
  const gateway = { ip: network.gateway, mac: parseMac(bridge.address ?? "") ?? guest.mac };
  const test = { guest, network, gateway, sender };
  // A policy opens a domain's addresses when the VM looks the name up.
  const isLookUp = ({ names }: Probe): boolean =>
    network.hostName !== undefined && names.to === "dns";
  await sender.send(first.filter(isLookUp));
  const seen = await sender.send(first.filter((probe) => !isLookUp(probe)));
  const rows = await Promise.all(
    first.map(async (probe) => {
      const finding = await judge(probe, test, seen);
      if (finding.result !== "passes" || probe.names.family === 6) return [finding];
      if (probe.from.kind === "node") return [finding, await checkRoute(test)];
      if (probe.names.to !== "target") return [finding];
      const mss = journeyOf(seen, probe, true).seen.findLast(({ headers }) => headers.mss)?.headers
        .mss;
      const size = Math.min(bridge.mtu, (mss ?? Infinity) + HEADER_BYTES);
      const large = await checkSize(sized, Math.max(size, LEAST_MTU), test);
      return [finding, large, ...(await checkFromInside(test))];
    }),
  );
  const podDns = untested(
    { from: guest.ip, to: "dns" },
    "a container gets its DNS servers from its runtime; --watch shows its queries",
  );
  return withSpareDns([...rows.flat(), ...(guest.cni?.isVm === false ? [podDns] : [])], guest);
}

/** While one server answers, the failure of another only slows the VM down. A VM without DHCP may use other servers. */
function withSpareDns(rows: readonly PathFinding[], { cni }: RunningGuest): readonly PathFinding[] {
  const hasDns = rows.some(({ to, result }) => to === "dns" && result === "passes");
  return rows.map((row) =>
    row.to === "dns" && row.state === "problem" && (hasDns || (cni && row.inferred !== false))
      ? { ...row, state: "warning" }
      : row,
  );
}

/** The other probes do not use the guest's routes. */
async function checkRoute({ guest, network, gateway }: GuestTest): Promise<PathFinding> {
  const { target, bridge } = network;
  const exit =
    target && (await lookUpRoute({ from: guest.ip, to: target.ip, entry: bridge.ifname })).exit;
  // A guest reaches its neighbours and the node without a default route.
  const source = target !== undefined && exit && exit !== bridge.ifname ? target.ip : OUTSIDE;
  const names = { from: guest.ip, to: "gateway" };
  const what = "its own route";
  const answer = await askForRoute(guest, gateway, source);
  if (answer === "routed") return pathFinding(names, "passes", `${what} to other hosts`);
  if (answer === "silent") {
    const remedy =
      "if the guest has no network, check its netmask, routes and firewall from inside";
    return { ...untested(names, `${what}: the guest answers only ARP`), remedy };
  }
  if (network.hasOtherLinks || (await mayUseOtherNetwork(guest, source)))
    return untested(names, `${what}: the guest may use another of its interfaces`);
  const key = answer === "unrouted" ? "path/guest-route" : "path/guest-route-unsure";
  const fault = problemOf(key, {
    source: source === OUTSIDE ? "other hosts" : source,
    gateway: gateway.ip,
  });
  return faultFinding(names, what, inferred(fault));
}

/** The path to the target works, so a pod that cannot connect is stopped by its own rules or routes. */
async function checkFromInside({ guest, network }: GuestTest): Promise<readonly PathFinding[]> {
  const outcome = network.target && (await connectFromInside(guest, network.target));
  if (outcome === undefined) return [];
  const [names, what] = [{ from: guest.ip, to: "target" }, "TCP from inside the container"];
  if (outcome.error === undefined) return [pathFinding(names, "passes", what)];
  const fault = problemOf("path/guest-inside", {
    error: outcome.error,
    netns: guest.cni?.netns ?? "",
  });
  return [faultFinding(names, what, inferred(fault))];
}

/** Sends the target the largest packet that TCP would send. A router's report of a smaller MTU leads to a smaller packet. */
async function checkSize(
  [kind, ...otherKinds]: readonly SizeProbes[],
  largest: number,
  test: GuestTest,
): Promise<PathFinding> {
  const names = { from: test.guest.ip, to: "target" };
  if (kind === undefined)
    return untested(names, "large packets: the target answers neither pings nor a SYN with data");
  let size = largest;
  for (const spare of kind.large) {
    const probe = { ...spare, size };
    const seen = await test.sender.send([kind.small, probe]);
    if (!journeyOf(seen, kind.small, true).isDelivered) break;
    const smaller = journeyOf(seen, probe, false).report?.mtu ?? 0;
    if (smaller < LEAST_MTU || smaller >= size || spare === kind.large.at(-1))
      return judge(probe, test, seen);
    size = smaller;
  }
  return checkSize(otherKinds, largest, test);
}

const inferred = (fault: Report) => ({ ...fault, why: `inferred: ${fault.why}`, isInferred: true });

const describe = (probe: Probe): string =>
  probe.names.to === "dns" ? `DNS query to ${probe.to.ip}` : describeExchange(probe);

async function judge(probe: Probe, test: GuestTest, seen: Observation): Promise<PathFinding> {
  const { names } = probe;
  const what = describe(probe);
  if (names.to === "dns" && /^(127|0)\./.test(probe.to.ip))
    return faultFinding(names, what, problemOf("path/dns-loopback"));
  const error = test.sender.obstacle(probe);
  if (error !== undefined) return unsent(probe, error, test, seen);
  const [request, reply] = [journeyOf(seen, probe, false), journeyOf(seen, probe, true)];
  const done = (finding: PathFinding) => withSteps(finding, request, reply);
  if (probe.isHeld === true && request.isDelivered) {
    const fault = await faultAtExit(request, test.network, seen);
    return done(
      fault
        ? faultFinding(names, what, inferred(fault))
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
  const code = reply.seen.at(-1)?.headers.dnsCode ?? 0;
  const [resolver] = request.rules.flatMap((rule) => policyOf(rule, "resolve") ?? []);
  if (isAnswered && code !== 0 && isDnsAnswer(code) && resolver !== undefined)
    return done(pathFinding(names, "blocked", `the policy ${resolver} resolves only its domains`));
  // The node has found the target's name, so the VM's server must find it too.
  if (isAnswered && (test.network.hostName === undefined ? !isDnsAnswer(code) : code !== 0))
    return done(
      faultFinding(names, what, problemOf("path/dns-error", { code: dnsCodeName(code) })),
    );
  // A reset is an answer to a padded SYN.
  if (isAnswered && (!isRefused || probe.size !== undefined))
    return done(pathFinding(names, "passes", what));
  if (probe.to.kind === "guest" && request.isDelivered && reply.seen.length === 0)
    return done(await withoutPing(probe, test));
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

/** What would stop a packet that the test held back: missing NAT, a dead link or a dead router. */
async function faultAtExit(
  request: Journey,
  { usesNat }: GuestNetwork,
  { bridge, links }: Observation,
): Promise<Report | undefined> {
  if (request.from.kind !== "guest" || request.to.ip !== OUTSIDE) return undefined;
  const route = await routeOf(request, bridge);
  const isUntranslated = usesNat && request.seen.at(-1)?.headers.source === request.from.ip;
  const link = links.find(({ ifname }) => ifname === route.exit);
  return (
    (isUntranslated ? await untracked([filterPath(request, route)]) : undefined) ??
    (link && (await uplinkFault(link, route)))
  );
}

/** A guest need not answer pings, but it must answer ARP. */
async function withoutPing({ names }: Probe, { guest, gateway }: GuestTest): Promise<PathFinding> {
  if (names.family === 6) return untested(names, "ping reached its port; the guest did not answer");
  return (await answersArp(guest, gateway))
    ? pathFinding(names, "passes", "ARP; the guest ignores pings")
    : faultFinding(names, "ping", inferred(await silentGuest(guest.port.ifname, guest.ip)));
}

/** Where a packet cannot be sent, the port and the rules are read. */
async function unsent(
  probe: Probe,
  error: Error,
  { guest, network }: GuestTest,
  seen: Observation,
): Promise<PathFinding> {
  const request = journeyOf(seen, probe, false);
  const fault =
    (await portState(guest.port, network.bridge)) ??
    (probe.protocol === "arp" || probe.names.family === 6
      ? undefined
      : await untracedRule(filterPath(request, await routeOf(request, seen.bridge)), false));
  const what = `${describe(probe)} was not sent (${error.message})`;
  return fault === undefined
    ? faultFinding(probe.names, what, problemOf("path/unsent"), "skipped")
    : faultFinding(probe.names, what, inferred(fault));
}
