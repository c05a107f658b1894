// Task: keeps a copy of Cocoon's list of VMs, names their leases, and releases the leases of deleted VMs.

import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { VmDirectory, VmLeasing } from "#broker/leasing/vm-leasing.ts";
import type { Leasing } from "#broker/leasing/writer.ts";
import { pause, runTasks } from "#broker/task.ts";
import { decideNameVms, decideVmsDeleted } from "#core/decide/vm-leases.ts";
import type { CocoonVm, Lease } from "#core/ledger/lease.ts";
import type { VmInterface } from "#core/ledger/vm.ts";
import { type Millis, SECOND } from "#core/time.ts";
import type { CocoonClient, ListedVm } from "./cocoon-client.ts";

/** Between two readings of the list when no event arrives. */
const PERIOD = 30 * SECOND;
/** Between two attempts to follow events, and until a deleted VM's port is checked again. */
const RETRY = 5 * SECOND;
/** How long a request waits for its VM to be listed. DHCP clients retransmit after 1 to 4 s. */
const WAIT_LIMIT = 0.8 * SECOND;
/** Between two readings at least. */
const SETTLE = 25;
/** How much of a VM's ID a tap's name holds. */
const SHORT_ID = 8;

export interface CocoonWatchOptions {
  readonly client: CocoonClient;
  readonly leasing: Leasing;
  readonly vms: Pick<VmLeasing, "interfaceOf" | "isPresent">;
  readonly trouble: (error: Error) => void;
  readonly recovered: () => void;
}

export class CocoonWatch implements Omit<VmDirectory, "behind"> {
  readonly name = "cocoon";
  readonly #options: CocoonWatchOptions;
  readonly #keeper: Keeper;
  /** By the start of the ID. The last list stays in use while the daemon is away. */
  #listed = new Map<string, ListedVm[]>();
  #isFailing = false;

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
        await client.follow(() => this.#keeper.touch(), stop).catch(() => this.#keeper.touch());
      },
    });
    return runTasks([this.#keeper, events], signal);
  }

  find({ id, nic }: VmInterface): CocoonVm | undefined {
    const alike = this.#listed.get(id.slice(0, SHORT_ID)) ?? [];
    const vm =
      id.length === SHORT_ID && alike.length === 1 ? alike[0] : alike.find((one) => one.id === id);
    return vm && { ...vm, nic };
  }

  async waitFor(vm: VmInterface): Promise<void> {
    const limit = AbortSignal.timeout(WAIT_LIMIT);
    while (this.find(vm) === undefined && this.isAvailable && !limit.aborted) {
      this.#keeper.touch();
      await pause(SETTLE, limit);
    }
  }

  /** Reads the list and applies it to the ledger. Returns when to do so again. */
  async look(signal: AbortSignal): Promise<Millis> {
    if (!this.#options.client.exists()) {
      this.#isFailing = false;
      return PERIOD;
    }
    await this.#read(signal);
    await this.#nameLeases();
    return (await this.#releaseDeleted(signal)) ? RETRY : PERIOD;
  }

  async #read(signal: AbortSignal): Promise<void> {
    try {
      this.#listed = Map.groupBy(await this.#options.client.vms(signal), ({ id }) =>
        id.slice(0, SHORT_ID),
      );
      this.#isFailing = false;
    } catch (thrown) {
      this.#isFailing = true;
      throw thrown;
    }
  }

  async #nameLeases(): Promise<void> {
    const { leasing, vms } = this.#options;
    const names = new Map<Lease, CocoonVm>();
    for (const lease of Array.from(leasing.ledger.leases())) {
      const vm = (await vms.interfaceOf(lease)) ?? lease.cocoon;
      const listed = vm && this.find(vm);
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
    const { client, leasing, vms } = this.#options;
    const isMissing = ({ cocoon }: Lease): boolean =>
      cocoon !== undefined && this.find(cocoon) === undefined;
    const missing = [...leasing.ledger.leases()].filter(isMissing);
    if (missing.length === 0) return false;
    if (!(await client.isHealthy(signal))) return true;
    await this.#read(signal);
    if (!(await client.isHealthy(signal))) return true;
    const isGone = (lease: Lease): boolean =>
      isMissing(lease) && (lease.mac === undefined || !vms.isPresent(lease.mac));
    await leasing.submit("SWEEP", (ledger, moment) =>
      decideVmsDeleted(ledger, missing.filter(isGone), moment),
    );
    return true;
  }
}
