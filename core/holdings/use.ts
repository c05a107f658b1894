// How many of a node's addresses are taken: leased, offered, reserved or cooling.

import { type Prefix, prefixLast } from "#core/address/prefix.ts";
import type { TakenPrefixes } from "#core/space/space.ts";

export const takenIn = (space: TakenPrefixes, block: Prefix): number =>
  Number(space.countTaken(block.family, block.base, prefixLast(block)));
