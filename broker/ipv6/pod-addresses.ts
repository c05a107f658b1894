// Reads the addresses that a pod has from its network namespace.

import type { Ip } from "#core/address/address.ts";
import { SECOND } from "#core/time.ts";
import { addressesIn } from "#broker/linux/evidence/address-question.ts";
import { namespaceId } from "#broker/linux/evidence/namespace-id.ts";

const ADDRESS_LIMITS = { bytes: 65_536, time: SECOND };

export async function addressesAt(netns: string): Promise<ReadonlySet<Ip> | undefined> {
  const id = (await namespaceId(netns)) ?? -1;
  const answer = id < 0 ? undefined : addressesIn(id, ADDRESS_LIMITS);
  return answer?.whole === true ? answer.ips : undefined;
}
