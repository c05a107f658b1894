// cocoon-net daemon --rejoin: a node whose subnet was given to others is set up anew, with the choices that its pool records.

import { rm } from "node:fs/promises";
import { join } from "node:path";
import * as z from "zod/mini";
import { isCloud } from "#core/platforms.ts";
import type { Config } from "#config/load.ts";
import { BrokerError } from "#core/errors.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { MEMBER_FILE, readPromises } from "#state/member-file.ts";
import { type PoolFile, readPoolFile } from "#state/pool-file.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import { replaceFile } from "#state/replace-file.ts";
import type { Context } from "#cli/context.ts";
import { EXIT_DEGRADED, EXIT_OK, EXIT_USAGE } from "#cli/exit-codes.ts";
import { runOwnCommand } from "#cli/own-command.ts";
import { pause } from "#io/wait.ts";
import { readJsonFile } from "#state/json-file.ts";

/** In the state folder while a node is being set up anew: teardown takes pool.json away, and its choices with it. */
const FILE = "rejoin.json";
const MODE = 0o600;
const MAX_BYTES = 1_048_576;
/** Between two tries of a part. */
const RETRY: Millis = 10 * SECOND;

const schema = z.object({
  /** What is torn down. */
  subnet: z.string(),
  command: z.enum(["init", "adopt"]),
  words: z.array(z.string()),
});
type Anew = z.infer<typeof schema>;

/**
 * Does nothing where the node's subnet is its own. Each part is a process of its own, with the rights in the cloud that this one lacks.
 * One that fails is run again, since a cloud that is busy or away comes back. Cut off anywhere, it goes on at the next start. Throws
 * `provisioning-unfinished` where it is interrupted, or settings make no sense.
 */
export async function rejoin(
  context: Context,
  config: Config,
  wait = (signal: AbortSignal): Promise<void> => pause(RETRY, signal),
): Promise<void> {
  const path = join(config.stateDir, FILE);
  const pool = await readPoolFile(config.poolFile);
  const anew =
    (await readJsonFile(path, schema, MAX_BYTES, (fault) => fault)) ??
    ((await isOver(config)) ? await planAnew(path, pool) : undefined);
  if (anew === undefined) return;
  const run = async (command: "teardown" | Anew["command"], words: readonly string[]) => {
    const signal = context.interrupted();
    for (;;) {
      const code = await runOwnCommand(config, command, [...words, "--yes"], signal);
      if (code === EXIT_OK || code === EXIT_DEGRADED) return;
      const ended = `cocoon-net ${command} ended with ${code}`;
      const isFinal = () => code === EXIT_USAGE || signal.aborted;
      if (!isFinal()) {
        context.terminal.err(`${ended}: it is run again\n`);
        await wait(signal);
      }
      if (isFinal())
        throw new BrokerError("provisioning-unfinished", ended, {
          hint: "see its error above; the next start resumes",
        });
    }
  };
  context.terminal.err(`${anew.subnet} is no longer this node's: setting the node up again\n`);
  if (pool?.subnet === anew.subnet) await run("teardown", []);
  await run(anew.command, anew.words);
  await rm(path, { force: true });
}

const isOver = async ({ stateDir }: Config): Promise<boolean> =>
  (await readPromises(join(stateDir, MEMBER_FILE))).over !== undefined;

async function planAnew(path: string, pool: PoolFile | undefined): Promise<Anew | undefined> {
  if (pool === undefined) return undefined;
  const anew = {
    subnet: pool.subnet,
    command: isFromCloud(pool) ? "init" : "adopt",
    words: choicesOf(pool),
  } as const;
  await replaceFile(path, JSON.stringify(anew), MODE);
  return anew;
}

const isFromCloud = (pool: PoolFile): boolean =>
  isCloud(pool.platform) && provisioningOf(pool)?.state !== "adopted";

/** Flags that bring the same settings about; subnet and gateway are the cluster's to give. */
function choicesOf(pool: PoolFile): string[] {
  const { poolSize, movable, growing } = provisioningOf(pool) ?? {};
  const size =
    (growing && "auto") ?? poolSize ?? (isFromCloud(pool) ? pool.ips?.length : undefined);
  return [
    `--platform=${pool.platform}`,
    `--node-name=${pool.nodeName}`,
    ...(size === undefined ? [] : [`--pool-size=${size}`]),
    ...(pool.dnsServers.length === 0 ? [] : [`--dns=${pool.dnsServers.join(",")}`]),
    ...pool.dropCIDRs.map((range) => `--drop-cidr=${range}`),
    ...(pool.dropInternalAccess ? ["--drop-internal-access"] : []),
    ...(pool.makeDefault === true ? ["--make-default"] : []),
    // On platform local the prefix is the cluster's.
    ...(pool.ipv6Prefix && pool.platform !== "local" ? [`--ipv6-prefix=${pool.ipv6Prefix}`] : []),
    ...(pool.ipv6DropInbound === true ? ["--ipv6-drop-inbound"] : []),
    ...(pool.ipv6AllowGaps ?? []).map((gap) => `--ipv6-allow-gap=${gap}`),
    ...(movable === true ? ["--movable"] : []),
  ];
}
