// cocoon-net daemon --standby: a machine without a pool waits until a node is given up, and takes its place.

import { join } from "node:path";
import type { CentralStore } from "#cluster/central-store.ts";
import { readRules } from "#cluster/cluster-settings.ts";
import { type ReclaimView, readReclaim } from "#cluster/reclaim/reclaim-view.ts";
import { settle } from "#cluster/settle.ts";
import { takenBefore } from "#cluster/takeover/take-over.ts";
import type { Config } from "#config/load.ts";
import { type VacantPlace, firstVacant } from "#core/cluster/takeover.ts";
import { inWords, toBrokerError } from "#core/errors.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { MEMBER_FILE } from "#state/member-file.ts";
import { readPoolFile } from "#state/pool-file.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import type { Context } from "#cli/context.ts";
import { EXIT_USAGE, exitCodeOf } from "#cli/exit-codes.ts";
import { runOwnCommand } from "#cli/own-command.ts";
import { pause } from "#io/wait.ts";

/** Between two tries after something went wrong. */
const RETRY: Millis = 10 * SECOND;
/** Looks within a session's length. */
const LOOKS = 3;

/** Until the machine has a pool that can be served, or the process is interrupted. Only settings that make no sense are thrown. */
export async function standBy(context: Context, config: Config): Promise<void> {
  const signal = context.interrupted();
  const { terminal } = context;
  let told = "";
  while (!signal.aborted && !(await isServable(config))) {
    try {
      await watch(context, config, (text) => {
        if (text !== told) terminal.err(`${text}\n`);
        told = text;
      });
    } catch (thrown) {
      const error = toBrokerError(thrown);
      if (exitCodeOf[error.code] === EXIT_USAGE) throw error;
      if (error.message !== told)
        terminal.err(`standing by, and trying again: ${inWords(error)}\n`);
      told = error.message;
      await pause(RETRY, signal);
    }
  }
}

async function isServable({ poolFile }: Config): Promise<boolean> {
  const pool = await readPoolFile(poolFile);
  return pool !== undefined && provisioningOf(pool)?.state !== "provisioning";
}

/** For as long as a session lives, or until a place was taken. */
async function watch(
  context: Context,
  config: Config,
  tell: (text: string) => void,
): Promise<void> {
  const central = await context.store(config);
  await using store = central.store;
  const { session: seconds } = (await readRules(central)).thresholds;
  const session = await store.session(seconds);
  const signal = AbortSignal.any([context.interrupted(), session.ended]);
  try {
    const key = central.keys.standbys(config.nodeName);
    await settle(store, [], [{ key, value: "{}", session }]);
    const { platform = "local" } = config;
    /** Those that this machine could not take, as they were then. */
    const refused = new Set<string>();
    while (!signal.aborted) {
      const place = await placeFor(central, config, platform, refused);
      if (place === undefined) {
        tell(`standing by as ${config.nodeName} for the first node on ${platform} that dies`);
        await pause((seconds * SECOND) / LOOKS, signal);
        continue;
      }
      tell(`replacing ${place.node}`);
      const code = await runOwnCommand(
        config,
        "takeover",
        [place.node, "--yes"],
        context.interrupted(),
      );
      if (await isServable(config)) return;
      refused.add(nameOf(place));
      tell(`${place.node} was not replaced: exit code ${code}`);
      await pause(RETRY, signal);
    }
  } finally {
    await session.close();
  }
}

type Wanted = Pick<VacantPlace, "node" | "since">;
const nameOf = ({ node, since }: Wanted): string => `${node} ${since}`;

/** What an earlier run of this machine has begun comes first. */
export async function placeFor(
  central: CentralStore,
  { nodeName, stateDir }: Pick<Config, "nodeName" | "stateDir">,
  platform: string,
  refused: ReadonlySet<string>,
): Promise<Wanted | undefined> {
  const view = await readReclaim(central);
  const begun = view.nodes.get(nodeName)?.record.tookOver;
  const newcomer = { node: nodeName, memberFile: join(stateDir, MEMBER_FILE) };
  if (begun !== undefined && (await takenBefore(central, begun, newcomer)) !== undefined)
    return { node: begun, since: "" };
  if (view.rules.reclaim !== "automatic" || view.brake.suspended !== "") return undefined;
  return firstVacant(
    placesIn(view).filter((place) => !refused.has(nameOf(place))),
    platform,
  );
}

const placesIn = ({ sagas }: ReclaimView): readonly VacantPlace[] =>
  Array.from(sagas, ([node, { saga, isClaimed }]) => {
    const { step, since, heir, machine } = saga;
    return { node, platform: machine["platform"] ?? "", step, since, heir, isClaimed };
  });
