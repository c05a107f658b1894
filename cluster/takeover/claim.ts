// A machine becomes heir of a dead node: from then on the reclaimer leaves what the node had to it, for as long as it lives.

import * as z from "zod/mini";
import { GIVEN_UP } from "#core/cluster/membership.ts";
import { BrokerError } from "#core/errors.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import type { Leaving } from "#cluster/forget-node.ts";
import { readAs, readNode } from "#cluster/records.ts";
import { settle } from "#cluster/settle.ts";
import type { Condition, Session } from "#cluster/store.ts";
import type { Estate } from "./estate.ts";

/** `heirs/<dead node>`. */
const heirSchema = z.looseObject({ node: z.string(), instance: z.string() });
export type Heir = z.infer<typeof heirSchema>;

/**
 * Resolves with what every later write of the heir names. The node's epoch ends in the same moment, unless it has ended before. Throws `already-running` where another machine is at work, and
 * `stale-call` where something changed since the estate was read.
 */
export async function claim(
  { store, keys }: CentralStore,
  { node, saga, entries }: Estate,
  heir: Heir,
  session: Session,
): Promise<Condition> {
  const key = keys.heirs(node);
  const [rival] = await store.get([key]);
  const read = readAs(heirSchema, rival?.value ?? "");
  // An earlier run of this machine that was cut off: its session has yet to end.
  const isOwn = "value" in read && read.value.instance === heir.instance;
  if (rival !== undefined && !isOwn)
    throw new BrokerError(
      "already-running",
      `${"value" in read ? read.value.node : "another machine"} is already taking over or freeing ${node}`,
      { hint: "cocoon-net reclaim list shows the progress" },
    );
  const { record } = entries;
  const known = readNode(record?.value ?? "");
  // Given up, it could not register any more.
  if ("value" in known && known.value.instance === heir.instance)
    throw new BrokerError("invalid-request", `this machine is ${node} itself`, {
      hint: "run cocoon-net init: its subnet is kept for it",
    });
  const value = JSON.stringify({ ...saga, heir: heir.node });
  const outcome = await settle(
    store,
    [
      { key, is: rival?.revision ?? "absent" },
      { key: keys.reclaim(node), is: entries.saga?.revision ?? "absent" },
      ...(record === undefined
        ? []
        : [
            { key: record.key, is: record.revision },
            { key: keys.sessions(node), is: "absent" as const },
          ]),
    ],
    [
      { key, value: JSON.stringify(heir), session },
      { key: keys.reclaim(node), value },
      ...(record === undefined || "fault" in known
        ? []
        : [{ key: record.key, value: JSON.stringify({ ...known.value, status: GIVEN_UP }) }]),
    ],
  );
  if (!outcome.made)
    throw new BrokerError("stale-call", `the records of ${node} changed meanwhile`, {
      hint: "check with cocoon-net nodes whether it came back; if not, run this command again",
    });
  return { key, is: outcome.revision };
}

/**
 * Keeps heirs away for as long as the session lives, while what the node had is being freed. Resolves with what every later write
 * names. Throws `stale-call` where another machine is taking its place, or the node has changed since.
 */
export async function holdPlace(
  { store, keys }: CentralStore,
  { node, record }: Pick<Leaving, "node" | "record">,
  session: Session,
): Promise<Condition> {
  const key = keys.heirs(node);
  const value: Heir = { node: "node forget", instance: "" };
  const outcome = await settle(
    store,
    [
      { key, is: "absent" },
      ...(record === undefined
        ? []
        : [
            { key: record.key, is: record.revision },
            { key: keys.sessions(node), is: "absent" as const },
          ]),
    ],
    [{ key, value: JSON.stringify(value), session }],
  );
  if (outcome.made) return { key, is: outcome.revision };
  throw new BrokerError(
    "stale-call",
    `${node} has just changed, or another machine is replacing it`,
    { hint: "see cocoon-net nodes and cocoon-net reclaim list, then run this command again" },
  );
}
