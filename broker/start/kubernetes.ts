// Wires a node that takes its subnet and its peers from Kubernetes' Node objects. Other nodes do not load this.

import { ipFromNumber } from "#core/address/address.ts";
import { podAccess } from "#config/pod-access.ts";
import type { AddressOwner } from "#broker/addresses/owner.ts";
import { poolView } from "#broker/api/views.ts";
import { type NodeFollower, followNodes } from "#broker/kubernetes/follow-nodes.ts";
import { linkWitness } from "#broker/linux/evidence/link-question.ts";
import type { PeerRoutes } from "#broker/peers/peer-routes.ts";
import type { Host } from "./open.ts";

export async function wireKubernetes(
  host: Host,
  peerRoutes: PeerRoutes,
  owner: AddressOwner,
): Promise<NodeFollower> {
  const { config, services, recorded, netlink } = host;
  const { subnet, gateway } = host.addresses.holdings.first;
  const warn = (text: string): void => host.telemetry.log.warn(text);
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
      bootId: host.bootId,
      pool: () => poolView(services.ledger, host.pool),
      ipv6: {
        setting: config.kubernetesIpv6,
        recorded: () => host.addresses.listed.ipv6Prefix,
        record: (ipv6Prefix) => owner.changeFile((file) => ({ ...file, ipv6Prefix })),
      },
      setPeers: (peers) => peerRoutes.set(peers),
      findHolder: async (from) =>
        config.rangeCheck ? linkWitness(netlink, { ...link, from }).holderOf([gateway]) : undefined,
      health: host.health,
      log: host.telemetry.log,
    },
    host.signal,
  );
  host.admission.listenTo(follower.facts);
  return follower;
}
