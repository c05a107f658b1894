// The one owner of the node's addresses, and the only part of a running broker that writes pool.json. A change stops allocating what
// leaves, writes the file, sets up the node, and then allocates what arrives. Edits by other programs take the last two steps.

import type { Ip } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";
import { type Holdings, hostedAddresses } from "#core/holdings/holdings.ts";
import { type Change, ipOfKey } from "#core/ledger/record.ts";
import { oneAtATime } from "#core/one-at-a-time.ts";
import { sharedRun } from "#core/shared-run.ts";
import { SECOND } from "#core/time.ts";
import { listFirst } from "#core/first-few.ts";
import { withWantedPrefix } from "#config/in-force.ts";
import type { Config } from "#config/load.ts";
import { lockProvisioning } from "#state/instance-lock.ts";
import { type PoolFile, readPoolFile, writePoolFile } from "#state/pool-file.ts";
import { type PoolEdit, editHoldings, holdingsOf } from "#state/pool-holdings.ts";
import { ipv6Fault } from "#state/pool-ipv6.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import { type ReportTrouble, whileItLasts } from "#broker/problems.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import { isUnfinished } from "#broker/setup/node-pool.ts";
import type { ServedAddresses } from "./served-addresses.ts";

/** Between two reads of pool.json where inotify is not available. */
const PERIOD = 10 * SECOND;
/** Addresses that a warning names. */
const SHOWN = 16;

export interface OwnerOptions {
  readonly paths: Pick<Config, "poolFile" | "provisioningLockPath" | "stateDir"> &
    Partial<Pick<Config, "ipv6Prefix">>;
  readonly addresses: ServedAddresses;
  /** Makes the node's network as `addresses.file` has it. */
  readonly setUp: () => Promise<void>;
  /** Calls back when something in the folders changes. Returns whether it can. */
  readonly follow: (
    folders: ReadonlySet<string>,
    changed: (event: string, name: string | null) => void,
  ) => boolean;
  readonly onCommit: (listener: (changes: readonly Change[]) => void) => void;
  readonly health: Pick<Health, "warn" | "clear">;
  readonly log: Pick<Telemetry["log"], "warn">;
  readonly trouble: ReportTrouble;
}

type HoldingsChange = (holdings: Holdings) => Holdings;

/** A change throws `already-running` while init, adopt or teardown has the lock, and `provisioning-unfinished` after one was cut off. */
export interface AddressOwner {
  read(): Promise<PoolFile>;
  /** Resolves when the change is on disk and served. */
  change(change: HoldingsChange): Promise<unknown>;
  /** The same for a change that includes provisioning's journal. */
  changeFile(edit: PoolEdit): Promise<PoolFile>;
  /** The first half of a change, for a VM that must not wait for iptables. It also changes a file that is unfinished. */
  write(change: HoldingsChange): Promise<PoolFile>;
  /** The second half: resolves when the node is set up for all that was written. */
  settle(): Promise<void>;
}

interface Waiting extends PromiseWithResolvers<PoolFile> {
  readonly edit: PoolEdit;
}

export function createAddressOwner(options: OwnerOptions): AddressOwner & Keeper {
  const { paths, addresses, health, log } = options;
  /** A read that overlapped a write could bring back an address that has left. */
  const exclusively = oneAtATime();
  const waiting: Waiting[] = [];
  let movedOn: ReadonlySet<Ip> = new Set();
  const setUp = sharedRun(() => addresses.setUpWith(options.setUp));

  function write(edit: PoolEdit): Promise<PoolFile> {
    const entry = { edit, ...Promise.withResolvers<PoolFile>() };
    if (waiting.push(entry) === 1) void exclusively(writeWaiting);
    return entry.promise;
  }

  /** All waiting edits share one lock and one write. */
  async function writeWaiting(): Promise<void> {
    const batch = waiting.splice(0);
    try {
      using _lock = lockProvisioning(paths);
      const found = await readPoolFile(paths.poolFile);
      if (found === undefined) throw unfinished();
      let file = found;
      for (const { edit, reject } of batch)
        try {
          file = refuseNewCollision(file, edit(file));
        } catch (thrown) {
          reject(thrown);
        }
      if (file === found) takeIfChanged(found);
      else {
        file = { ...file, updatedAt: new Date().toISOString() };
        noteMovedOn(found, file);
        if (!isUnfinished(file)) addresses.expect(file);
        await writePoolFile(paths.poolFile, file);
        if (!isUnfinished(file)) addresses.take(file);
      }
      for (const { resolve } of batch) resolve(file);
    } catch (thrown) {
      addresses.expect(undefined);
      // The file may have been replaced before the failure.
      keeper.touch();
      for (const { reject } of batch) reject(thrown);
    }
  }

  /** An address that had moved here leaves no entry in `away` when it moves on. */
  function noteMovedOn(before: PoolFile, after: PoolFile): void {
    const hosted = (file: PoolFile): Set<Ip> => new Set(hostedAddresses(holdingsOf(file)));
    const stillLeased = movedOn.intersection(new Set(addresses.dropped));
    movedOn = hosted(before).difference(hosted(after)).union(stillLeased);
  }

  /** The last check for every way in which a block arrives. */
  function refuseNewCollision(before: PoolFile, after: PoolFile): PoolFile {
    const faultOf = (file: PoolFile) =>
      ipv6Fault(withWantedPrefix(file, { ipv6Prefix: paths.ipv6Prefix }));
    const fault = faultOf(after);
    const isNew = after.blocks !== before.blocks && faultOf(before) === undefined;
    if (fault === undefined || !isNew) return after;
    throw new BrokerError("address-unavailable", fault.reason, { hint: fault.hint });
  }

  /** A file that is half made changes nothing, and `status` reports it. */
  function takeIfChanged(file: PoolFile | undefined): void {
    if (file === undefined || isUnfinished(file)) return;
    if (listOf(file) !== listOf(addresses.listed)) addresses.take(file);
  }

  const reread = sharedRun(() =>
    exclusively(async () =>
      takeIfChanged(await readPoolFile(paths.poolFile).catch(() => undefined)),
    ),
  );

  const unfinished = (): BrokerError =>
    new BrokerError("provisioning-unfinished", `${paths.poolFile} is being created or removed`, {
      hint: "finish cocoon-net init or teardown by running it again",
    });

  function finished(file: PoolFile | undefined): PoolFile {
    if (file === undefined || isUnfinished(file)) throw unfinished();
    return file;
  }

  /** After a failure, the task logs the cause and tries again. */
  const settle = (): Promise<void> =>
    setUp().catch((cause: unknown) => {
      const hint = "its log says what is wrong with the file";
      const message = `the broker has not applied ${paths.poolFile}`;
      throw new BrokerError("system-failure", message, { hint, cause });
    });

  async function changeFile(edit: PoolEdit): Promise<PoolFile> {
    const file = await write((found) => edit(finished(found)));
    await settle();
    return file;
  }

  const keeper: Keeper = createKeeper({
    name: "addresses",
    ...whileItLasts(options.trouble, "addresses"),
    async look() {
      const isFollowed = options.follow(new Set([paths.stateDir]), (_event, name) => {
        // An address that leaves does not wait for a running set-up.
        if (name === null || paths.poolFile.endsWith(`/${name}`))
          reread().catch(() => keeper.touch());
      });
      await reread();
      await setUp();
      return isFollowed ? undefined : PERIOD;
    },
  });

  let reported = "";
  addresses.onChange((changes) => {
    if (changes.length > 0) keeper.touch();
    // A move ends the lease right after it has changed the file.
    const gone = addresses.dropped.filter(
      (ip) => !addresses.listed.away.includes(ip) && !movedOn.has(ip),
    );
    if (gone.join() === reported) return;
    reported = gone.join();
    if (gone.length === 0) return health.clear("addresses");
    const text = `removed from pool.json while leased: ${listFirst(gone, SHOWN)}; they are served until their leases end, and are not leased again`;
    health.warn("addresses", text);
    log.warn(text);
  });
  options.onCommit((changes) => addresses.leasesChanged(changes.flatMap(leaseIn)));
  addresses.take(addresses.listed);

  return {
    ...keeper,
    read: async () => finished(await readPoolFile(paths.poolFile)),
    change: (change) => changeFile(editHoldings(change)),
    changeFile,
    write: (change) => write(editHoldings(change)),
    settle,
  };
}

const listOf = (file: PoolFile): string =>
  JSON.stringify([
    file.ips,
    file.blocks,
    file.away,
    file.ipv6Prefix,
    file.ipv6DropInbound,
    file.ipv6AllowGaps,
    provisioningOf(file)?.attachments,
  ]);

function leaseIn(change: Change): readonly Ip[] {
  if (change.op === "put") return change.record.kind === "lease" ? [change.record.lease.ip] : [];
  return [ipOfKey(change.key)].filter((ip) => ip !== undefined);
}
