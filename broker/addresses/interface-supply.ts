// A node on Volcengine grows by the addresses of one interface after the other. Subnet and interfaces are its own already: only the cloud
// is asked, and pool.json says what was asked for until it has come.

import { randomUUID } from "node:crypto";
import type { Ip } from "#core/address/address.ts";
import { parsePrefix, prefixSize, singlePrefix } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { takenIn } from "#core/holdings/use.ts";
import type { TakenPrefixes } from "#core/space/space.ts";
import { machineOf } from "#cluster/machine-record.ts";
import {
  type Filling,
  addressesOf,
  fillingsOf,
  givenOf,
  withFilled,
  withFilling,
} from "#state/interface-addresses.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { type Attachment, provisioningOf } from "#state/provisioning-journal.ts";
import type { AddressOwner } from "./owner.ts";
import type { Supply, Work } from "./supply.ts";

/** Network, gateway and broadcast address: the cloud gives none of them away. */
const RESERVED = 3;
/** What asking again will not get over: the interface has none then. */
const REFUSED = ["cloud-conflict", "cloud-limit"];

export interface InterfaceSupplyOptions {
  /** pool.json as the broker goes by it. */
  readonly served: () => PoolFile;
  readonly given: { readonly space: TakenPrefixes };
  readonly owner: Pick<AddressOwner, "read" | "changeFile">;
}

export function interfaceSupply({ served, given, owner }: InterfaceSupplyOptions): Supply {
  const takenOf = (ips: readonly Ip[]): number =>
    ips.filter((ip) => takenIn(given.space, singlePrefix(ip)) > 0).length;

  async function change(eniID: string, addresses: number, work: Work): Promise<boolean> {
    const filling = { eniID, addresses, token: randomUUID() };
    return finish(await owner.changeFile((pool) => withFilling(pool, filling)), filling, work);
  }

  /** False where somebody has just got an address of an interface that is to be emptied: the cloud was not asked then. */
  async function finish(pool: PoolFile, filling: Filling, { hands, signal }: Work) {
    const { eniID, addresses } = filling;
    const before = attachmentsOf(pool).find((one) => one.eniID === eniID)?.ips ?? [];
    const end = (ips: readonly string[]) =>
      owner.changeFile((found) => withFilled(found, eniID, ips));
    if (addresses === 0 && takenOf(addressesOf({ ips: before })) > 0) {
      await end(before);
      return false;
    }
    const { machine = {} } = machineOf(pool);
    const about = { node: pool.nodeName, machine, eniIDs: [eniID], blocks: [] };
    try {
      await end(await hands.fill(about, filling, signal));
    } catch (thrown) {
      const code = thrown instanceof BrokerError ? thrown.code : "";
      // Who may not empty an interface must not lose the use of its addresses.
      if (code === "cloud-denied") await end(before);
      if (REFUSED.includes(code)) await end([]);
      throw thrown;
    }
    return true;
  }

  return {
    // What is closed is not even asked for; and an interface that another machine has is left alone.
    ended: new AbortController().signal,
    blocks() {
      const provisioning = provisioningOf(served());
      const [, ...further] = provisioning?.attachments ?? [];
      // A node that grows no more keeps what it has.
      if (provisioning?.growing !== true) return [];
      return further.flatMap((one) => {
        const ips = givenOf(provisioning, one);
        if (ips.length === 0) return [];
        return { name: one.eniID, size: ips.length, taken: takenOf(ips) };
      });
    },
    async resume(work) {
      const pool = await owner.read();
      for (const filling of fillingsOf(provisioningOf(pool))) await finish(pool, filling, work);
    },
    async take(count, work) {
      const come: string[] = [];
      while (come.length < count) {
        const pool = await owner.read();
        const empty = attachmentsOf(pool).find(({ ips }) => ips.length === 0);
        const addresses = Math.min(sizeOf(pool), roomIn(pool));
        if (empty === undefined || addresses < 1) break;
        await change(empty.eniID, addresses, work);
        come.push(empty.eniID);
      }
      if (come.length > 0) return come;
      throw new BrokerError("cloud-limit", "every interface of this node has its addresses", {
        hint: "a larger instance type takes more, up to 7 interfaces with 20 addresses (docs/volcengine.md)",
      });
    },
    async giveBack(names, work) {
      const gone: string[] = [];
      for (const eniID of names) if (await change(eniID, 0, work)) gone.push(eniID);
      return gone;
    },
  };
}

const attachmentsOf = (pool: PoolFile): readonly Attachment[] =>
  provisioningOf(pool)?.attachments ?? [];

/** The first interface always has all that it takes. */
const sizeOf = (pool: PoolFile): number => Math.max(1, attachmentsOf(pool)[0]?.ips.length ?? 0);

/** Each interface has an address of its own besides. */
function roomIn(pool: PoolFile): number {
  const subnet = parsePrefix(pool.subnet);
  const used = attachmentsOf(pool).reduce((sum, { ips }) => sum + 1 + ips.length, RESERVED);
  return subnet === undefined ? 0 : Number(prefixSize(subnet)) - used;
}
