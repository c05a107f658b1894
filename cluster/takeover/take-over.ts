// A machine without a subnet takes the place of a dead node. Cut off anywhere, it goes on when it is begun again.

import { fenceOf } from "#core/cluster/reclaim-rules.ts";
import { SECOND } from "#core/time.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { readRules } from "#cluster/cluster-settings.ts";
import { type Newcomer, identify, settleNewcomer } from "#cluster/join.ts";
import { readNode } from "#cluster/records.ts";
import type { Member } from "#cluster/registration.ts";
import type { Session } from "#cluster/store.ts";
import type { LedgerRecord } from "#core/ledger/record.ts";
import { keepPromises } from "#state/member-file.ts";
import { claim } from "./claim.ts";
import { handOver } from "./hand-over.ts";
import { inheritedRecords } from "./inherited-leases.ts";
import { type Place, readPlace } from "./place.ts";
import { type TakingAway, takeAway } from "./take-away.ts";

export interface TakingOver extends Pick<
  TakingAway,
  "central" | "estate" | "hands" | "clock" | "progress" | "signal"
> {
  readonly newcomer: Omit<Newcomer, "subnet" | "inherits">;
  /** The machine is the node's for as long as it lives. */
  readonly session: Session;
  /** Keeps the leases where the broker will find them; resolves when that is durable. */
  readonly keepLeases: (records: readonly LedgerRecord[]) => Promise<void>;
}

/** Throws what each of its parts does; nothing is ever in two hands. */
export async function takeOver(options: TakingOver): Promise<Member> {
  const { central, estate, newcomer, session, clock, keepLeases } = options;
  const { node, memberFile, bootId } = newcomer;
  const { subnet, saga } = estate;
  const inherits = {
    node: estate.node,
    epoch: saga.epoch,
    blocks: [],
    conditions: [],
    changes: [],
  };
  const applicant = { ...newcomer, subnet, serves: true, inherits };
  const { instance } = await settleNewcomer(central, applicant);
  const token = await claim(central, estate, { node, instance }, session);
  const taken = await takeAway({ ...options, token });
  const rules = await readRules(central);
  // Before the subnet is this machine's: whoever goes on from there need not know of the node before.
  const rested = Date.now() + rules.thresholds.reuse * SECOND;
  await keepLeases(inheritedRecords(estate, Date.now(), rested));
  // Nothing is given away here yet, so that the promise holds, and the cluster can act if this machine dies too.
  const seconds = fenceOf(rules, Object.keys(estate.machine).length > 0);
  if (seconds > 0) {
    const fence = { seconds, bootId, certain: clock.boottime() };
    await keepPromises(memberFile, { fence });
  }
  const { size, gateway, growing, movable } = estate.record ?? { size: 0 };
  const about = {
    ...newcomer.about,
    // Whoever frees or takes over what this machine has must find them, also if it dies before they are attached.
    eniIDs: saga.eniIDs,
    fence: seconds,
    tookOver: estate.node,
    size,
    gateway,
    growing,
    movable,
  };
  return handOver(central, session, { ...taken, estate, token, newcomer: { ...newcomer, about } });
}

/** What this machine has got from that node already, by an earlier run. */
export async function takenBefore(
  central: CentralStore,
  dead: string,
  newcomer: Pick<Newcomer, "node" | "memberFile">,
): Promise<Place | undefined> {
  const { store, keys } = central;
  const { identity } = await identify(central, newcomer);
  const { node } = newcomer;
  const [entry, named] = await store.get([keys.nodes(node), keys.subnets(node)]);
  const read = readNode(entry?.value ?? "");
  if ("fault" in read || named === undefined) return undefined;
  const { instance, epoch, tookOver, machine = {} } = read.value;
  if (instance !== identity.instance || tookOver !== dead) return undefined;
  return readPlace(central, {
    node: dead,
    holder: { node, epoch },
    first: named.value,
    record: read.value,
    // Whatever was attached to the machine before is detached by now.
    machine: { ...machine, instance: "" },
  });
}
