// All that a dead or emptied node leaves, and whether another machine may take it over as it is.

import { formatPrefix } from "#core/address/prefix.ts";
import { type Terms, takeoverTerms } from "#core/cluster/takeover.ts";
import { BrokerError } from "#core/errors.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { requireChecked } from "#cluster/moves/rollback.ts";
import { FORGOTTEN } from "#cluster/read-nodes.ts";
import { type Saga, newStep, readSaga } from "#cluster/reclaim/saga-record.ts";
import { readNode } from "#cluster/records.ts";
import type { Entry } from "#cluster/store.ts";
import { understood } from "#cluster/understood.ts";
import { type Place, readPlace } from "./place.ts";

export interface Estate extends Place {
  readonly terms: Terms;
  /** As it stands, or as it would begin. */
  readonly saga: Saga;
  readonly entries: {
    readonly saga: Entry | undefined;
    /** Where the name is still this machine's. */
    readonly record: Entry | undefined;
  };
}

/**
 * Changes nothing. Throws `not-confirmed` while the node lives, where its addresses are being freed already, and where nothing proves that
 * its machine is off, and what {@link readPlace} throws.
 */
export async function readEstate(
  central: CentralStore,
  node: string,
  isConfirmed: boolean,
): Promise<Estate> {
  const { store, keys } = central;
  const [entry, session, sagaEntry, named] = await store.get([
    keys.nodes(node),
    keys.sessions(node),
    keys.reclaim(node),
    keys.subnets(node),
  ]);
  const record = understood(keys, entry, readNode);
  const begun = understood(keys, sagaEntry, readSaga);
  const epoch = begun?.epoch ?? record?.epoch ?? 0;
  const isCurrent = record?.epoch === epoch && record.status !== FORGOTTEN;
  if (isCurrent && session !== undefined)
    throw new BrokerError("not-confirmed", `${node} is alive: it has a session in the store`, {
      hint: record.drain
        ? `stop its broker there: systemctl disable --now cocoon-net`
        : `power it off; or run cocoon-net node drain ${node} and stop its broker`,
    });
  if (begun !== undefined && begun.heir === "" && begun.step !== "fencing")
    throw new BrokerError("not-confirmed", `the addresses of ${node} are already being freed`, {
      hint: "set this machine up with cocoon-net init; cocoon-net reclaim list shows the progress",
    });
  await requireChecked(central, `addresses of ${node}`, { nodes: [node] });
  const { machine = {}, eniIDs = [], fence = 0 } = begun ?? record ?? {};
  const place = await readPlace(central, {
    node,
    holder: { node, epoch },
    first: isCurrent ? named?.value : undefined,
    record: isCurrent ? record : undefined,
    machine,
  });
  const blocks = [place.subnet, ...place.further.map(({ prefix }) => prefix)].map(formatPrefix);
  const owner = {
    fence,
    hasProof: Object.keys(machine).length > 0,
    isDrained:
      isCurrent &&
      record.drain &&
      record.closed !== "" &&
      place.known.every(({ state }) => state !== "leased"),
  };
  // What was said when this began holds still.
  const before = begun?.heir ? { fence, mayRun: false } : undefined;
  const terms = takeoverTerms(owner, isConfirmed) ?? before;
  if (terms === undefined)
    throw new BrokerError("not-confirmed", `nothing proves that the machine of ${node} is off`, {
      hint: "if it is permanently off, pass --confirm-powered-off",
    });
  return {
    ...place,
    terms,
    saga: {
      ...(begun ?? { ...newStep("fencing"), epoch, rest: 0, machine, eniIDs, blocks }),
      fence: terms.fence,
      heir: begun?.heir ?? "",
    },
    entries: { saga: sagaEntry, record: isCurrent ? entry : undefined },
  };
}
