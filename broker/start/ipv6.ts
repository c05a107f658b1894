// Loads the IPv6 tasks once the node has a prefix, or finds that it had one earlier in this boot.

import type { Ip } from "#core/address/address.ts";
import type { Twins } from "#core/address/twin.ts";
import { ipv6PrefixOf, twinsOf } from "#state/pool-ipv6.ts";
import { type Task, after } from "#broker/task.ts";
import type { SharedWithIpv4 } from "./ipv6-vms.ts";
import type { Network } from "./network.ts";
import type { Host } from "./open.ts";

export interface Ipv6 extends Task {
  /** The twins as commands and the page show them. */
  readonly twins: () => Twins | undefined;
}

export function wireIpv6(host: Host, network: Network, shared: SharedWithIpv4): Ipv6 {
  const { served } = host;
  const { promise: isNeeded, resolve } = Promise.withResolvers<void>();
  let lacking: { has(ip: Ip): boolean } | undefined;
  function check(): void {
    const { ipv6Prefixes = [] } = network.ports.memory.load();
    if (ipv6PrefixOf(served.recorded) !== undefined || ipv6Prefixes.length > 0) resolve();
  }
  served.onChange(check);
  check();
  const task = after(isNeeded, {
    name: "IPv6",
    async run(signal) {
      if (signal.aborted) return;
      const { runIpv6 } = await import("./ipv6-node.ts");
      await runIpv6(host, network, shared, (pods) => (lacking = pods), signal);
    },
  });
  return {
    ...task,
    twins() {
      const twins = twinsOf(served.recorded);
      return twins && { ...twins, lacking };
    },
  };
}
