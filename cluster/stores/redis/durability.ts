// Whether a Redis keeps what it acknowledges: with its usual settings it does not.

import type { BrokerError } from "#core/errors.ts";
import { SECOND } from "#core/time.ts";
import { remedyOf } from "#core/problems/table.ts";
import type { Connection } from "./connection.ts";
import { refused } from "./fault.ts";

const LIMIT = 5 * SECOND;

interface Rule {
  readonly name: string;
  readonly wanted: string;
  readonly holds?: (value: string) => boolean;
}
const always: readonly Rule[] = [
  { name: "appendonly", wanted: "yes" },
  { name: "maxmemory-policy", wanted: "noeviction" },
  // Behind sentinels too: a master that is back before they miss it brings its replicas to what its own disk has.
  { name: "appendfsync", wanted: "always" },
  { name: "no-appendfsync-on-rewrite", wanted: "no" },
];
const replicated = (replicas: number): readonly Rule[] =>
  replicas === 0
    ? []
    : [
        {
          name: "min-replicas-to-write",
          wanted: `${replicas}`,
          holds: (value) => Number(value) >= replicas,
        },
      ];

/** The settings that it lacks, as redis.conf words them; undefined where they may not be read. */
export async function lackingSettings(
  connection: Connection,
  replicas: number,
): Promise<readonly string[] | undefined> {
  const rules = [...always, ...replicated(replicas)];
  let reply: unknown;
  try {
    [reply] = await connection.send([["CONFIG", "GET", ...rules.map(({ name }) => name)]], LIMIT);
  } catch (thrown) {
    // Hosted servers hide their settings.
    if (!connection.usable) throw thrown;
    return undefined;
  }
  const flat = Array.isArray(reply) ? reply.map(String) : [];
  const lacking = rules.filter(({ name, wanted, holds = (value) => value === wanted }) => {
    const at = flat.indexOf(name);
    return at >= 0 && !holds(flat[at + 1] ?? "");
  });
  return lacking.map(({ name, wanted }) => `${name} ${wanted}`);
}

/** The same from INFO, which hosted servers do not hide. It shows two of the settings. */
export const lackingByInfo = (fact: (name: string) => string): readonly string[] => [
  ...(fact("aof_enabled") === "0" ? ["appendonly yes"] : []),
  ...(["", "noeviction"].includes(fact("maxmemory_policy")) ? [] : ["maxmemory-policy noeviction"]),
];

/** Why nobody should write to this server. */
export async function weakness(
  connection: Connection,
  replicas: number,
): Promise<BrokerError | undefined> {
  const lacking = (await lackingSettings(connection, replicas)) ?? [];
  if (lacking.length === 0) return undefined;
  return refused(
    `Redis at ${connection.server} could lose what it acknowledges: it lacks ${lacking.join(", ")}`,
    remedyOf("durability/lacking").next,
  );
}
