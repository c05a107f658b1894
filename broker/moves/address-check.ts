// Compares the node's moved addresses with the store: after each registration, after a conflict and after a restore.

import type { Ip } from "#core/address/address.ts";
import { hasAddress, isHome } from "#core/holdings/holdings.ts";
import { isCloud } from "#core/platforms.ts";
import { NODE_POOL, isOfPool } from "#core/space/pool.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { seeAddress } from "#cluster/moves/move-view.ts";
import { readBlock, valueIn } from "#cluster/records.ts";
import type { Member } from "#cluster/registration.ts";
import { MAX_PAGE } from "#cluster/store.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import type { AddressStepOptions } from "./address-steps.ts";
import type { AddressSteps } from "./take-action.ts";
import {
  type OwnInCloud,
  compareAddresses,
  fetchMissing,
  recordBlocks,
} from "./moved-addresses.ts";
import type { Rollback } from "./notice-rollback.ts";

export interface AddressCheckOptions extends Pick<
  AddressStepOptions,
  "leasing" | "pool" | "ports"
> {
  readonly node: string;
  readonly ownInCloud: OwnInCloud;
  /** pool.json lists no address any more that the store records for another node. */
  readonly compared?: () => Promise<void>;
  /** Addresses that the store gives to this node, and that no node is known to serve. */
  readonly missing?: (ips: readonly Ip[]) => void;
}

export class AddressCheck {
  readonly #options: AddressCheckOptions;
  readonly #steps: Pick<AddressSteps, "readPool" | "drop">;
  /** The membership for which the last comparison holds. */
  #validFor: Member["fence"] | undefined;
  /** A pool.json that this process has compared before is no old copy. */
  #hasCompared = false;
  #contested: ReadonlySet<Ip> = new Set();
  #missing: readonly Ip[] = [];

  constructor(options: AddressCheckOptions, steps: Pick<AddressSteps, "readPool" | "drop">) {
    this.#options = options;
    this.#steps = steps;
  }

  get hasMissing(): boolean {
    return this.#missing.length > 0;
  }

  /** Returns whether it has compared. `contested`: the addresses that another node has too. */
  async compareIfDue(
    central: CentralStore,
    member: Member,
    contested: ReadonlySet<Ip>,
    confirm: Rollback["confirm"],
  ): Promise<boolean> {
    // After a conflict, the store may name the node that has given the address up.
    if (!this.#contested.isSubsetOf(contested) || confirm !== undefined) this.#validFor = undefined;
    this.#contested = contested;
    if (this.#validFor === member.fence) return false;
    const own = { ...member, node: this.#options.node };
    await this.#compare(central, own);
    const file = await this.#steps.readPool();
    // Without a cloud, the node may be asked at any time whether the store is complete.
    if (confirm !== undefined || !isCloud(file.platform)) await recordBlocks(central, own, file);
    await confirm?.();
    this.#validFor = own.fence;
    return true;
  }

  /** These addresses are reported for another reason. */
  leaveOut(ips: readonly Ip[]): void {
    if (ips.length > 0) this.#setMissing(this.#missing.filter((ip) => !ips.includes(ip)));
  }

  /** The node that has an address may restore its key after this one has compared. Without a key, an address is its block's. */
  async findMissing({ store, keys }: CentralStore): Promise<void> {
    const { node, pool } = this.#options;
    const found = await store.get(this.#missing.slice(0, MAX_PAGE).map(keys.single));
    const holdings = holdingsOf(await this.#steps.readPool());
    this.#setMissing(
      this.#missing.filter((ip, at) => {
        const holder = valueIn(found[at], readBlock)?.node;
        const isOurs = holder === undefined ? isHome(holdings, ip) : holder === node;
        return (isOurs || at >= MAX_PAGE) && !isOfPool(pool, ip);
      }),
    );
  }

  /** Gives up the addresses that other nodes own by now, and fetches those that no node has. */
  async #compare(central: CentralStore, own: Member & { readonly node: string }): Promise<void> {
    const { leasing, ownInCloud, compared } = this.#options;
    const file = await this.#steps.readPool();
    const ownWithoutCloud: OwnInCloud = async (ips) =>
      new Set(ips.filter((ip) => this.#hasCompared || this.#isInUse(ip)));
    const witness = isCloud(file.platform) ? ownInCloud : ownWithoutCloud;
    const { lost, missing } = await compareAddresses(central, own, file, witness, {
      contested: this.#contested,
      macOf: (ip) => leasing.ledger.lease(ip)?.mac,
    });
    for (const ip of lost) await this.#steps.drop(ip);
    await this.#dropLeftovers(central, file);
    for (const ip of missing) await fetchMissing(central, own, ip);
    this.#hasCompared = true;
    await compared?.();
    this.#setMissing([...missing]);
  }

  /**
   * A broker that dies in a move can keep the lease of an address that its pool lacks. The move ends that lease, unless a restore
   * has lost the move. The lease of a running VM stays, as after any change of pool.json.
   */
  async #dropLeftovers(central: CentralStore, file: PoolFile): Promise<void> {
    const { leasing, node } = this.#options;
    const holdings = holdingsOf(file);
    const leftovers = [...leasing.ledger.leases()]
      .filter(
        ({ state, pool, owner }) =>
          state === "leased" && pool === NODE_POOL && owner?.kind === "guest",
      )
      .filter(({ ip }) => !hasAddress(holdings, ip) && !this.#isInUse(ip));
    for (const { ip } of leftovers.slice(0, MAX_PAGE)) {
      const { from, move } = await seeAddress(central, ip, node);
      const parties = [from, move?.from, move?.to].map((party) => party?.node);
      if (from !== undefined && !parties.includes(node)) await this.#steps.drop(ip);
    }
  }

  /** A pool.json whose VM runs here is no old copy. */
  #isInUse(ip: Ip): boolean {
    const { leasing, ports } = this.#options;
    const { state, mac } = leasing.ledger.lease(ip) ?? {};
    return state === "leased" && mac !== undefined && ports.isPresent(mac);
  }

  #setMissing(ips: readonly Ip[]): void {
    this.#missing = ips;
    this.#options.missing?.(ips);
  }
}
