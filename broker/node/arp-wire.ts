// What the search for the holders of addresses needs from the kernel.

import type { ArpAnswer, PortKernel } from "./port-kernel.ts";

type Scan = Parameters<PortKernel["scan"]>;

export interface ArpListener extends Disposable {
  /** Sends each question once on the link. `read` returns the answers. */
  ask(link: Scan[0], questions: Scan[1]): void;
  /** Calls back for the sender of each ARP packet that has arrived on any link since the last call. */
  read(heard: (sender: ArpAnswer) => void): void;
}

export interface ArpWire {
  scan(...scan: Scan): Promise<void>;
  listen(): ArpListener;
}
