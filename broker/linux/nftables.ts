// One table of nftables, through the nft program: listed, replaced, taken away.

import { BrokerError, hasCode } from "#core/errors.ts";
import { TARGET } from "#broker/node/ipv6-rules.ts";
import type { NodeTables } from "#broker/node/machine.ts";
import { runCommand } from "./command.ts";
import { unlessNoNftables } from "./firewall.ts";

/** Throws `system-failure` with a remedy where nft is not installed and was asked for more than what stands. */
export function openTables(): NodeTables {
  return {
    async list({ family, table }) {
      try {
        return await unlessNoNftables(runCommand("nft", ["-j", "list", "table", family, table]));
      } catch (thrown) {
        if (thrown instanceof BrokerError && (isMissing(thrown) || isAbsent(thrown)))
          return undefined;
        throw thrown;
      }
    },
    async write(text) {
      try {
        await runCommand("nft", ["-f", "-"], await forInstalledNft(text));
      } catch (thrown) {
        if (!(thrown instanceof BrokerError) || !isMissing(thrown)) throw thrown;
        throw new BrokerError("system-failure", "nft is not installed", {
          cause: thrown,
          hint: "apt-get install nftables",
        });
      }
    },
    async remove({ family, table }) {
      await runCommand("nft", ["delete", "table", family, table]);
    },
  };
}

/** Asks before each write, because a package upgrade can replace nft while the broker runs. */
async function forInstalledNft(text: string): Promise<string> {
  if (!text.includes(TARGET.name)) return text;
  return runCommand("nft", ["describe", TARGET.name]).then(
    () => text,
    () => text.replaceAll(TARGET.name, TARGET.offset),
  );
}

/** nft's word for a table that does not exist. */
const isAbsent = (error: BrokerError): boolean =>
  error.message.includes("No such file or directory");

const isMissing = ({ cause }: BrokerError): boolean => hasCode(cause, "ENOENT");
