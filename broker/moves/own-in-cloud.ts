// Which single addresses the cloud brings to this machine: it alone knows, when pool.json and the store differ.

import type { Ip } from "#core/address/address.ts";
import { containsIp, parsePrefix } from "#core/address/prefix.ts";
import { type Millis, SECOND } from "#core/time.ts";
import type { CloudHands, NodeMachine } from "#cluster/reclaim/cloud-hands.ts";

/** The store hears nothing new of the node's leases meanwhile. */
const PATIENCE: Millis = 10 * SECOND;

/** Throws `cloud-…` errors. A machine of which no cloud knows has none. */
export async function ownInCloud(
  hands: Pick<CloudHands, "look">,
  {
    node,
    machine,
  }: { readonly node: string; readonly machine?: NodeMachine["machine"] | undefined },
  ips: readonly Ip[],
): Promise<ReadonlySet<Ip>> {
  if (machine === undefined) return new Set();
  const about = { node, machine, eniIDs: [], blocks: ips.map((ip) => `${ip}/32`) };
  const { holds } = await hands.look(about, AbortSignal.timeout(PATIENCE));
  const ranges = holds.flatMap((range) => parsePrefix(range) ?? []);
  return new Set(ips.filter((ip) => ranges.some((range) => containsIp(range, ip))));
}
