// How many of a node's addresses are taken: leased, offered, reserved or cooling.

import { type Prefix, prefixLast } from "#core/address/prefix.ts";
import type { Pool } from "#core/address/range.ts";
import { poolSize } from "#core/space/pool.ts";
import type { TakenPrefixes } from "#core/space/space.ts";

export const takenIn = (space: TakenPrefixes, block: Prefix): number =>
  Number(space.countTaken(block.family, block.base, prefixLast(block)));

/** The addresses that the pool can allocate at once. */
export const freeIn = (space: TakenPrefixes, { sets }: Pool): number =>
  sets
    .flat()
    .reduce(
      (sum, range) =>
        sum + Number(poolSize([range]) - space.countTaken(range.family, range.first, range.last)),
      0,
    );
