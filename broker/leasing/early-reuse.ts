// Ends DHCP leases before their time, when another holder needs the address and the old holder can be stopped from using it.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Pool, RangeSet } from "#core/address/range.ts";
import { chooseAddress } from "#core/decide/choose-address.ts";
import { unchanged } from "#core/decide/effects.ts";
import { type Applicant, reservationFor } from "#core/decide/reserve.ts";
import { decideReleaseMac, isReusable } from "#core/decide/vm-leases.ts";
import { type GuestLease, isOfGuest } from "#core/ledger/lease.ts";
import { vmNameOf } from "#core/ledger/vm.ts";
import { isAllocatable } from "#core/space/pool.ts";
import type { Leasing } from "./writer.ts";

/** What the port model knows and enforces. */
export interface PortKnowledge {
  /** MACs whose port vanished or changed VM in this boot, longest gone first. Empty while sources are not checked. */
  departed(): Iterable<Mac>;
  /** Makes the kernel drop this MAC and address on every port. False: that failed. */
  block(mac: Mac, ip: Ip): boolean;
  /** Whether the MAC is on a port with carrier. */
  isPresent(mac: Mac): boolean;
}

export class EarlyReuse {
  ports: PortKnowledge = { departed: () => [], block: () => false, isPresent: () => false };
  readonly #leasing: Leasing;

  constructor(leasing: Leasing) {
    this.#leasing = leasing;
  }

  /** The lease that would be reused next. Undefined while the pool has a free or cooling address. */
  candidate(pool: Pool): GuestLease | undefined {
    const { ledger } = this.#leasing;
    const full = pool.sets.filter((_, set) => chooseAddress(ledger, pool, set, []) === undefined);
    return full.length === 1 ? this.#longestGone(full[0] ?? []) : undefined;
  }

  /**
   * Frees one address of a full pool. Returns whether the caller should try again. The lease is chosen inside the writer,
   * where no request of its holder can come between the choice and the release.
   */
  async reuseOne(pool: Pool): Promise<boolean> {
    const wanted = this.candidate(pool);
    const ranges = wanted && pool.sets.find((set) => isAllocatable(set, wanted.ip));
    return ranges !== undefined && this.#end(() => this.#longestGone(ranges));
  }

  /**
   * Frees the applicant's reserved address if the same VM still holds it under an earlier MAC, as after a wake without a
   * release. Undefined when there is nothing to wait for.
   */
  freeReserved(applicant: Applicant): Promise<boolean> | undefined {
    const { ledger } = this.#leasing;
    const predecessor = (): GuestLease | undefined => {
      const reservation = reservationFor(ledger, applicant);
      const lease = reservation && ledger.lease(reservation.ip);
      if (lease === undefined || !isOfGuest(lease) || lease.mac === applicant.mac) return undefined;
      const isSameVm =
        lease.mac === reservation?.lastUser || vmNameOf(lease) === reservation?.holder.name;
      return isSameVm && !this.ports.isPresent(lease.mac) ? lease : undefined;
    };
    return predecessor() === undefined ? undefined : this.#end(predecessor);
  }

  #longestGone(ranges: RangeSet): GuestLease | undefined {
    const { ledger } = this.#leasing;
    for (const mac of this.ports.departed())
      for (const lease of ledger.heldByGuest(mac))
        if (
          isReusable(ledger, lease) &&
          isAllocatable(ranges, lease.ip) &&
          !ledger.isWithheld(lease.ip)
        )
          return lease;
    return undefined;
  }

  #end(choose: () => GuestLease | undefined): Promise<boolean> {
    return this.#leasing.submit("RELEASE", (ledger, moment) => {
      const lease = choose();
      if (lease === undefined || !this.ports.block(lease.mac, lease.ip)) return unchanged(false);
      return { ...decideReleaseMac(ledger, lease.mac, moment, "reused"), outcome: true };
    });
  }
}
