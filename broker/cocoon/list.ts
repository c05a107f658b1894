// A copy of Cocoon's list of VMs. It depends on nothing but the daemon.

import { createKeeper } from "#broker/keeper.ts";
import type { Task } from "#broker/task.ts";
import type { CocoonVm } from "#core/ledger/lease.ts";
import type { VmInterface, VmState } from "#core/ledger/vm.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { pause } from "#io/wait.ts";
import type { CocoonClient, ListedVm } from "./client.ts";

/** Between two attempts to follow events. */
const RETRY = 5 * SECOND;
/** How long a request waits for its VM to be listed. DHCP clients retransmit after 1 to 4 s. */
const WAIT_LIMIT = 0.8 * SECOND;
/** No request waits for a daemon that takes longer than this to answer. */
const SLOW = 0.25 * SECOND;
/** Between two readings at least. */
export const SETTLE = 25;
/** How much of a VM's ID a tap's name holds. */
const SHORT_ID = 8;

export class CocoonList implements Task {
  readonly name = "cocoon events";
  /** The daemon was healthy and not slow at the last reading. */
  isPrompt = true;
  readonly #client: CocoonClient;
  readonly #listeners: (() => void)[] = [];
  /** By the start of the ID. The last list stays in use while the daemon is away. */
  #listed = new Map<string, ListedVm[]>();
  #isFailing = false;
  /** The last reading succeeded. */
  #isCurrent = false;
  /** When the reading in progress began. */
  #readingSince: Millis | undefined;

  constructor(client: CocoonClient) {
    this.#client = client;
  }

  get isAvailable(): boolean {
    return !this.#isFailing && this.#client.exists();
  }

  /** Calls back when the daemon has sent an event, or a request waits for a VM that is not listed. */
  onOutdated(listener: () => void): void {
    this.#listeners.push(listener);
  }

  run(signal: AbortSignal): Promise<void> {
    const look = async (): Promise<void> => {
      if (!this.#client.exists()) return;
      // The next reading of the list reports a daemon that has gone.
      await this.#client.follow(() => this.#outdated(), signal).catch(() => undefined);
      this.#outdated();
    };
    return createKeeper({ name: this.name, period: RETRY, look }).run(signal);
  }

  find({ id, nic }: VmInterface): CocoonVm | undefined {
    const vm = this.#find(id);
    return vm && { id: vm.id, name: vm.name, nic };
  }

  /** Undefined unless a daemon that answers lists the VM with a state. */
  stateOf({ id }: VmInterface): VmState | undefined {
    const state = this.#isCurrent ? this.#find(id)?.state : undefined;
    if (state === undefined || state === "") return undefined;
    return state === "running" ? state : "off";
  }

  #find(id: string): ListedVm | undefined {
    const alike = this.#listed.get(id.slice(0, SHORT_ID)) ?? [];
    return id.length === SHORT_ID && alike.length === 1
      ? alike[0]
      : alike.find((one) => one.id === id);
  }

  /** Resolves when Cocoon lists the VM, or after a short limit. A slow daemon is not waited for. */
  async waitFor(vm: VmInterface): Promise<void> {
    const limit = AbortSignal.timeout(WAIT_LIMIT);
    while (this.find(vm) === undefined && this.isAvailable && !limit.aborted) {
      this.#outdated();
      if (!this.isPrompt || this.#isOverdue()) return;
      await pause(SETTLE, limit);
    }
  }

  /** Reads the list, and returns the daemon's state afterwards. */
  async read(signal: AbortSignal): Promise<"healthy" | "unhealthy" | "absent"> {
    if (!this.#client.exists()) {
      this.#isFailing = false;
      this.#isCurrent = false;
      return "absent";
    }
    this.#readingSince = performance.now();
    try {
      const vms = await this.#client.vms(signal);
      this.#listed = Map.groupBy(vms, ({ id }) => id.slice(0, SHORT_ID));
      const isHealthy = await this.#client.isHealthy(signal);
      this.isPrompt = isHealthy && !this.#isOverdue();
      this.#isFailing = false;
      this.#isCurrent = true;
      return isHealthy ? "healthy" : "unhealthy";
    } catch (thrown) {
      this.#isFailing = true;
      this.#isCurrent = false;
      throw thrown;
    } finally {
      this.#readingSince = undefined;
    }
  }

  #isOverdue(): boolean {
    return this.#readingSince !== undefined && performance.now() - this.#readingSince > SLOW;
  }

  #outdated(): void {
    for (const listener of this.#listeners) listener();
  }
}
