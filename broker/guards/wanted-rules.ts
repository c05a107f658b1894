// Derives the guard rules from the node's settings and the host's state.

import type { Ip, Mac } from "#core/address/address.ts";
import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import type { NodeBlock } from "#core/space/pool.ts";
import type { Config } from "#config/load.ts";
import { PER_GUEST } from "#broker/dhcp/server.ts";
import type { GuardRules } from "#broker/node/guard-rules.ts";
import type { PortKernel } from "#broker/node/port-kernel.ts";

export interface RuleSources {
  readonly config: Pick<
    Config,
    | "bridge"
    | "dhcpLeasesPerPort"
    | "dhcpLeaseSeconds"
    | "dhcpRoutes"
    | "dropNodeAccess"
    | "allowNodePort"
    | "allowMetadata"
  > & {
    readonly store?: string | undefined;
    readonly guestMacCheck: boolean;
    readonly plainPortsOpen?: true | undefined;
    readonly guestIsolation: boolean | "strict";
  };
  /** Addresses of the metadata server. */
  readonly metadataServer: readonly Ip[];
  readonly blocks: () => readonly NodeBlock[];
  /** Undefined while IPv6 is off. */
  readonly ipv6Prefix?: (() => Prefix | undefined) | undefined;
  /** Whether a policy lists a domain. */
  readonly hasResolvers?: (() => boolean) | undefined;
  readonly kernel: PortKernel;
}

export function rulesOf(
  { config, blocks, kernel, metadataServer, ipv6Prefix, hasResolvers }: RuleSources,
  bridgeMac: Mac | undefined,
): GuardRules {
  const { logs } = kernel;
  const strict = config.guestIsolation === "strict";
  const served = blocks().filter(({ subnet }) => subnet.family === 4);
  const limit = config.dhcpLeasesPerPort;
  const isFiltered = kernel.filtersBridge();
  const prefix = ipv6Prefix?.();
  return {
    bridge: config.bridge,
    subnets: served.map(({ subnet }) => formatPrefix(subnet)),
    gateways: [...new Set(served.map(({ gateway }) => gateway))],
    ipv6Prefix: prefix && formatPrefix(prefix),
    macCheck: config.guestMacCheck,
    strict,
    isInCluster: config.store !== undefined,
    isFiltered,
    ruleIsolation: !strict && bridgeMac !== undefined && isFiltered ? { bridgeMac } : undefined,
    metadata: config.allowMetadata === false ? metadataServer : [],
    nodePorts: config.dropNodeAccess ? config.allowNodePort : undefined,
    ...(config.dropNodeAccess && hasResolvers?.() === true && { hasResolvers: true }),
    rate:
      limit === 0
        ? undefined
        : { burst: limit * PER_GUEST.burst, perSecond: limit * PER_GUEST.perSecond },
    groups: logs && { requests: logs.requests.group, reports: logs.reports.group },
  };
}
