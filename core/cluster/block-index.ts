// In whose block an address lies, and what is wrong when somebody else has it.

import { type Ip, familyBits, ipFamily } from "#core/address/address.ts";
import {
  type Prefix,
  comparePrefixes,
  containsPrefix,
  formatPrefix,
  isSingle,
  prefixOf,
} from "#core/address/prefix.ts";
import type { Block } from "./membership.ts";

/** Blocks by their text: an address is looked up once for each length that there is, however many blocks there are. */
export class BlockIndex {
  readonly #blocks: ReadonlyMap<string, Block>;
  readonly #lengths: readonly number[];

  constructor(blocks: readonly Block[]) {
    this.#blocks = new Map(blocks.map((block) => [formatPrefix(block.prefix), block]));
    this.#lengths = [...new Set(blocks.map(({ prefix }) => prefix.length))];
  }

  /** Several only where blocks overlap. */
  around(ip: Ip): readonly Block[] {
    return closest(
      this.#lengths
        .filter((length) => length <= familyBits(ipFamily(ip)))
        .flatMap((length) => this.#blocks.get(formatPrefix(prefixOf(ip, length))) ?? []),
    );
  }
}

/** An address that has moved to another node is a block of its own: those around it have no say in it. */
export function closest(around: readonly Block[]): readonly Block[] {
  const single = around.filter(({ prefix }) => isSingle(prefix));
  return single.length === 0 ? around : single;
}

/** Why an address is not where it belongs, given the blocks around it; undefined when all is well. */
export function conflictOf(
  holder: { readonly node: string; readonly epoch: number },
  around: readonly Block[],
): string | undefined {
  const nodes = [...new Set(around.map(({ node }) => node))];
  if (nodes.length > 1)
    return `it lies in the blocks of ${nodes.join(" and ")}: each may allocate it`;
  const [block] = around;
  if (block === undefined) return `${holder.node} has it, but it lies in no node's block`;
  if (block.node !== holder.node)
    return `${holder.node} has it, but it lies in ${formatPrefix(block.prefix)} of ${block.node}`;
  if (around.some(({ epoch }) => epoch === holder.epoch)) return undefined;
  return `it is of epoch ${holder.epoch} of ${holder.node}, its block of epoch ${block.epoch}`;
}

/** Pairs of blocks of which the first contains the second, or is the same. */
export function overlapsAmong<Held extends { readonly prefix: Prefix }>(
  blocks: readonly Held[],
): readonly (readonly [Held, Held])[] {
  const sorted = blocks.toSorted((one, other) => comparePrefixes(one.prefix, other.prefix));
  const found: (readonly [Held, Held])[] = [];
  let around: Held | undefined;
  for (const block of sorted) {
    if (around !== undefined && containsPrefix(around.prefix, block.prefix))
      found.push([around, block]);
    else around = block;
  }
  return found;
}
