// What must be true before a move takes its next step.

import { ip as address } from "#core/address/address.ts";
import { containsIp, parsePrefix } from "#core/address/prefix.ts";
import { readMove } from "#cluster/moves/move-record.ts";
import type { NodeRecord } from "#cluster/records.ts";
import { type Timeline, keys, nameIn, nodeIn } from "./timeline.ts";

/** A node accepts an address only after the cloud has attached it there. If the command died now, the VM would have no traffic. */
export function* acceptedTooSoon({
  changes,
  began,
  clouds,
  machineOf,
}: Timeline): Generator<string> {
  const records = new Map<string, NodeRecord>();
  for (const change of changes) {
    const { era, key, value = "", revision, at } = change;
    const record = nodeIn(change);
    if (record !== undefined) records.set(`${era} ${key}`, record);
    const ip = nameIn(keys.moves(), key);
    // A copy of the store repeats what happened before it was taken.
    if (ip === undefined || revision <= (began.get(era) ?? 0n)) continue;
    const read = readMove(value);
    if ("fault" in read || read.value.step !== "accepting") continue;
    const { node, epoch } = read.value.to;
    const target = records.get(`${era} ${keys.nodes(node)}`);
    const machine = target?.epoch === epoch ? machineOf(target.instance) : undefined;
    const hasHeld = clouds
      .get(machine ?? "")
      ?.some(
        (state) =>
          state.at <= at && state.holds.some((one) => containsIp(parsePrefix(one)!, address(ip))),
      );
    if (hasHeld === false) yield `${node} was to accept ${ip} before the cloud had attached it`;
  }
}
