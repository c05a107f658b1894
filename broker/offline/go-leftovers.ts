// What the Go version of cocoon-net leaves on a node, for doctor and teardown.

import type { PoolFile } from "#state/pool-file.ts";
import { readBoundedSync } from "#state/read-bounded.ts";
import { livingGoDaemon } from "#broker/linux/go-daemon.ts";
import { openFirewall } from "#broker/linux/firewall.ts";
import { isGoRule } from "#broker/node/go-rules.ts";
import { parsePrefix } from "#core/address/prefix.ts";

const CRON_FILE = "/etc/cron.d/cocoon-net-fix-alias";
const CRON_LINE =
  /^@reboot root ip route del local \S+ dev \S+ table local 2>\/dev\/null \|\| true\n?$/;
const MAX_BYTES = 4_096;

/** The file by which it removes the guest agent's route at each boot; undefined when there is none, or somebody else's. */
export function goCronFile(): string | undefined {
  const text = readBoundedSync(CRON_FILE, MAX_BYTES);
  return text !== undefined && CRON_LINE.test(text) ? CRON_FILE : undefined;
}

/** Commands that remove its rules and its file; none while its daemon lives. */
export async function goLeftovers(
  bridge: string,
  pool: Pick<PoolFile, "subnet" | "secondaryNICs">,
): Promise<readonly string[][]> {
  const subnet = parsePrefix(pool.subnet);
  if (subnet === undefined || livingGoDaemon() !== undefined) return [];
  const network = { bridge, subnet, secondaryNics: pool.secondaryNICs };
  const { backend, tables } = await openFirewall().observe();
  const rules = (["filter", "nat"] as const).flatMap((table) =>
    tables[table].flatMap((line) => {
      const [, chain = "", rule = ""] = /^-A (\S+) (.*)$/.exec(line) ?? [];
      return isGoRule(network, chain, rule)
        ? [[`iptables-${backend}`, "-t", table, "-D", chain, ...rule.split(" ")]]
        : [];
    }),
  );
  const file = goCronFile();
  return file === undefined ? rules : [...rules, ["rm", file]];
}
