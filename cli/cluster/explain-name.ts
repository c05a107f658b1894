// cocoon-net why --cluster with a name or a MAC: the leases, nodes, pools, claims and VIPs that it may mean.

import { isAbout } from "#api/history.ts";
import { type Ip, meaningsOf } from "#core/address/address.ts";
import { formatPrefix } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { type PlanEntry, namedInPlan } from "#cluster/find-in-plan.ts";
import { readReserved, reservedKey } from "#cluster/moves/reserved-names.ts";
import { findReserved } from "#cluster/moves/stored-reservations.ts";
import { readAddressPage } from "#cluster/read-addresses.ts";
import { readBlocks } from "#cluster/registration.ts";

/** Each address costs further reads of the store. */
const MAX_ADDRESSES = 10;

export interface FoundName {
  readonly ips: readonly Ip[];
  readonly objects: readonly PlanEntry[];
  /** More addresses match than are listed. */
  readonly truncated: boolean;
}

/** Throws `unknown-lease` if nothing has the name. */
export async function findName(central: CentralStore, subject: string): Promise<FoundName> {
  for (const meaning of meaningsOf(subject)) {
    const found = await search(central, meaning);
    if (found.ips.length + found.objects.length > 0) return found;
  }
  throw new BrokerError(
    "unknown-lease",
    `no pod, VM, node, pool, claim or VIP in the store is called ${JSON.stringify(subject)}`,
    {
      hint: "to search for a part of a name: cocoon-net leases --cluster <search>. Ports, DHCP host names and past leases are known only on their node: run cocoon-net why there",
    },
  );
}

async function search(central: CentralStore, subject: string): Promise<FoundName> {
  const ips: Ip[] = [];
  let after: string | undefined;
  do {
    const page = await readAddressPage(central, after);
    for (const { ip, name, mac, holder, vmID } of page.addresses)
      if (vmID === subject || isAbout({ name, mac, owner: holder }, subject)) ips.push(ip);
    after = page.next;
  } while (after !== undefined && ips.length <= MAX_ADDRESSES);
  const [entry] = await central.store.get([reservedKey(central.keys, subject)]);
  const reserved = readReserved(entry?.value ?? "")?.ip;
  if (reserved !== undefined && !ips.includes(reserved)) ips.unshift(reserved);
  for (const { ip } of await findReserved(central, subject)) if (!ips.includes(ip)) ips.push(ip);
  const blocks = (await readBlocks(central.store, central.keys))
    .filter(({ node }) => node === subject)
    .map(({ prefix }) => formatPrefix(prefix));
  const node = { kind: "Node", project: undefined, namespace: undefined, name: subject, blocks };
  const objects = [
    ...(blocks.length === 0 ? [] : [node]),
    ...(await namedInPlan(central, subject)),
  ];
  return { ips: ips.slice(0, MAX_ADDRESSES), objects, truncated: ips.length > MAX_ADDRESSES };
}
