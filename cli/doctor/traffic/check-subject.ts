// doctor --traffic SUBJECT: finds the running VM or pod that the subject names, and tests or watches each of its addresses.

import type { ApiClient } from "#api/client.ts";
import { readLinks } from "#broker/linux/link-facts.ts";
import { gatewayOf, managesIptables, readServedPool } from "#broker/setup/node-pool.ts";
import type { Config } from "#config/load.ts";
import { type Ip, ip as toIp, ipFamily, parseIp } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";
import { shellWord } from "#core/shell-word.ts";
import { checkGuest } from "./check-guest.ts";
import { resolveTarget } from "./check-traffic.ts";
import type { PathFinding } from "./path-finding.ts";
import { type RunningGuest, findGuest } from "./running-guest.ts";
import { watchGuest } from "./watch.ts";

/** Addresses are tested one after the other, and each may take 1.5 s. */
const MAX_ADDRESSES = 3;

export interface SubjectTest {
  readonly subject: string;
  readonly to?: string | undefined;
  /** Seconds. */
  readonly watch?: number | undefined;
  readonly dnsServers: readonly Ip[];
  readonly signal: AbortSignal;
}

export async function checkSubject(
  config: Config,
  client: ApiClient,
  test: SubjectTest,
): Promise<readonly PathFinding[]> {
  const target = test.to === undefined ? undefined : await resolveTarget(test.to);
  if (target !== undefined && ipFamily(target.ip) === 6)
    throw new BrokerError("invalid-request", "a subject is tested towards an IPv4 server only", {
      hint: `to test from temporary guests: cocoon-net doctor --to ${shellWord(test.to ?? "")}`,
    });
  const [status, file, links] = await Promise.all([
    client.status(),
    readServedPool(config.poolFile),
    readLinks(),
  ]);
  const bridge = links.find(({ ifname }) => ifname === status.bridge);
  if (bridge === undefined)
    throw new BrokerError("not-ready", `there is no bridge ${status.bridge} here`, {
      hint: "run cocoon-net doctor on the node",
    });
  const guests = await guestsOf(client, test, bridge.ifname);
  const findings: PathFinding[] = [];
  for (const guest of guests) {
    const gateway = gatewayOf(file, guest.ip);
    const [own, router] = await Promise.all(
      [guest.ip, gateway].map(async (ip) => parseIp((await client.address(ip)).ipv6 ?? "")),
    );
    const network = {
      bridge,
      gateway,
      twins: own && router && { guest: own, gateway: router },
      target,
      usesNat: managesIptables(file, config),
      dnsServers: test.dnsServers,
      hostName: /^(.*[a-z].*):\d+$/i.exec(test.to ?? "")?.[1],
      // Such a guest may have its default route on another interface.
      hasOtherLinks: guests.length > 1 || (guest.cni?.ifname ?? "eth0") !== "eth0",
    };
    findings.push(
      ...(test.watch === undefined
        ? await checkGuest(guest, network)
        : await watchGuest(guest, network, test.watch, test.signal)),
    );
  }
  return findings;
}

async function guestsOf(
  client: ApiClient,
  { subject, watch }: SubjectTest,
  bridge: string,
): Promise<readonly RunningGuest[]> {
  const { holdings } = await client.history({ subject, only: "holdings" });
  const held = holdings
    .filter(({ ended }) => ended === undefined)
    .map(({ ip }) => toIp(ip))
    .filter((ip) => ipFamily(ip) === 4);
  if (held.length > (watch === undefined ? MAX_ADDRESSES : 1))
    throw new BrokerError(
      "invalid-request",
      `${subject} names ${held.length} addresses: ${held.join(", ")}`,
      {
        hint: `name one of them: cocoon-net doctor --traffic ${held[0]}`,
      },
    );
  const found = await Promise.all(
    held.map(async (ip) => {
      const { lease } = await client.address(ip);
      return lease && findGuest(lease, bridge);
    }),
  );
  const guests = found.filter((guest) => guest !== undefined);
  if (guests.length > 0) return guests;
  const reason =
    held.length === 0
      ? "has no IPv4 lease on this node"
      : "has a lease, but no port on this node: it is not running";
  throw new BrokerError("unknown-lease", `${subject} ${reason}`, {
    hint: `cocoon-net why ${shellWord(subject)}`,
  });
}
