// Wires a node's membership in its cluster. A node without a store does not load this.

import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { isCloud } from "#core/platforms.ts";
import { API_VERSION, type ClusterStatus } from "#api/contract.ts";
import type { Problem } from "#api/problems.ts";
import { asError } from "#core/errors.ts";
import { SECOND } from "#core/time.ts";
import { isOfPool } from "#core/space/pool.ts";
import { isServed } from "#core/ledger/static-hosts.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { machineOf } from "#cluster/machine-record.ts";
import { openCloudHands } from "#cluster/reclaim/cloud-hands.ts";
import { openCentralStore, shownAddress } from "#cluster/open-store.ts";
import { unlessUsual } from "#cluster/node-policies.ts";
import type { Config } from "#config/load.ts";
import { readMachineUuid } from "#state/machine-file.ts";
import { MEMBER_FILE, readPromises } from "#state/member-file.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import { runTasks } from "#broker/task.ts";
import { checkMachine } from "#broker/cluster/clone-check.ts";
import { LeaseMirror } from "#broker/cluster/lease-mirror.ts";
import { linkChecks } from "#broker/cluster/link-checks.ts";
import { memberReports } from "#broker/cluster/member-reports.ts";
import { type Membership, createMembership } from "#broker/cluster/membership.ts";
import { furtherOf, usageOf } from "#broker/cluster/own-holdings.ts";
import { copyProblems } from "#broker/cluster/problem-copy.ts";
import { openSelfFence } from "#broker/cluster/self-fence.ts";
import { type SetupSource, copySetup } from "#broker/cluster/setup-copy.ts";
import { StoreLink } from "#broker/cluster/store-link.ts";
import { type Moving, wireMoves } from "./moves.ts";
import type { MovingNode } from "./own-moves.ts";
import type { Admission } from "#broker/addresses/admission.ts";
import { endAll } from "#broker/leasing/end-leases.ts";
import { followVmNames } from "#broker/cluster/vm-names.ts";

export interface ClusterNode extends MovingNode {
  readonly config: MovingNode["config"] & Pick<Config, "rejoin">;
  /** pool.json as it is served now. */
  readonly served: SetupSource["served"];
  readonly bootId: string;
  readonly admission: Admission;
  readonly problems: () => Promise<readonly Problem[]>;
}

export interface ClusterPart extends Membership {
  readonly moving: Moving;
  readonly followVmNames: (take: Parameters<typeof followVmNames>[2]) => void;
  /** As `status` shows it. */
  view(): ClusterStatus;
  /** What was noted may have been undone: the store is read before it is written to. */
  restart(): void;
}

/** `address`: where the store is. The start waits briefly for {@link checkMachine}; no request waits for the store. */
export async function joinCluster(host: ClusterNode, address: string): Promise<ClusterPart> {
  const { recorded, served, pool, services, clock, bootId, admission, health, telemetry } = host;
  const { nodeName: node, eniIDs } = recorded;
  const { ledger, leasing } = services;
  const holdings = holdingsOf(recorded);
  const { subnet } = holdings.first;
  const mirror = new LeaseMirror({
    ledger,
    node,
    pool,
    now: () => clock.now(),
    ahead: () => clock.ahead(),
    differed: (ip, difference) => telemetry.record({ event: "store.differed", ip, ...difference }),
  });
  const memberFile = join(host.config.stateDir, MEMBER_FILE);
  const selfFence = await openSelfFence({
    clock,
    bootId,
    memberFile,
    onWithheld: () => mirror.restart(),
  });
  admission.listenTo((mac) =>
    mac === undefined
      ? selfFence.facts()
      : { ...selfFence.facts(), isArriving: moving.awaits(mac) },
  );
  const { platform, instance } = machineOf(recorded).machine ?? {};
  // An older release promised to stop here too, although no reclaimer can take such a node's blocks.
  if (!isCloud(recorded.platform)) await selfFence.settled(0);
  const open = (): Promise<CentralStore> =>
    openCentralStore(address, {
      clock,
      trouble: (error) => telemetry.log.warn(`central store: ${error.message}`),
    });
  const own = { node, subnet, bootId, memberFile, open, selfFence };
  const cloud = platform && instance ? { instance, ask: () => ownInstance(platform) } : undefined;
  const ofNic = () => networkInterfaces()[recorded.primaryNIC];
  const ownAddress = () => ofNic()?.find(({ family }) => family === "IPv4")?.address;
  const machine = await checkMachine({
    ...own,
    further: furtherOf(recorded, pool),
    uuid: await readMachineUuid(),
    cloud,
    link:
      host.link &&
      linkChecks({
        link: host.link,
        holdings,
        pool,
        leasing,
        log: telemetry.log,
        movesAcrossRouters: host.config.bgp,
        address: ownAddress,
      }),
    serves: (ip) => isOfPool(pool, ip),
  });
  const { isRefused, ...reports } = memberReports({
    health,
    log: telemetry.log,
    promised: await readPromises(memberFile),
    conflictChanged: () => membership.touch(),
  });
  const joined: Membership["joined"] = () => membership.joined();
  const storeLink = new StoreLink(joined);
  const moving = wireMoves(host, { mirror, selfFence, joined, storeLink });
  const problems = copyProblems(host.problems, () => membership.touch());
  copySetup({ served, services, health }, storeLink);
  const membership: Membership = createMembership({
    ...own,
    machine,
    // A NIC that is unknown equals none of another boot.
    nic: ofNic()?.[0]?.mac ?? bootId,
    address: ownAddress,
    further: () => furtherOf(served.recorded, pool),
    mirror,
    storeLink,
    moves: moving.moves,
    peers: host.peers,
    holdsName: !isCloud(recorded.platform),
    follows: host.config.follow,
    about: () => ({
      version: API_VERSION,
      eniIDs: [...eniIDs],
      gateway: recorded.gateway,
      ...(served.recorded.ipv6Prefix && { ipv6Prefix: served.recorded.ipv6Prefix }),
      policies: unlessUsual(host.policies.ofNode()),
      ...machineOf(recorded),
      ...usageOf(ledger, pool),
      problems: problems.current(),
    }),
    random: Math.random,
    ...reports,
    async replaced({ message }, isSetAside) {
      const isNew = selfFence.facts().lost?.code !== "replaced";
      if (!(await selfFence.lost(message, isSetAside))) return false;
      if (isNew) telemetry.record({ event: "node.over", node, reason: message });
      const held = [...ledger.leases()].filter(({ ip }) => isServed(ledger, pool, ip));
      await endAll(
        leasing,
        held.map((lease) => ({ lease })),
      );
      return host.config.rejoin;
    },
    joined({ epoch }) {
      telemetry.log.info({ node, epoch }, "registered in the cluster");
      for (const task of moving.tasks) task.touch();
    },
  });
  services.onCommit((changes) => {
    mirror.note(changes);
    membership.touch();
  });
  return {
    ...membership,
    moving,
    followVmNames: (take) => followVmNames(storeLink, node, take),
    run: (signal) =>
      runTasks([membership, problems, ...moving.tasks], signal).catch((thrown: unknown) =>
        Promise.reject(asError(asError(thrown).cause)),
      ),
    restart: () => mirror.restart(),
    view() {
      const standing = membership.standing();
      const closed = admission.onNode().why;
      return {
        store: shownAddress(address),
        member: "epoch" in standing,
        ...standing,
        ...((isRefused() || health.isReplaced) && { refused: true }),
        ...(closed === undefined ? {} : { closed }),
        lag: Math.round(mirror.lag / SECOND),
        unsynced: mirror.unsynced,
      };
    },
  };
}

/** Undefined where the metadata server does not answer. */
async function ownInstance(platform: string): Promise<string | undefined> {
  using hands = openCloudHands();
  return await hands.identify(platform, AbortSignal.timeout(METADATA_LIMIT)).catch(() => undefined);
}

/** Mostly for the start of the cloud worker on a busy machine. The worker gives up on a silent metadata server within seconds. */
const METADATA_LIMIT = 45 * SECOND;
