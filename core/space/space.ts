// A space: the prefixes of both families that are taken, blocks and single addresses alike.

import { type Family, type Ip, ipFamily, ipv4ToUint } from "#core/address/address.ts";
import { type Prefix, formatPrefix, singlePrefix } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { FreeBlocks } from "./free-blocks.ts";
import { cover } from "./cover.ts";

/**
 * All pools that draw from the same addresses share one space, so that overlapping pools cannot give an address twice. A block
 * that is cut out of a pool and divided further gets a space of its own: in its parent's it is taken as a whole.
 */
export class Space {
  readonly #free: Readonly<Record<Family, FreeBlocks>> = {
    4: new FreeBlocks(4),
    6: new FreeBlocks(6),
  };

  /** False, and nothing changed, when any address of the prefix is taken. */
  take({ family, base, length }: Prefix): boolean {
    return this.#free[family].take(base, length);
  }

  /** False, and nothing changed, when any address of the prefix is free. */
  release({ family, base, length }: Prefix): boolean {
    return this.#free[family].release(base, length);
  }

  /** The base of the first free prefix of this length at or behind `from`; undefined when there is none. */
  nextFree(family: Family, from: bigint, length: number): bigint | undefined {
    return this.#free[family].nextFree(from, length);
  }

  /** How many addresses from `first` to `last` (inclusive) are taken. */
  countTaken(family: Family, first: bigint, last: bigint): bigint {
    return this.#free[family].countTaken(first, last);
  }

  /** Takes addresses that are all different and none of them taken; neighbours of IPv4 together. */
  takeAll(ips: readonly Ip[]): void {
    const values = new Uint32Array(ips.length);
    let count = 0;
    for (const ip of ips) {
      if (ipFamily(ip) === 4) values[count++] = ipv4ToUint(ip);
      else this.take(singlePrefix(ip));
    }
    for (const prefix of cover(values.subarray(0, count).sort()))
      if (!this.take(prefix))
        throw new BrokerError(
          "internal",
          `${formatPrefix(prefix)} holds an address that is taken`,
          {
            hint: "keep a copy of the ledger's folder and report this",
          },
        );
  }
}

/** A space for those who only ask what is taken. */
export type TakenPrefixes = Pick<Space, "nextFree" | "countTaken">;
