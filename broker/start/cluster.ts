// Wires the optional tasks of a node: cluster membership, pool growth and reclaim.

import type { ReservationHandlers } from "#api/reservations.ts";
import type { PeerList } from "#core/cluster/peer-routes.ts";
import { prefixAddress } from "#core/address/prefix.ts";
import type { LinkWitness } from "#core/ports.ts";
import { blocksOf } from "#broker/setup/node-pool.ts";
import { isCloud } from "#core/platforms.ts";
import type { Gate } from "#broker/leasing/gate.ts";
import type { Config } from "#config/load.ts";
import { endAll } from "#broker/leasing/end-leases.ts";
import { blockAdder, type AddBlock } from "#broker/addresses/add-block.ts";
import { withClusterNames } from "#broker/moves/cluster-reservations.ts";
import { oneAtATime } from "#core/one-at-a-time.ts";
import type { ClusterNode, ClusterPart } from "#broker/cluster/join-cluster.ts";
import { nodeGrower } from "#broker/addresses/node-grower.ts";
import { type BlockRemover, blockRemover } from "#broker/addresses/remove-block.ts";
import { linkWitness } from "#broker/linux/evidence/link-question.ts";
import { openLinks } from "#broker/linux/links.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";
import { hostAddresses as addressesBesideBridge } from "#broker/linux/peer-routes.ts";
import type { PortKernel } from "#broker/node/port-kernel.ts";
import { nextHopFirst } from "#broker/peers/node-address.ts";
import type { PeerRoutes } from "#broker/peers/peer-routes.ts";
import type { Services } from "#broker/start/assemble.ts";
import type { Task } from "#broker/task.ts";
import type { AddressOwner } from "#broker/addresses/owner.ts";
import type { ServedAddresses } from "#broker/addresses/served-addresses.ts";
import { movePorts } from "./move-ports.ts";

type ClusterParts = Omit<ClusterNode, "end" | "ports" | "link"> & {
  readonly addresses: ServedAddresses;
  readonly owner: AddressOwner;
  readonly config: Pick<
    Config,
    "store" | "reclaimer" | "bridge" | "kubernetes" | "nodeName" | "rangeCheck" | "warmAddresses"
  >;
  readonly services: Services;
  readonly kernel: PortKernel;
  readonly netlink: Netlink;
  readonly peerRoutes: PeerRoutes;
};

interface Cluster extends Gate {
  readonly membership: ClusterPart | undefined;
  readonly reservations: (local: ReservationHandlers) => ReservationHandlers;
  readonly addBlock: AddBlock;
  readonly removeBlock: BlockRemover["remove"];
  readonly tasks: readonly Task[];
}

export async function wireCluster(parts: ClusterParts, signal: AbortSignal): Promise<Cluster> {
  const { config, addresses, admission, owner, services, clock, health, telemetry, recorded } =
    parts;
  const { store } = config;
  const end: ClusterNode["end"] = (leases) =>
    endAll(
      services.leasing,
      leases.map((lease) => ({ lease })),
    );
  const { peerRoutes } = parts;
  const nextHop = nextHopFirst(recorded.primaryNIC);
  const peers =
    store === undefined || isCloud(recorded.platform)
      ? undefined
      : {
          node: recorded.nodeName,
          nic: recorded.primaryNIC,
          addresses: async () => nextHop(await addressesBesideBridge(parts.netlink, config.bridge)),
          set: (list: PeerList | undefined) => peerRoutes.set(list),
        };
  const kubernetes =
    config.kubernetes && store === undefined && !isCloud(recorded.platform)
      ? await (await import("./kubernetes.ts")).wireKubernetes(parts, signal)
      : undefined;
  if (peers === undefined && kubernetes === undefined) peerRoutes.set(undefined);
  const membership =
    store === undefined
      ? undefined
      : await (
          await import("#broker/cluster/join-cluster.ts")
        ).joinCluster(
          {
            ...parts,
            end,
            peers,
            link: peers && witness(parts),
            ports: movePorts(services, parts.kernel),
          },
          store,
        );
  const { ledger } = services;
  const onCommit = (action: () => void): void => services.onCommit(action);
  const node = { addresses, owner, ledger, membership, health, telemetry, signal };
  const grower = nodeGrower({ ...node, admission, warmAddresses: config.warmAddresses, onCommit });
  const reclaimer =
    store !== undefined && config.reclaimer
      ? (await import("#broker/cluster/node-reclaimer.ts")).nodeReclaimer(
          { node: recorded.nodeName, clock, telemetry },
          store,
        )
      : undefined;
  const hostAddresses = async (): Promise<readonly string[]> =>
    (await openLinks(parts.netlink).observe()).flatMap(({ addresses }) =>
      addresses.map(({ ip, length }) => `${ip}/${length}`),
    );
  const exclusively = grower?.exclusively ?? oneAtATime();
  const remover = blockRemover(node, exclusively);
  return {
    membership,
    verdict: admission.onNode,
    elsewhere: membership?.moving,
    reservations: (local) => withClusterNames(local, membership?.moving.reservations),
    addBlock: blockAdder({ ...node, isPod: config.kubernetes, hostAddresses }, exclusively),
    removeBlock: remover.remove,
    tasks: [membership, kubernetes, peerRoutes, grower, remover, reclaimer].filter(
      (task) => task !== undefined,
    ),
  };
}

const witness = ({ netlink, recorded, telemetry }: ClusterParts): LinkWitness =>
  linkWitness(netlink, {
    nic: recorded.primaryNIC,
    unused: prefixAddress(blocksOf(recorded)[0].subnet),
    patience: 100,
    warn: (text) => telemetry.log.warn(text),
  });
