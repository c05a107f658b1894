// Task: takes up the addresses that pool.json lists as soon as the file changes: new ones are given, gone ones are not.

import type { Ip } from "#core/address/address.ts";
import { type Prefix, containsIp } from "#core/address/prefix.ts";
import type { Pool } from "#core/address/range.ts";
import type { Lease } from "#core/ledger/lease.ts";
import { type Change, ipOfKey } from "#core/ledger/record.ts";
import { commonRanges, isOfPool } from "#core/space/pool.ts";
import { SECOND } from "#core/time.ts";
import { hostAddress } from "#core/holdings/changes.ts";
import {
  type Holdings,
  blockAround,
  furtherPrefixes,
  isBeingRemoved,
  poolFrom,
} from "#core/holdings/holdings.ts";
import type { Config } from "#config/load.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import { type ReportTrouble, whileItLasts } from "#broker/problems.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import { editHoldings, holdingsOf } from "#state/pool-holdings.ts";
import { poolOf, readServedPool } from "./node-pool.ts";
import type { Served } from "./served.ts";

/** Between two looks where nobody tells of changes. */
const PERIOD = 10 * SECOND;
/** Addresses that a warning names. */
const SHOWN = 16;

/** The node's pool, whose ranges follow pool.json: to be read at each use. */
export interface ServedPool extends Pool {
  sets: Pool["sets"];
  draining?: readonly Prefix[];
}

export interface AddressKeeperOptions {
  readonly config: Pick<Config, "poolFile" | "stateDir">;
  readonly served: Pick<Served, "recorded" | "takeAddresses">;
  readonly pool: ServedPool;
  readonly leases: () => Iterable<Lease>;
  /** Makes the node's network as `served` has it now. */
  readonly setUp: () => Promise<unknown>;
  /** Calls back when something in the folders changes; answers whether it can. */
  readonly follow: (
    folders: ReadonlySet<string>,
    changed: (event: string, name: string | null) => void,
  ) => boolean;
  readonly health: Pick<Health, "warn" | "clear">;
  readonly log: Pick<Telemetry["log"], "warn">;
  readonly trouble: ReportTrouble;
}

export interface AddressKeeper extends Keeper {
  /** Told of every commit: an address that is gone from the file is nobody's once its holder has left it. */
  note(changes: readonly Change[]): void;
}

const ABOUT = "addresses";

export function createAddressKeeper(options: AddressKeeperOptions): AddressKeeper {
  const { served, pool, health, log } = options;
  const { poolFile: path, stateDir } = options.config;
  /** What the file says, where that is less than what is served. */
  let file = served.recorded;
  let kept: ReadonlySet<Ip> = new Set();
  let draining: ReadonlySet<Ip> = new Set();
  let isSetUp = true;
  /** While the node is being set up: the last read of a file that has changed meanwhile. */
  let meanwhile: { reading: Promise<void> } | undefined;

  const held = function* (): Iterable<Ip> {
    for (const { ip, state, pool: name } of options.leases())
      if (state === "leased" && name === pool.name) yield ip;
  };

  /** A draining block keeps only its leased addresses in the pool, so that their holders can renew. */
  function allocatable(wanted: PoolFile): Pool {
    const holdings = holdingsOf(wanted);
    const blocks = furtherPrefixes(holdings, isBeingRemoved);
    const leased = [...(blocks.length > 0 ? held() : [])];
    pool.draining = blocks;
    draining = new Set(leased.filter((ip) => blocks.some((block) => containsIp(block, ip))));
    return poolFrom(holdings, leased);
  }

  /** Ends what is no longer to be given away at once; answers with what is to be served. */
  function narrow(): PoolFile {
    const [before, now] = [poolOf(served.recorded), poolOf(file)];
    const gone = [...held()].filter((ip) => isOfPool(before, ip) && !isOfPool(now, ip));
    const withHeld = (holdings: Holdings, ip: Ip): Holdings =>
      hostAddress(holdings, ip, blockAround(holdingsOf(served.recorded), ip) ?? holdings.first);
    const { ips, blocks, away, extra } = editHoldings((one) => gone.reduce(withHeld, one))(file);
    const wanted = { ...served.recorded, ips, blocks, away, extra };
    const { sets } = allocatable(wanted);
    pool.sets = pool.sets.map((set, index) => commonRanges(set, sets[index] ?? []));
    // A move ends the lease right after it has changed the file.
    if (gone.join() !== [...kept].join()) tell(gone.filter((ip) => !file.away.includes(ip)));
    kept = new Set(gone);
    return wanted;
  }

  function tell(gone: readonly Ip[]): void {
    if (gone.length === 0) return health.clear(ABOUT);
    const more = gone.length > SHOWN ? ` and ${gone.length - SHOWN} more` : "";
    const text = `removed from pool.json while leased: ${gone.slice(0, SHOWN).join(", ")}${more}; they are served until their leases end, and are not leased again`;
    health.warn(ABOUT, text);
    log.warn(text);
  }

  /** A set-up runs iptables. An address that leaves meanwhile does not wait for it. */
  function narrowMeanwhile(): void {
    const current = meanwhile;
    if (current === undefined) return;
    current.reading = current.reading
      .then(async () => {
        const found = await readServedPool(path);
        if (meanwhile !== current) return;
        file = found;
        narrow();
      })
      // The next look reads the file again.
      .catch(() => undefined);
  }

  /** An address is given only where its gateway stands, and a gateway goes after its last address. */
  async function takeUp(found: PoolFile): Promise<void> {
    const isSettled = isSetUp && kept.size === 0 && !isDraining(found);
    if (isSettled && [served.recorded, file].every((one) => listOf(one) === listOf(found))) return;
    file = found;
    isSetUp = !served.takeAddresses(narrow(), file) && isSetUp;
    if (!isSetUp) {
      meanwhile = { reading: Promise.resolve() };
      await options.setUp().finally(() => (meanwhile = undefined));
    }
    isSetUp = true;
    // Only what is set up is added, and only if the newest file still has it.
    const newest = file;
    file = found;
    pool.sets = allocatable({ ...served.recorded, ...narrow() }).sets;
    file = newest;
    if (newest !== found) narrow();
  }

  if (isDraining(file)) narrow();
  const keeper: Keeper = createKeeper({
    name: "addresses",
    ...whileItLasts(options.trouble, "addresses"),
    async look() {
      const changed = (_event: string, name: string | null) => {
        if (name !== null && !path.endsWith(`/${name}`)) return;
        narrowMeanwhile();
        keeper.touch();
      };
      const followed = options.follow(new Set([stateDir]), changed);
      // What cannot be read, or is half made, changes nothing; status tells of it.
      const found = await readServedPool(path).catch(() => undefined);
      if (found !== undefined) await takeUp(found);
      return followed ? undefined : PERIOD;
    },
  });
  return {
    ...keeper,
    note(changes) {
      if (kept.size + draining.size === 0) return;
      const ended = changes.some((change) => {
        const ip = change.op === "delete" ? ipOfKey(change.key) : leasedIn(change);
        return ip !== undefined && (kept.has(ip) || draining.has(ip));
      });
      if (!ended) return;
      narrow();
      keeper.touch();
    },
  };
}

const isDraining = (file: PoolFile): boolean => holdingsOf(file).further.some(isBeingRemoved);

const listOf = (file: PoolFile): string =>
  JSON.stringify([file.ips ?? "all", file.blocks, file.away, provisioningOf(file)?.attachments]);

const leasedIn = ({ record }: Change & { readonly op: "put" }): Ip | undefined =>
  record.kind === "lease" ? record.lease.ip : undefined;
