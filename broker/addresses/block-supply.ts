// A node on GKE grows by blocks of its cluster, which the store gives and the cloud puts on its machine.

import { type Prefix, formatPrefix, guestAddresses, parsePrefix } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { type Holdings, furtherPrefixes, isInService } from "#core/holdings/holdings.ts";
import { takenIn } from "#core/holdings/use.ts";
import { readCluster } from "#cluster/cluster-settings.ts";
import { refuseCollision } from "#cluster/ipv6-prefix.ts";
import { reserveBlocks } from "#cluster/growth/further-blocks.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import type { Joined } from "#broker/cluster/joined.ts";
import { type BlockWork, attach, detach, resume } from "./attach.ts";
import type { GivenPool } from "./grower.ts";
import type { Supply, Work } from "./supply.ts";

/** One transaction of the store changes as many; an interface on Google Cloud takes 150 alias ranges, those of others included. */
export const MOST_BLOCKS = 96;

export interface BlockSupplyOptions {
  readonly node: string;
  readonly joined: Joined;
  readonly given: Pick<GivenPool, "space">;
  readonly owner: BlockWork["owner"];
  /** The further blocks that the broker goes by. */
  readonly holdings: () => Holdings;
  /** Blocks that this process has seen on the machine. */
  readonly certain: Set<string>;
}

export function blockSupply(options: BlockSupplyOptions): Supply {
  const { joined, given, certain } = options;
  const { central, ended } = joined;
  const member = { ...joined.member, node: options.node };
  const growing = ({ hands, signal }: Work) => ({
    owner: options.owner,
    store: { central, member },
    hands,
    isUnused: (block: Prefix) => takenIn(given.space, block) === 0,
    signal,
  });
  return {
    ended,
    blocks: () =>
      furtherPrefixes(options.holdings(), (one) => isInService(one) && !one.isKept).map(
        (block) => ({
          name: formatPrefix(block),
          size: guestAddresses(block),
          taken: takenIn(given.space, block),
        }),
      ),
    async resume(work) {
      const about = growing(work);
      await resume(about, certain);
      const holdings = holdingsOf(await about.owner.read());
      for (const block of furtherPrefixes(holdings, isInService)) certain.add(formatPrefix(block));
    },
    async take(count, work) {
      const most = MOST_BLOCKS - furtherPrefixes(options.holdings(), isInService).length;
      if (most <= 0) throw tooMany();
      const { ipv6Prefix } = await options.owner.read();
      if (ipv6Prefix !== undefined)
        refuseCollision(ipv6Prefix, (await readCluster(central)).config.parents);
      const more = await reserveBlocks(central, member, Math.min(count, most));
      await attach(growing(work), more);
      const names = more.map(formatPrefix);
      for (const name of names) certain.add(name);
      return names;
    },
    giveBack: async (names, work) =>
      (
        await detach(
          growing(work),
          names.flatMap((name) => parsePrefix(name) ?? []),
        )
      ).map(formatPrefix),
  };
}

const tooMany = (): BrokerError =>
  new BrokerError("cloud-limit", `this node has ${MOST_BLOCKS} further blocks, and takes no more`, {
    hint: "use larger blocks: cocoon-net cluster edit --prefix-length",
  });
