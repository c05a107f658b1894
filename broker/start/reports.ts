// Gathers what the node says about itself: its problems, its gauges and its status.

import { statfs } from "node:fs/promises";
import type { StatusAnswer } from "#api/contract.ts";
import type { Problem } from "#api/problems.ts";
import { poolView } from "#broker/api/views.ts";
import { howToEnlarge } from "#broker/addresses/new-block.ts";
import { identityOf } from "#broker/setup/node-pool.ts";
import type { Observed } from "#broker/telemetry/metrics.ts";
import { withHolders } from "#broker/telemetry/problem-holders.ts";
import { type ProblemSources, listProblems } from "#broker/telemetry/problems.ts";
import { unacceptedOffers, watchRefusals } from "#broker/telemetry/refusals.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import type { Cluster } from "./cluster.ts";
import type { Dhcp } from "./dhcp.ts";
import type { Network } from "./network.ts";
import type { Host } from "./open.ts";

interface Reporting {
  readonly network: Pick<Network, "poolFile">;
  readonly cluster: Cluster;
  readonly dhcp: Dhcp;
  readonly problems: () => Promise<Problem[]>;
}

export const enlargeOf = ({ served, config }: Host): ReturnType<typeof howToEnlarge> =>
  howToEnlarge(served.recorded, config.store !== undefined, config.kubernetes);

export function problemsOf(
  node: Host,
  cluster: () => ProblemSources["cluster"],
): () => Promise<Problem[]> {
  const { health, history, served, clock } = node;
  const { ledger } = node.services;
  const refused = watchRefusals(
    node.telemetry,
    () => clock.now(),
    (mac) => ledger.heldByGuest(mac).length > 0,
  );
  const list = async () =>
    listProblems({
      changed: await served.differences(),
      health,
      pool: poolView(ledger, node.pool),
      forecast: history.forecast(),
      enlarge: enlargeOf(node),
      isGrowing: provisioningOf(served.recorded)?.growing === true,
      cluster: cluster(),
      refused: [
        ...refused(),
        ...unacceptedOffers(ledger.offers.all(), node.services.guards.portOf, clock.now()),
      ],
      history: history.problem(),
      disk: await diskOf(node.config.stateDir),
      now: clock.now() + clock.ahead(),
    });
  return async () => withHolders(await list(), ledger, node.services.guards.portOf);
}

/** A disk that fails is reported by the ledger. */
async function diskOf(folder: string): Promise<ProblemSources["disk"]> {
  const found = await statfs(folder).catch(() => undefined);
  return found?.blocks ? { folder, freeBytes: found.bavail * found.bsize } : undefined;
}

export function gaugesOf(
  { since, clock, services, served, pool, health }: Host,
  { dhcp, cluster }: Reporting,
): Observed {
  const { ledger } = services;
  const { name, free, offered, leased, cooling, quarantined, reserved, available, blocks } =
    poolView(ledger, pool);
  const states = { free, offered, leased, cooling, quarantined };
  let activeGuestLeases = 0;
  for (const { state, owner } of ledger.leases())
    if (state === "leased" && owner?.kind === "guest") activeGuestLeases++;
  return {
    since: since + clock.ahead(),
    isGrowing: provisioningOf(served.recorded)?.growing === true,
    pools: [
      { pool: name, available, states: { ...states, ...(reserved !== undefined && { reserved }) } },
    ],
    blocks: 1 + (blocks?.length ?? 0),
    activeGuestLeases,
    dhcpReceived: dhcp.server.counters.received,
    dhcpDropped: dhcp.server.counters.dropped,
    spoolDepth: services.spoolDepth(),
    serving: health.unfit === undefined,
    warnings: health.warned(),
    rogueServers: dhcp.rogues.servers().length,
    cluster: cluster.membership?.view(),
  };
}

export async function reportOf(
  host: Host,
  node: Reporting,
): Promise<Omit<StatusAnswer, "serving" | "notServing" | "pool" | "pools">> {
  const { config, served, history, bootId, since, clock, health, services } = host;
  const changed = (await served.differences()).map((text) => `${config.poolFile}: ${text}`);
  const { setup, warnings } = health.view();
  const cluster = node.cluster.membership?.view();
  return {
    ...identityOf(node.network.poolFile, config, bootId),
    ...(served.recorded.ipv6Prefix && { ipv6Prefix: served.recorded.ipv6Prefix }),
    since: since + clock.ahead(),
    setup,
    warnings: [...warnings, ...changed],
    problems: await node.problems(),
    forecast: history.forecast(),
    enlarge: enlargeOf(host).next,
    rogueServers: [...node.dhcp.rogues.servers()],
    ...(cluster === undefined ? {} : { cluster }),
    ledger: {
      ...health.ledgerView(),
      durability: config.durability,
      records: services.ledger.size,
    },
  };
}
