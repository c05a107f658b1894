// Joins the steps of moves on this node, and the return of unused addresses, to its ledger, its pool and its cloud.

import type { Ip } from "#core/address/address.ts";
import type { NodeSite } from "#core/address/node-site.ts";
import { singlePrefix } from "#core/address/prefix.ts";
import type { Pool } from "#core/address/range.ts";
import { inWords } from "#core/errors.ts";
import type { BusinessEvent } from "#core/events.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { Change } from "#core/ledger/record.ts";
import { isCloud } from "#core/platforms.ts";
import type { Clock, LinkWitness } from "#core/ports.ts";
import { MINUTE } from "#core/time.ts";
import { machineOf } from "#cluster/machine-record.ts";
import { singleOn } from "#cluster/moves/cloud-part.ts";
import { openCloudHands } from "#cluster/reclaim/cloud-hands.ts";
import type { Config } from "#config/load.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import type { AddressOwner } from "#broker/addresses/owner.ts";
import type { Leasing } from "#broker/leasing/writer.ts";
import type { DepartureList } from "#broker/moves/departures.ts";
import type { FetchAddress } from "#broker/moves/fetch-address.ts";
import type { Joined } from "#broker/cluster/joined.ts";
import type { LeaseMirror } from "#broker/cluster/lease-mirror.ts";
import type { MovePolicies } from "#broker/moves/move-policy.ts";
import type { MovePorts } from "#broker/moves/move-ports.ts";
import { moveReports } from "#broker/moves/move-reports.ts";
import { type Moves, createMoves } from "#broker/moves/moves.ts";
import type { RollbackWatch } from "#broker/moves/notice-rollback.ts";
import { ownInCloud } from "#broker/moves/own-in-cloud.ts";
import { type Returns, returnUnused } from "#broker/moves/return-addresses.ts";
import type { PeerFeedOptions } from "#broker/cluster/peer-feed.ts";
import type { SelfFence } from "#broker/cluster/self-fence.ts";
import type { StoreLink } from "#broker/cluster/store-link.ts";

const MOVED = "moved-addresses";
/** The cloud changes an interface within a minute. */
const DETACH_LIMIT = 2 * MINUTE;

export interface MovingNode {
  readonly config: Pick<Config, "follow" | "bgp" | "stateDir">;
  readonly recorded: PoolFile;
  readonly served: { readonly recorded: PoolFile };
  readonly pool: Pool;
  readonly owner: Pick<AddressOwner, "write" | "settle">;
  readonly services: {
    readonly ledger: Ledger;
    readonly leasing: Leasing;
    onCommit(action: (changes: readonly Change[]) => void): void;
  };
  readonly ports: MovePorts;
  readonly policies: MovePolicies;
  readonly site: () => Promise<NodeSite>;
  /** Absent where the store is not the source of the routes between nodes. */
  readonly peers?: PeerFeedOptions | undefined;
  /** Absent in a cloud. */
  readonly link?: LinkWitness | undefined;
  readonly clock: Clock & { ahead(): number };
  readonly health: Health;
  readonly telemetry: Telemetry;
}

export interface Parts {
  readonly mirror: LeaseMirror;
  readonly selfFence: SelfFence;
  readonly joined: () => Joined | undefined;
  readonly storeLink: StoreLink;
}

const reportsOf = ({ config, recorded, pool, health, peers }: MovingNode) =>
  moveReports({
    node: recorded.nodeName,
    pool,
    health,
    isRouted: peers !== undefined,
    isAnnounced: config.bgp || isCloud(recorded.platform),
  });

export function returnsOf(host: MovingNode, { joined }: Parts, fetch: FetchAddress): Returns {
  const { telemetry } = host;
  const { nodeName: node } = host.recorded;
  const inCloud = isCloud(host.recorded.platform);
  const cloud = {
    async move(ip: Ip, to: string) {
      const error = await fetch(ip, { unused: true, to });
      if (error !== undefined)
        telemetry.log.warn(`${ip} did not return to ${to}: ${inWords(error)}`);
    },
    async detach(ip: Ip) {
      using hands = openCloudHands();
      const { machine = {} } = machineOf(host.recorded);
      await hands.take(singleOn(ip, { node, machine }), AbortSignal.timeout(DETACH_LIMIT));
    },
  };
  return returnUnused({
    cloud: inCloud ? cloud : undefined,
    now: () => performance.now(),
    owner: host.owner,
    ports: host.ports,
    node,
    joined,
    ledger: host.services.ledger,
    holdings: () => holdingsOf(host.served.recorded),
    returned: (ip, home) =>
      home === undefined
        ? telemetry.log.info(`${ip} is unused and its block has no node, so it is free again`)
        : telemetry.record({ event: "address.left", ip, to: home }),
    undetached: (ips, error) =>
      telemetry.log.warn(`the unused ${ips.join(" ")} stays on this machine: ${inWords(error)}`),
    homeless: reportsOf(host).homeless,
  });
}

export function ownMoves(
  host: MovingNode,
  parts: Parts,
  {
    departures,
    rollback,
  }: { readonly departures: DepartureList; readonly rollback: RollbackWatch },
  changed: (event: BusinessEvent) => void,
): Moves {
  const { recorded, pool, peers, health } = host;
  const { nodeName: node } = recorded;
  const reports = reportsOf(host);
  return createMoves({
    node,
    pool,
    owner: host.owner,
    ports: host.ports,
    link: host.link,
    site: host.site,
    policies: host.policies,
    rollback,
    waiting: reports.waiting,
    incomplete: (ip, parts) =>
      host.telemetry.log.warn(`the VM of ${ip} has arrived without ${parts.join("; ")}`),
    leasing: host.services.leasing,
    mirror: parts.mirror,
    hasJustLeft: (mac, seen) => departures.hasJustLeft(mac, seen),
    followed: (mac) => departures.followed(mac, () => host.ports.portName(mac) !== undefined),
    ahead: () => host.clock.ahead(),
    tell(event) {
      host.telemetry.record(event);
      changed(event);
    },
    async ownInCloud(ips) {
      using hands = openCloudHands();
      try {
        const own = await ownInCloud(hands, { node, ...machineOf(recorded) }, ips);
        health.clear(MOVED);
        return own;
      } catch (thrown) {
        health.warn(
          MOVED,
          `the cloud does not report the owner of ${ips.join(" ")}: ${inWords(thrown)}`,
        );
        throw thrown;
      }
    },
    routing: peers && { addresses: peers.addresses, bgp: host.config.bgp },
    compared: () => parts.selfFence.restored(false),
    missing: reports.missing,
    contested(moves) {
      reports.contested(moves);
      return parts.selfFence.contest(moves.map(({ ip }) => singlePrefix(ip)));
    },
    late: reports.late,
  });
}
