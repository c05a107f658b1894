// All that the store knows of one address: two questions for single keys, and nothing is looked through.

import { type Ip, ipFamily } from "#core/address/address.ts";
import { closest, conflictOf } from "#core/cluster/block-index.ts";
import type { Block } from "#core/cluster/membership.ts";
import { parseBlock } from "./keys.ts";
import type { CentralStore } from "./central-store.ts";
import { type Move, readMove } from "#cluster/moves/move-record.ts";
import type { Nonsense } from "./read-nodes.ts";
import { shownRecord } from "./read-addresses.ts";
import {
  type AddressRecord,
  type NodeRecord,
  readAddress,
  readBlock,
  readNode,
} from "./records.ts";

export interface FoundAddress {
  readonly ip: Ip;
  /** Who has it; absent when no node has told of it. */
  readonly lease?: AddressRecord;
  /** Absent unless it is on its way to another node. */
  readonly move?: Move;
  /** The blocks that it lies in: several only where they overlap. */
  readonly blocks: readonly Block[];
  /** The nodes of lease and blocks. */
  readonly nodes: readonly {
    readonly node: string;
    readonly isAlive: boolean;
    readonly record?: NodeRecord;
  }[];
  readonly conflict?: string;
  readonly nonsense: readonly Nonsense[];
}

export async function findAddress({ store, keys }: CentralStore, ip: Ip): Promise<FoundAddress> {
  const places = ipFamily(ip) === 4 ? keys.around(ip) : [];
  const [entry, moving, ...around] = await store.get([keys.pool(ip), keys.moves(ip), ...places]);
  const nonsense: Nonsense[] = [];
  const note = (key: string, fault: string) => void nonsense.push({ key: keys.shown(key), fault });

  const read = entry === undefined ? undefined : readAddress(entry.value);
  if (entry !== undefined && read !== undefined && "fault" in read) note(entry.key, read.fault);
  const lease = read !== undefined && "value" in read ? shownRecord(ip, read.value) : undefined;
  const move = readMove(moving?.value ?? "");
  const all = around.flatMap((one): Block[] => {
    const prefix = parseBlock(one?.key.slice(keys.blocks().length) ?? "");
    if (one === undefined || prefix === undefined) return [];
    const block = readBlock(one.value);
    if ("value" in block) return [{ ...block.value, prefix }];
    note(one.key, block.fault);
    return [];
  });

  const blocks = closest(all);
  const names = [...new Set([lease, ...blocks].flatMap((one) => one?.node ?? []))];
  const found = await store.get([...names.map(keys.nodes), ...names.map(keys.sessions)]);
  const nodes = names.map((node, index) => {
    const about = readNode(found[index]?.value ?? "");
    const isAlive = found[names.length + index] !== undefined;
    return { node, isAlive, ...("value" in about ? { record: about.value } : {}) };
  });
  const conflict = lease === undefined ? undefined : conflictOf(lease, blocks);
  return {
    ip,
    blocks,
    nodes,
    nonsense,
    ...(lease === undefined ? {} : { lease }),
    ...("value" in move ? { move: move.value } : {}),
    ...(conflict === undefined ? {} : { conflict }),
  };
}
