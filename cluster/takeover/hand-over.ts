// The dead node's blocks become the heir's: in one transaction, so that each is somebody's at every moment, and never two machines'.

import type { CentralStore } from "#cluster/central-store.ts";
import { forgottenRecord } from "#cluster/forget-node.ts";
import { type Newcomer, join } from "#cluster/join.ts";
import type { Member } from "#cluster/registration.ts";
import type { Condition, Session } from "#cluster/store.ts";
import type { Estate } from "./estate.ts";
import type { TakenAway } from "./take-away.ts";

export interface HandingOver extends TakenAway {
  readonly estate: Estate;
  readonly token: Condition;
  readonly newcomer: Omit<Newcomer, "subnet" | "inherits">;
}

/** The heir is a member of the cluster from then on, for as long as the session lives. Throws what registering throws. */
export function handOver(
  central: CentralStore,
  session: Session,
  { estate, token, known, record, newcomer }: HandingOver,
): Promise<Member> {
  const { keys } = central;
  const { node, subnet, further, saga } = estate;
  const { epoch } = saga;
  // Under its own name the heir's registration says what there is to say. The epoch stays, by which the machine is known if it comes back.
  const isLeft = node !== newcomer.node && record?.record.epoch === epoch;
  const instance = record?.record.epoch === epoch ? record.record.instance : undefined;
  return join(central, session, {
    ...newcomer,
    subnet,
    serves: true,
    inherits: {
      node,
      epoch,
      blocks: further.map(({ prefix }) => prefix),
      conditions: [
        ...further.map(({ prefix, revision }) => ({ key: keys.block(prefix), is: revision })),
        token,
        { key: known.entry.key, is: known.entry.revision },
        ...(isLeft ? [{ key: record.entry.key, is: record.entry.revision }] : []),
      ],
      changes: [
        { key: token.key },
        { key: known.entry.key },
        ...(instance === undefined
          ? []
          : [{ key: keys.ended(node), value: JSON.stringify({ epoch, instance }) }]),
        ...(isLeft ? [forgottenRecord(record.entry, epoch), { key: keys.subnets(node) }] : []),
      ],
    },
  });
}
