// cocoon-net takeover: shows what this machine would take over, asks, and does it.

import type { Command } from "commander";
import { leaveLeases, ownPlace } from "#broker/offline/inherited.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { readRules } from "#cluster/cluster-settings.ts";
import { join } from "#cluster/join.ts";
import { type Estate, readEstate } from "#cluster/takeover/estate.ts";
import { consultWitnesses } from "#cluster/witnesses.ts";
import type { Place } from "#cluster/takeover/place.ts";
import { takeOver, takenBefore } from "#cluster/takeover/take-over.ts";
import type { Config } from "#config/load.ts";
import { setupDifferences, withChoices, writeNodeFiles } from "#config/node-parts.ts";
import { formatPrefix } from "#core/address/prefix.ts";
import { fencedAfter } from "#core/cluster/reclaim-rules.ts";
import { restricts } from "#core/policy/policy.ts";
import { BrokerError } from "#core/errors.ts";
import type { Step } from "#provision/plan.ts";
import { lockProvisioning } from "#state/instance-lock.ts";
import { readPoolFile } from "#state/pool-file.ts";
import { requireConsent } from "#cli/consent.ts";
import type { Context } from "#cli/context.ts";
import { EXIT_DEGRADED } from "#cli/exit-codes.ts";
import { showAnswer } from "#cli/output.ts";
import { NEXT_AFTER_POOL, planInWords } from "#cli/plan-text.ts";
import { makeStateFolder } from "#cli/state-folder.ts";
import { type HeirPool, heirPool } from "./heir-pool.ts";

export interface TakeoverOptions {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly confirmPoweredOff?: boolean;
}

export async function takePlace(
  context: Context,
  command: Command,
  node: string,
  { dryRun = false, yes = false, confirmPoweredOff = false }: TakeoverOptions,
): Promise<void> {
  const config = await context.config(command);
  const central = await context.store(config);
  await using _store = central.store;
  const before = await takenBefore(central, node, ownPlace(config).newcomer);
  if (before === undefined) await refusePool(config);
  if (before === undefined && !dryRun) await consultWitnesses(central, node);
  const estate =
    before === undefined ? await readEstate(central, node, confirmPoweredOff) : undefined;
  const place = before ?? estate;
  if (place === undefined) throw new BrokerError("internal", `${node} has no place`);
  const { setup } = place;
  const inherited = setup === undefined ? config : withChoices(config, setup);
  refuseOtherDefaultPolicy(node, setup?.settings["vmPolicy"], config.vmPolicy);
  const pool = await heirPool(context, inherited, place);
  const { steps: making, warnings: ofPool } = await pool.preview();
  const warnings = [
    ...ofPool,
    ...(setup === undefined
      ? [
          `${node} recorded no settings, so its drop ranges, DNS servers, guards and reservations are not taken over; set them here before you start the broker`,
        ]
      : setupDifferences(inherited, setup)),
  ];
  const inUse = place.known.filter(({ state }) => state === "leased").length;
  const subnet = blocksOf(place);
  const steps = [...(estate === undefined ? [] : stepsOf(estate, inUse)), ...making];
  await showAnswer(context, command, { dryRun, node, subnet, inUse, steps, warnings }, () =>
    planInWords({ dryRun, steps, warnings }),
  );
  if (dryRun) return;
  await requireConsent(context, {
    yes,
    because:
      estate === undefined ? [] : [`${node} loses ${subnet}, where ${inUse} addresses are in use`],
    question: "Replace it with this machine?",
  });
  const degraded = await make(context, config, { central, place, estate, pool });
  context.terminal.err(`done: this node took over ${subnet} from ${node}\n`);
  for (const reason of degraded) context.terminal.err(`less than before: ${reason}\n`);
  if (degraded.length > 0) context.exit(EXIT_DEGRADED);
  context.terminal.err(NEXT_AFTER_POOL);
}

/** The node's VMs keep their own policies. Those without one would get this machine's default. */
function refuseOtherDefaultPolicy(node: string, was: unknown, is: string): void {
  if (typeof was !== "string" || !restricts(was) || was === is) return;
  throw new BrokerError(
    "invalid-config",
    `the VMs of ${node} had the policy ${was} by default, and this machine has vm-policy ${is}`,
    { hint: `put vm-policy: ${was} into this machine's config file, with that node's policies` },
  );
}

interface Making {
  readonly central: CentralStore;
  readonly place: Place;
  /** Undefined where an earlier run has taken it. */
  readonly estate: Estate | undefined;
  readonly pool: HeirPool;
}

/** The cluster hears of this machine until it has its pool. */
async function make(
  context: Context,
  config: Config,
  { central, place, estate, pool }: Making,
): Promise<readonly string[]> {
  await makeStateFolder(config.stateDir);
  using _held = lockProvisioning(config);
  const { newcomer, clock } = ownPlace(config);
  const session = await central.store.session((await readRules(central)).thresholds.session);
  let told = "";
  const progress = (text: string): void => {
    if (text !== told) context.terminal.err(`${text}\n`);
    told = text;
  };
  try {
    if (estate === undefined)
      await join(central, session, { ...newcomer, subnet: place.subnet, about: {} });
    else
      await takeOver({
        central,
        estate,
        session,
        clock,
        progress,
        hands: pool.hands,
        newcomer: { ...newcomer, about: pool.about },
        keepLeases: (leases) => leaveLeases(config, leases),
        signal: AbortSignal.any([context.interrupted(), session.ended]),
      });
    if (place.setup !== undefined) await writeNodeFiles(config, place.setup);
    return await pool.make();
  } finally {
    await session.close();
  }
}

async function refusePool({ poolFile }: Config): Promise<void> {
  const pool = await readPoolFile(poolFile);
  if (pool === undefined) return;
  throw new BrokerError("not-confirmed", `this machine already has a pool: ${pool.subnet}`, {
    hint: "run this on a machine without one, or run cocoon-net teardown first",
  });
}

/** What happens before this machine's own pool is made. */
function stepsOf(estate: Estate, inUse: number): readonly Step[] {
  const { node, terms, saga, machine } = estate;
  const asked = Object.keys(machine).length > 0;
  const until =
    terms.fence > 0 ? `, and ${Math.round(fencedAfter(terms.fence))} s have passed` : "";
  const off = terms.mayRun
    ? "it was drained"
    : `its machine is off${asked ? ", as its cloud reports" : ""}`;
  return [
    {
      action: "wait",
      target: node,
      detail: `until its epoch ${saga.epoch} is over${until}: ${off}`,
    },
    ...(asked
      ? [
          {
            action: "detach",
            target: saga.eniIDs.join(" ") || blocksOf(estate),
            detail: `from ${node}`,
          } as const,
        ]
      : []),
    {
      action: "update",
      target: blocksOf(estate),
      detail: `this node's in the cluster, with ${inUse} addresses in use`,
    },
  ];
}

const blocksOf = ({ subnet, further }: Place): string =>
  [subnet, ...further.map(({ prefix }) => prefix)].map(formatPrefix).join(" ");
