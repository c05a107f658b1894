// What `vm attach` needs from the kernel. The calls are synchronous, and throw if the kernel refuses.

import type { PortLink } from "./port-kernel.ts";

export interface PluggableLink extends PortLink {
  readonly up: boolean;
  readonly mtu: number;
  /** Index of the bridge, bond or other device that has this link as a port. */
  readonly master?: number | undefined;
}

type Named = Pick<PortLink, "name" | "index">;

export interface PortPlugs {
  find(name: string): PluggableLink | undefined;
  /** Whether the host has an IPv4 address on the link. */
  hasAddress(index: number): boolean;
  /** Without `master`, the link leaves its bridge, if it still exists. */
  setMaster(link: Named, master: number | undefined): void;
  setUp(link: Named): void;
}
