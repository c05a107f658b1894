// Follows the trusted names of the other nodes' VMs, in the store's copy of their leases.

import { ipFamily } from "#core/address/address.ts";
import type { RemoteVm } from "#core/ledger/cluster-hosts.ts";
import { readAddress, valueIn } from "#cluster/records.ts";
import type { StoreLink } from "./store-link.ts";

/** `take` is not called while the store is down, so the last names stay. It gets an error if the store has too many leases. */
export function followVmNames(
  storeLink: Pick<StoreLink, "follow">,
  ownNode: string,
  take: (vms: readonly RemoteVm[] | Error) => void,
): void {
  storeLink.follow<RemoteVm>({
    prefixes: (keys) => [keys.pool()],
    parse(entry, keys) {
      const [ip, record] = [keys.addressIn(entry.key), valueIn(entry, readAddress)];
      if (ip === undefined || ipFamily(ip) !== 4 || record?.state !== "leased") return undefined;
      const { node, name, holderKind, cocoon, since } = record;
      const isVm = cocoon === undefined ? holderKind === "guest" : cocoon.nic === 0;
      if (!isVm || name === undefined || node === ownNode) return undefined;
      return { name, ip, since, vm: `${node} ${cocoon?.id ?? name}` };
    },
    refused: take,
    take(values, _keys, config) {
      if (config !== undefined) take([...values.values()]);
    },
  });
}
