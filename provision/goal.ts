// What init is asked for, made whole: flags first, then what the node's pool records, then defaults.

import { parseIp } from "#core/address/address.ts";
import { HOST_RESOLVERS } from "#core/dhcp-values.ts";
import { formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import type { Goal, Predecessor } from "./cloud.ts";
import type { PoolSettings } from "./init.ts";
import { readLocalFacts } from "./local-facts.ts";
import {
  gatewayOf,
  refuse,
  refuseLarger,
  refuseOverlap,
  subnetOf,
  usableAddresses,
} from "./node-subnet.ts";

/** Seven interfaces of 20 addresses on Volcengine; the same everywhere, as in the Go version. */
const DEFAULT_POOL_SIZE = 140;

/** What init and adopt are asked for alike; what is absent was not given. */
export interface PoolRequest {
  /** CIDR notation. */
  readonly subnet?: string | undefined;
  readonly gateway?: string | undefined;
  /** CIDR notation; any other word removes the recorded prefix. */
  readonly ipv6Prefix?: string | undefined;
  readonly ipv6DropInbound?: boolean | undefined;
  readonly ipv6AllowGap?: readonly string[] | undefined;
  /** `auto`: all of the subnet, and further blocks when they are needed. */
  readonly poolSize?: number | "auto" | undefined;
  readonly bridge: string;
  readonly nodeName: string;
  readonly primaryNic?: string | undefined;
  readonly dns: readonly string[];
  readonly dropInternalAccess: boolean;
  readonly dropCidr: readonly string[];
  /** Where these come from: `default` when nobody chose them. */
  readonly sources: Readonly<
    Partial<
      Record<"nodeName" | "dns" | "dropInternalAccess" | "dropCidr" | "manageIptables", string>
    >
  >;
  /** Whether our network may become the container runtime's default. */
  readonly makeDefault: boolean;
}

export interface InitRequest extends PoolRequest {
  readonly platform?: PoolFile["platform"] | undefined;
  readonly securityGroup: readonly string[];
  readonly authorizeVpcIngress: boolean;
  readonly volcengineProject?: string | undefined;
  readonly movable: boolean;
  readonly inherits?: Predecessor | undefined;
}

/** Throws `invalid-config` when that makes no sense on this machine. */
export function goalOf(request: InitRequest, existing: PoolFile | undefined): Goal {
  const subnet = subnetOf(request.subnet ?? existing?.subnet, request.subnet === undefined);
  // Another subnet than the recorded one is refused as that, not for the recorded gateway.
  const recorded = existing?.subnet === formatPrefix(subnet) ? existing.gateway : undefined;
  const gateway = gatewayOf(subnet, request.gateway ?? recorded);
  refuseOverlap(subnet, request.bridge, readLocalFacts().addresses);
  const usable = usableAddresses(subnet, gateway);
  const before = provisioningOf(existing);
  const recordedSize = before?.poolSize ?? (existing?.ips?.length || undefined);
  const preset = Math.min(recordedSize ?? DEFAULT_POOL_SIZE, usable);
  const poolSize = request.poolSize === "auto" ? usable : (request.poolSize ?? preset);
  refuseLarger(poolSize, subnet, usable);
  const movable = request.movable || before?.movable === true;
  const growing = (request.poolSize ?? (before?.growing && "auto")) === "auto";
  if (movable && growing)
    throw refuse(
      "--movable and --pool-size auto exclude each other: a node that grows takes whole blocks, and no address of a block can move by itself",
      "choose one of them; a node that is set up already needs cocoon-net teardown first",
    );
  return {
    nodeName: request.nodeName,
    subnet,
    gateway,
    poolSize,
    isSizeOpen: growing || (request.poolSize ?? recordedSize) === undefined,
    movable,
    growing,
    securityGroups: request.securityGroup,
    authorizeVpcIngress: request.authorizeVpcIngress,
    project: request.volcengineProject,
    inherits: request.inherits,
  };
}

function prefixSetting({ ipv6Prefix }: PoolRequest): Pick<PoolSettings, "ipv6Prefix"> {
  if (ipv6Prefix === undefined) return {};
  const prefix = parsePrefix(ipv6Prefix);
  return { ipv6Prefix: prefix && formatPrefix(prefix) };
}

export const settingsOf = (request: PoolRequest): PoolSettings => ({
  ...prefixSetting(request),
  ...(request.ipv6DropInbound !== undefined && { ipv6DropInbound: request.ipv6DropInbound }),
  ...(request.ipv6AllowGap && {
    ipv6AllowGaps: request.ipv6AllowGap.filter((gap) => gap !== "none"),
  }),
  dnsServers: request.dns.flatMap((text) =>
    text === HOST_RESOLVERS ? text : (parseIp(text) ?? []),
  ),
  dropInternalAccess: request.dropInternalAccess,
  dropCIDRs: request.dropCidr,
  ...(request.makeDefault ? { makeDefault: true } : {}),
});
