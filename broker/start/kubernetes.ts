// Wires a node that takes its subnet and its peers from Kubernetes' Node objects. Other nodes do not load this.

import type { Pool } from "#core/address/range.ts";
import { ipFromNumber } from "#core/address/address.ts";
import type { Config } from "#config/load.ts";
import { podAccess } from "#config/pod-access.ts";
import { poolView } from "#broker/api/views.ts";
import { type NodeFollower, followNodes } from "#broker/kubernetes/follow-nodes.ts";
import { linkWitness } from "#broker/linux/evidence/link-question.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";
import type { PeerRoutes } from "#broker/peers/peer-routes.ts";
import type { Services } from "#broker/start/assemble.ts";
import { blocksOf } from "#broker/setup/node-pool.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import type { Admission } from "#broker/addresses/admission.ts";
import type { PoolFile } from "#state/pool-file.ts";

interface Parts {
  readonly config: Pick<Config, "nodeName" | "rangeCheck" | "stateDir">;
  readonly recorded: PoolFile;
  readonly bootId: string;
  readonly pool: Pool;
  readonly services: Pick<Services, "ledger">;
  readonly netlink: Netlink;
  readonly peerRoutes: PeerRoutes;
  readonly admission: Admission;
  readonly health: Health;
  readonly telemetry: Telemetry;
}

export async function wireKubernetes(parts: Parts, signal: AbortSignal): Promise<NodeFollower> {
  const { config, services, recorded, netlink } = parts;
  const [{ subnet, gateway }] = blocksOf(recorded);
  const warn = (text: string): void => parts.telemetry.log.warn(text);
  const link = {
    nic: recorded.primaryNIC,
    unused: ipFromNumber(4, subnet.base),
    patience: 300,
    warn,
  };
  const follower = await followNodes(
    {
      access: podAccess(),
      name: config.nodeName,
      subnet,
      stateDir: config.stateDir,
      bootId: parts.bootId,
      pool: () => poolView(services.ledger, parts.pool),
      setPeers: (peers) => parts.peerRoutes.set(peers),
      findHolder: async (from) =>
        config.rangeCheck ? linkWitness(netlink, { ...link, from }).holderOf([gateway]) : undefined,
      health: parts.health,
      log: parts.telemetry.log,
    },
    signal,
  );
  parts.admission.listenTo(follower.facts);
  return follower;
}
