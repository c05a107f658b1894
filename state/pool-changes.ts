// What differs between two states of pool.json, value by value, as people are shown it.

import { isClosed } from "#core/holdings/holdings.ts";
import { type PoolFile, listedAddresses } from "./pool-file.ts";
import { stateOf } from "./pool-holdings.ts";

export interface PoolChange {
  /** The key of pool.json. */
  readonly name: string;
  readonly from: string;
  readonly to: string;
}

const names = [
  "platform",
  "nodeName",
  "subnet",
  "gateway",
  "ipv6Prefix",
  "ipv6DropInbound",
  "ipv6AllowGaps",
  "primaryNIC",
  "secondaryNICs",
  "eniIDs",
  "subnetID",
  "aliasRangeName",
  "dnsServers",
  "dropInternalAccess",
  "dropCIDRs",
  "manageIptables",
  "away",
] as const satisfies readonly (keyof PoolFile)[];

/** All but the time of writing and what provisioning notes for itself; without a pool before, each value is new. */
export function poolChanges(before: PoolFile | undefined, after: PoolFile): readonly PoolChange[] {
  const changes = names.flatMap((name) => {
    const [from, to] = [inWords(before?.[name]), inWords(after[name])];
    return from === to ? [] : [{ name, from, to }];
  });
  return [...changes, ...changeOfAddresses(before, after), ...changeOfBlocks(before, after)];
}

function inWords(value: PoolFile[(typeof names)[number]] | undefined): string {
  const text = Array.isArray(value) ? value.join(" ") : String(value ?? "");
  return text === "" ? "none" : text;
}

/** Thousands of addresses are told by their number. */
function changeOfAddresses(before: PoolFile | undefined, after: PoolFile): readonly PoolChange[] {
  const [old, now] = [before && listedAddresses(before), listedAddresses(after)];
  const [oldSet, nowSet] = [new Set(old), new Set(now)];
  const [added, gone] = [nowSet.difference(oldSet).size, oldSet.difference(nowSet).size];
  const from = before === undefined ? "none" : countInWords(old);
  if (from === countInWords(now) && added + gone === 0) return [];
  const moved = old === undefined || now === undefined ? "" : ` (${added} added, ${gone} removed)`;
  return [{ name: "ips", from, to: `${countInWords(now)}${moved}` }];
}

function changeOfBlocks(before: PoolFile | undefined, after: PoolFile): readonly PoolChange[] {
  const [from, to] = [blocksInWords(before?.blocks), blocksInWords(after.blocks)];
  return from === to ? [] : [{ name: "blocks", from, to }];
}

const blocksInWords = (blocks: PoolFile["blocks"] = []): string =>
  blocks
    .map((block) => ({ ...block, state: stateOf(block) }))
    .filter((block) => !isClosed(block))
    .map(({ subnet, state, ips = [] }) =>
      state === "hosted" ? `${ips.join(" ")} of ${subnet}` : subnet,
    )
    .join(", ") || "none";

const countInWords = (ips: readonly unknown[] | undefined): string =>
  ips === undefined ? "the whole subnet" : ips.length === 0 ? "none" : `${ips.length} addresses`;
