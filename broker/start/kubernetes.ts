// Wires what a node takes from Kubernetes' Node objects: without a store, its subnet and its peers. Other nodes do not load this.

import { join } from "node:path";
import { listNodes } from "#api/kubernetes-nodes.ts";
import { ipFromNumber } from "#core/address/address.ts";
import { podAccess } from "#config/pod-access.ts";
import { PEERS_FILE } from "#state/member-file.ts";
import type { AddressOwner } from "#broker/addresses/owner.ts";
import { poolView } from "#broker/api/views.ts";
import { followNodes } from "#broker/kubernetes/follow-nodes.ts";
import { followOwnNode } from "#broker/kubernetes/own-node.ts";
import { linkWitness } from "#broker/linux/evidence/link-question.ts";
import { sendEchoes } from "#broker/linux/icmp-echo.ts";
import { createNextHops } from "#broker/peers/next-hops.ts";
import { readPeerFile } from "#broker/peers/peer-file.ts";
import type { PeerRoutes } from "#broker/peers/peer-routes.ts";
import { type Task, runTasks } from "#broker/task.ts";
import type { Host } from "./open.ts";

export async function wireKubernetes(
  host: Host,
  peerRoutes: PeerRoutes,
  owner: AddressOwner,
): Promise<Task> {
  const { config, services, recorded, netlink } = host;
  const { subnet, gateway } = host.addresses.holdings.first;
  const warn = (text: string): void => host.telemetry.log.warn(text);
  const link = {
    nic: recorded.primaryNIC,
    unused: ipFromNumber(4, subnet.base),
    patience: 300,
    warn,
  };
  const hops = createNextHops({
    echo: sendEchoes,
    // The route controller reports a damaged file.
    stored: await readPeerFile(join(config.stateDir, PEERS_FILE)).catch(() => undefined),
    publish: (peers) => peerRoutes.set(peers),
    log: (line) => host.telemetry.log.info(line),
  });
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
      setPeers: (peers) => hops.set(peers),
      findHolder: async (from) =>
        config.rangeCheck ? linkWitness(netlink, { ...link, from }).holderOf([gateway]) : undefined,
      health: host.health,
      log: host.telemetry.log,
    },
    host.signal,
  );
  host.admission.listenTo(follower.facts);
  return { name: follower.name, run: (signal) => runTasks([follower, hops], signal) };
}

export const wireOwnNode = ({ config: { nodeName }, health, telemetry }: Host): Task =>
  followOwnNode(
    async (signal) => (await listNodes(podAccess(), signal, nodeName)).nodes.get(nodeName),
    health,
    (line) => telemetry.log.warn(line),
  );
