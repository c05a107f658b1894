// Converts between pool.json and the node's holdings. In the file, a block without `ips` is open, an empty list is closed, and a filled
// list is hosted.

import { type Prefix, containsIp, formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import {
  type BlockState,
  type HeldBlock,
  type Holdings,
  isBeingRemoved,
  isSamePrefix,
} from "#core/holdings/holdings.ts";
import { areWithin } from "#core/space/pool.ts";
import type { PoolBlock } from "./pool-blocks.ts";
import type { PoolFile } from "./pool-file.ts";
import { provisioningOf } from "./provisioning-journal.ts";

/** Returns its argument where the file is to stay as it is. */
export type PoolEdit = (file: PoolFile) => PoolFile;

/** Files never change, and requests ask for gateways. */
const decoded = new WeakMap<PoolFile, Holdings>();

export function holdingsOf(file: PoolFile): Holdings {
  let holdings = decoded.get(file);
  if (holdings === undefined) {
    holdings = { first: firstBlock(file), further: file.blocks.map(decode), away: file.away };
    decoded.set(file, holdings);
  }
  return holdings;
}

/** Makes a change of the holdings an edit of the file. Entries that it leaves alone are written back as they were read. */
export const editHoldings =
  (change: (holdings: Holdings) => Holdings): PoolEdit =>
  (file) => {
    const before = holdingsOf(file);
    const holdings = change(before);
    if (holdings === before) return file;
    const { first, further, away } = holdings;
    const blocks = further.map((block) => {
      const place = before.further.findIndex(({ subnet }) => isSamePrefix(subnet, block.subnet));
      const entry = file.blocks[place];
      return entry !== undefined && before.further[place] === block ? entry : encode(block, entry);
    });
    if (first === before.first) return { ...file, blocks, away };
    const outside = file.ips?.filter((ip) => !containsIp(first.subnet, ip)) ?? [];
    return { ...file, ips: first.ips && [...first.ips, ...outside], blocks, away };
  };

/** The further blocks as a new pool.json lists them. */
export const blockEntries = ({ further }: Holdings): readonly PoolBlock[] =>
  further.map((block) => encode(block, undefined));

/** The subnet of a block in pool.json or in a move. Throws `invalid-config` where it is none. */
export function subnetOf({ subnet }: Pick<PoolBlock, "subnet">): Prefix {
  const prefix = parsePrefix(subnet);
  if (prefix !== undefined) return prefix;
  throw new BrokerError("invalid-config", `subnet ${subnet} in pool.json is not a range`, {
    hint: "recreate the file with cocoon-net adopt",
  });
}

function firstBlock(file: PoolFile): HeldBlock {
  const subnet = subnetOf(file);
  const isClean = file.ips === undefined || areWithin(subnet, file.ips);
  const ips = isClean ? file.ips : file.ips.filter((ip) => containsIp(subnet, ip));
  return { subnet, gateway: file.gateway, state: "open", isKept: true, ips, parts: partsOf(file) };
}

/** A growing node uses up one interface after the other, so that the last ones can be emptied. */
function partsOf(file: PoolFile): HeldBlock["parts"] {
  const { growing, attachments = [] } = provisioningOf(file) ?? {};
  if (growing !== true || attachments.length === 0) return undefined;
  return new Map(attachments.flatMap(({ ips }, part) => ips.map((ip) => [ip, part])));
}

function decode(entry: PoolBlock): HeldBlock {
  const { gateway, ips, kept } = entry;
  return { subnet: subnetOf(entry), gateway, ips, state: stateOf(entry), isKept: kept === true };
}

export function stateOf({ ips, draining }: PoolBlock): BlockState {
  if (ips === undefined) return draining === true ? "draining" : "open";
  if (ips.length > 0) return "hosted";
  return draining === true ? "drained" : "closed";
}

/** `entry` keeps the keys that this version does not know. */
const encode = (block: HeldBlock, entry: PoolBlock | undefined): PoolBlock => ({
  subnet: formatPrefix(block.subnet),
  ...entry,
  gateway: block.gateway,
  ips: block.ips,
  kept: block.isKept || undefined,
  draining: isBeingRemoved(block) || undefined,
});
