// Tracks the ACKs in progress. A node may close during a commit, and must then tell no VM of a new address.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Gate } from "./gate.ts";

/** A VM that hears nothing asks again. All its requests for one address share this, so that they get the same answer. */
export interface PendingBind extends Disposable {
  /** Why the VM must not be answered. The first reason is final. */
  refusal(): string | undefined;
  /** The VM has the address now, and keeps it on a closed node. */
  told(): void;
}

export class PendingBinds {
  readonly #gate: Gate;
  readonly #states = new Map<
    string,
    { requests: number; isTold: boolean; refusal?: string | undefined }
  >();

  constructor(gate: Gate) {
    this.#gate = gate;
  }

  begin(mac: Mac, ip: Ip, isHeld: boolean): PendingBind {
    const key = `${mac} ${ip}`;
    const state = this.#states.get(key) ?? { requests: 0, isTold: isHeld };
    this.#states.set(key, state);
    state.requests += 1;
    return {
      refusal: () => (state.isTold ? undefined : (state.refusal ??= this.#gate.verdict(mac).why)),
      told: () => void (state.isTold = true),
      [Symbol.dispose]: () => {
        if (--state.requests === 0) this.#states.delete(key);
      },
    };
  }
}
