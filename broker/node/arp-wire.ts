// What the search for the holders of addresses needs from the kernel.

import type { Millis } from "#core/time.ts";
import type { ArpAnswer, PortKernel } from "./port-kernel.ts";

export interface ArpListener extends Disposable {
  /** Calls back for the sender of each ARP packet that has arrived on any link since the last call. */
  read(heard: (sender: ArpAnswer) => void): void;
}

export interface ArpWire {
  /** `patience` is the wait after each of the two attempts. */
  scan(...scan: [...Parameters<PortKernel["scan"]>, patience?: Millis]): Promise<void>;
  listen(): ArpListener;
}
