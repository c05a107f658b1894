// Task: keeps a copy of Cocoon's list of VMs, names their leases, and releases the leases of deleted VMs.

import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { VmDirectory, VmKey, VmLeasing } from "#broker/leasing/vm-leasing.ts";
import type { Leasing } from "#broker/leasing/writer.ts";
import { pause, runTasks } from "#broker/task.ts";
import type { Mac } from "#core/address/address.ts";
import { decideNameVms, decideVmsDeleted } from "#core/decide/vm-leases.ts";
import type { CocoonVm, Lease } from "#core/ledger/lease.ts";
import { type Millis, SECOND } from "#core/time.ts";
import type { CocoonClient, ListedVm } from "./cocoon-client.ts";

/** Between two readings of the list when no event arrives. */
const PERIOD = 30 * SECOND;
/** Between two attempts to follow events, and until a deleted VM's port is checked again. */
const RETRY = 5 * SECOND;
/** How long a request waits for its VM to be listed. DHCP clients retransmit after 1 to 4 s. */
const WAIT_LIMIT = 0.8 * SECOND;
/** No request waits for a daemon that takes longer than this to answer. */
const SLOW = 0.25 * SECOND;
/** Between two readings at least. */
const SETTLE = 25;
/** How much of a VM's ID a tap's name holds. */
const SHORT_ID = 8;

export interface CocoonWatchOptions {
  readonly client: CocoonClient;
  readonly leasing: Leasing;
  readonly vms: Pick<VmLeasing, "keyOf" | "isPresent">;
  readonly trouble: (error: Error) => void;
  readonly recovered: () => void;
}

export class CocoonWatch implements Omit<VmDirectory, "behind"> {
  readonly name = "cocoon";
  readonly #options: CocoonWatchOptions;
  readonly #keeper: Keeper;
  /** By the start of the ID. The last list stays in use while the daemon is away. */
  #listed = new Map<string, ListedVm[]>();
  /** Undefined for a MAC that two interfaces have. */
  readonly #byMac = new Map<Mac, CocoonVm | undefined>();
  #omitsMacs = false;
  #isFailing = false;
  /** When the reading in progress began. */
  #readingSince: Millis | undefined;
  /** `isPrompt`: the daemon was healthy and not slow. */
  #lastReading = { begun: -Infinity, isPrompt: true };

  constructor(options: CocoonWatchOptions) {
    this.#options = options;
    this.#keeper = createKeeper({
      ...options,
      name: this.name,
      settle: SETTLE,
      look: (signal) => this.look(signal),
    });
  }

  get isAvailable(): boolean {
    return !this.#isFailing && this.#options.client.exists();
  }

  run(signal: AbortSignal): Promise<void> {
    const { client } = this.#options;
    const events = createKeeper({
      name: "cocoon events",
      period: RETRY,
      look: async (stop) => {
        if (!client.exists()) return;
        // The next reading of the list reports a daemon that has gone.
        await client.follow(() => this.#keeper.touch(), stop).catch(() => undefined);
        this.#keeper.touch();
      },
    });
    return runTasks([this.#keeper, events], signal);
  }

  find(key: VmKey): CocoonVm | undefined {
    if (typeof key === "string") return this.#byMac.get(key);
    const { id, nic } = key;
    const alike = this.#listed.get(id.slice(0, SHORT_ID)) ?? [];
    const vm =
      id.length === SHORT_ID && alike.length === 1 ? alike[0] : alike.find((one) => one.id === id);
    return vm && { id: vm.id, name: vm.name, nic };
  }

  async waitFor(key: VmKey): Promise<void> {
    const begun = performance.now();
    // A port without Cocoon's name may belong to another VM manager, so its MAC waits for one reading at most.
    const isSettled = (): boolean =>
      this.find(key) !== undefined ||
      (typeof key === "string" && (this.#omitsMacs || this.#lastReading.begun >= begun));
    const limit = AbortSignal.timeout(WAIT_LIMIT);
    while (!isSettled() && this.isAvailable && !limit.aborted) {
      this.#keeper.touch();
      if (!this.#lastReading.isPrompt || this.#isOverdue()) return;
      await pause(SETTLE, limit);
    }
  }

  #isOverdue(): boolean {
    return this.#readingSince !== undefined && performance.now() - this.#readingSince > SLOW;
  }

  /** Reads the list and applies it to the ledger. Returns when to do so again. */
  async look(signal: AbortSignal): Promise<Millis> {
    if (!this.#options.client.exists()) {
      this.#isFailing = false;
      return PERIOD;
    }
    const isHealthy = await this.#read(signal);
    await this.#nameLeases();
    const hasMissing = isHealthy && (await this.#releaseDeleted(signal));
    return hasMissing || !this.#lastReading.isPrompt ? RETRY : PERIOD;
  }

  /** Reads the list. Returns whether the daemon is healthy afterwards. */
  async #read(signal: AbortSignal): Promise<boolean> {
    const { client } = this.#options;
    const begun = performance.now();
    this.#readingSince = begun;
    try {
      this.#index(await client.vms(signal));
      const isHealthy = await client.isHealthy(signal);
      this.#lastReading = { begun, isPrompt: isHealthy && !this.#isOverdue() };
      this.#isFailing = false;
      return isHealthy;
    } catch (thrown) {
      this.#isFailing = true;
      throw thrown;
    } finally {
      this.#readingSince = undefined;
    }
  }

  #index(vms: readonly ListedVm[]): void {
    this.#listed = Map.groupBy(vms, ({ id }) => id.slice(0, SHORT_ID));
    this.#byMac.clear();
    for (const { id, name, macs = [] } of vms)
      for (const [nic, mac] of macs.entries())
        if (mac !== undefined)
          this.#byMac.set(mac, this.#byMac.has(mac) ? undefined : { id, name, nic });
    if (vms.length > 0) this.#omitsMacs = this.#byMac.size === 0;
  }

  async #nameLeases(): Promise<void> {
    const { leasing, vms } = this.#options;
    const names = new Map<Lease, CocoonVm>();
    for (const lease of Array.from(leasing.ledger.leases())) {
      const key = await vms.keyOf(lease);
      const known = lease.cocoon && this.find(lease.cocoon);
      const listed = (key && this.find(key)) ?? known;
      if (
        listed !== undefined &&
        (listed.id !== lease.cocoon?.id || listed.name !== lease.cocoon.name)
      )
        names.set(lease, listed);
    }
    if (names.size > 0) await leasing.submit("LABEL", (ledger) => decideNameVms(ledger, names));
  }

  /**
   * A VM counts as deleted when the daemon once listed it, and now leaves it out of two lists, the second read between two
   * passed health checks. Returns whether any VM was missing.
   */
  async #releaseDeleted(signal: AbortSignal): Promise<boolean> {
    const { leasing, vms } = this.#options;
    const isMissing = ({ cocoon }: Lease): boolean =>
      cocoon !== undefined && this.find(cocoon) === undefined;
    const missing = [...leasing.ledger.leases()].filter(isMissing);
    if (missing.length === 0) return false;
    if (!(await this.#read(signal))) return true;
    const isGone = (lease: Lease): boolean =>
      isMissing(lease) && (lease.mac === undefined || !vms.isPresent(lease.mac));
    await leasing.submit("SWEEP", (ledger, moment) =>
      decideVmsDeleted(ledger, missing.filter(isGone), moment),
    );
    return true;
  }
}
