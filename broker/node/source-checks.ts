// Where the kernel's reverse path filter would drop guests' traffic. Everywhere else it stays as the host has it.

import { type Platform, isCloud } from "#core/platforms.ts";
import { type BridgeBlocks, sharedSubnets } from "./bridge-blocks.ts";
import type { DesiredSysctl } from "./machine.ts";

interface Interfaces extends BridgeBlocks {
  readonly platform: Platform;
  readonly bridge: string;
  readonly primaryNic?: string;
  readonly secondaryNics: readonly string[];
}

export const sourceCheckKey = (nic: string): string => `net/ipv4/conf/${nic}/rp_filter`;

/**
 * The kernel applies the higher of an interface's value and that of `all`, so 2 (loose) on one interface leaves the others strict.
 * A router VM sends from foreign addresses. A VPC, or the home node of a moved address, delivers where no route leads back.
 * A secondary NIC has no address, and there the kernel treats loose as strict.
 */
export function sourceCheckSysctls(network: Interfaces): readonly DesiredSysctl[] {
  const { bridge, primaryNic, secondaryNics, platform } = network;
  const isAsymmetric = isCloud(platform) || sharedSubnets(network).length > 0;
  const loose = isAsymmetric && primaryNic !== undefined ? [bridge, primaryNic] : [bridge];
  const off = secondaryNics.length === 0 ? [] : ["all", ...secondaryNics];
  return [
    ...loose.map((nic): DesiredSysctl => ({
      key: sourceCheckKey(nic),
      value: 2,
      rule: "if-strict",
    })),
    ...off.map((nic): DesiredSysctl => ({ key: sourceCheckKey(nic), value: 0, rule: "exactly" })),
  ];
}
