// What the old node must know about the node to which an address is to go.

import { containsIp } from "#core/address/prefix.ts";
import type { Feature } from "#core/cluster/move.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { policiesOf } from "#cluster/node-policies.ts";
import { readPeer } from "#cluster/peers.ts";
import { readNode, readSession, valueIn } from "#cluster/records.ts";
import type { PeerFeedOptions } from "#broker/cluster/peer-feed.ts";
import type { Target } from "./address-steps.ts";

export interface TargetOptions {
  readonly node: string;
  /** Absent where the nodes do not route to each other. */
  readonly routing?: (Pick<PeerFeedOptions, "addresses"> & { readonly bgp: boolean }) | undefined;
}

export async function readTarget(
  options: TargetOptions,
  central: CentralStore,
  to: string,
): Promise<Target> {
  const [noRoute, [session, record]] = await Promise.all([
    whyUnreachable(options, central, to),
    central.store.get([central.keys.sessions(to), central.keys.nodes(to)]),
  ]);
  const { features = [] } = valueIn(session, readSession) ?? {};
  return {
    noRoute,
    takesRecords: to !== options.node && features.includes("vm-records" satisfies Feature),
    policies: policiesOf(features, valueIn(record, readNode)),
  };
}

async function whyUnreachable(
  { node, routing }: TargetOptions,
  { store, keys }: CentralStore,
  to: string,
): Promise<string | undefined> {
  if (routing === undefined || to === node) return undefined;
  const [[entry], own] = await Promise.all([store.get([keys.peers(to)]), routing.addresses()]);
  const address = readPeer(entry?.value ?? "")?.address;
  const isRouted =
    address !== undefined &&
    (routing.bgp || own.some(({ network }) => containsIp(network, address)));
  return isRouted
    ? undefined
    : `${to} is not on its link, so it cannot route the address there without the setting bgp`;
}
