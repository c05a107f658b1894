// What a node without a cloud learns from its link: that it is a clone, or that addresses have left it.

import { type Ip, ipFromNumber, parseIp } from "#core/address/address.ts";
import { type Prefix, prefixLast } from "#core/address/prefix.ts";
import type { Pool } from "#core/address/range.ts";
import { decideHandOver } from "#core/decide/hand-over.ts";
import { inWords } from "#core/errors.ts";
import type { LinkWitness } from "#core/ports.ts";
import { isOfPool } from "#core/space/pool.ts";
import { type Holdings, servedBlocks } from "#core/holdings/holdings.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import type { MovesLedger } from "#broker/moves/take-vm.ts";

export interface LinkChecks {
  /** The proof that the machine which wrote the state folder still runs elsewhere. `before`: that machine's address. */
  original(before: string | undefined, isNewBoot: boolean): Promise<string | undefined>;
  /** Ends the leases of the addresses that another node serves. True where there are such addresses, or may be. */
  endMoved(): Promise<boolean>;
}

interface Options {
  readonly link: LinkWitness;
  readonly holdings: Holdings;
  readonly pool: Pool;
  readonly leasing: MovesLedger;
  readonly log: Pick<Telemetry["log"], "warn">;
  /** Addresses may have moved behind a router, where ARP does not find them. */
  readonly movesAcrossRouters: boolean;
  /** This machine's own address. */
  readonly address: () => string | undefined;
}

export function linkChecks(options: Options): LinkChecks {
  const { link, holdings, pool, leasing, log } = options;
  function unasked(thrown: unknown): undefined {
    log.warn(`cannot ask the other nodes by ARP: ${inWords(thrown)}`);
  }

  function* servedIn(block: Prefix): Generator<Ip> {
    for (let value = block.base; value <= prefixLast(block); value++)
      if (isOfPool(pool, ipFromNumber(4, value))) yield ipFromNumber(4, value);
  }

  return {
    async original(before, isNewBoot) {
      const address = parseIp(before ?? "");
      if (address === undefined || (!isNewBoot && address === options.address())) return undefined;
      // The gateway alone proves nothing: a node that serves a moved address has it too.
      const mac = await link.holderOf([address, holdings.first.gateway]).catch(unasked);
      return mac && `the machine ${mac} has its address ${address} and its gateway`;
    },
    async endMoved() {
      const blocks = servedBlocks(holdings).map(({ subnet, gateway }) => ({
        gateway,
        addresses: () => servedIn(subnet),
      }));
      const moved = (await link.hosted(blocks).catch(unasked)) ?? [];
      for (const ip of moved) {
        log.warn(`another node serves ${ip}, so this node's state is an old copy`);
        await leasing.submit("REUSE", (ledger, now) => decideHandOver(ledger, ip, now));
      }
      return [...moved].length > 0 || options.movesAcrossRouters;
    },
  };
}

/** Whether another node on the link has a lease of the address, or its holder answers a ping. */
export async function isHosted(
  link: LinkWitness | undefined,
  ip: Ip,
  { gateway }: { readonly gateway: Ip },
): Promise<boolean> {
  const hosted = await link?.hosted([{ gateway, addresses: () => [ip].values() }]);
  if (hosted?.has(ip) === true) return true;
  return link?.crossesRouters === true && (await link.answersPing?.(ip)) === true;
}
