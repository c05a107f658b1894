// Taking a node over as it is: a pool from flags and from what the machine shows, without any cloud call.

import { capabilitiesOf } from "#core/platforms.ts";
import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import { type AddressSources, adoptedAddresses } from "./adopted-addresses.ts";
import { type PoolRequest, settingsOf } from "./goal.ts";
import { enclosingIpv6Network, refuseIpv6Prefix } from "./ipv6-prefix.ts";
import type { LocalFacts } from "./local-facts.ts";
import {
  LISTED_LIMIT,
  gatewayOf,
  overlapsText,
  refuse,
  refuseOverlap,
  subnetOf,
} from "./node-subnet.ts";
import { withRecorded } from "./recorded-choices.ts";
import { newProvisioning, provisioningOf, withProvisioning } from "#state/provisioning-journal.ts";
import { type PoolFile, blankPool, formatPoolFile } from "#state/pool-file.ts";

/** What was asked for; what is left out is taken from an existing pool of that platform, then from the defaults. */
export interface AdoptionRequest extends PoolRequest {
  readonly platform: PoolFile["platform"];
  readonly manageIptables: boolean;
}

export type AdoptionFacts = LocalFacts & AddressSources;

export interface AdoptionPlan {
  readonly pool: PoolFile;
  /** How many addresses can be given away. */
  readonly size: number;
  readonly warnings: readonly string[];
}

/** Names that udev and the kernel give to network cards. */
const cardName = /^(eth|en)[a-z0-9]+$/;

/** Throws a BrokerError that names the flag when the request makes no sense on this machine. */
export function planAdoption(
  asked: AdoptionRequest,
  facts: AdoptionFacts,
  now: string,
): AdoptionPlan {
  const { existing } = facts;
  const request = withRecorded(asked, existing);
  refuseOther(request, existing);
  const subnet = subnetOf(request.subnet ?? existing?.subnet, request.subnet === undefined);
  if (existing !== undefined && formatPrefix(subnet) !== existing.subnet) {
    throw refuse(
      `this node already has the pool ${existing.subnet}, not ${formatPrefix(subnet)}`,
      "keep that --subnet, or run cocoon-net teardown first",
    );
  }
  const gateway = gatewayOf(subnet, request.gateway ?? existing?.gateway);
  refuseOverlap(subnet, request.bridge, facts.addresses);
  const cloud = request.platform !== "local";
  const { platform, poolSize } = request;
  if (poolSize === "auto")
    throw refuse(
      "--pool-size auto is for nodes whose addresses cocoon-net init obtains from a cloud",
      "give a number, or leave --pool-size out",
    );
  const { ips, size, warnings } = adoptedAddresses({ platform, poolSize, subnet, gateway }, facts);
  if (cloud && ips === undefined)
    throw refuse(
      `--pool-size ${size} is more than the ${LISTED_LIMIT} addresses that a cloud's pool lists`,
      "give a smaller --pool-size",
    );
  const primaryNIC = nicOf(request, facts);
  const pool: PoolFile = {
    ...blankPool,
    ...existing,
    platform: request.platform,
    nodeName: request.nodeName,
    subnet: formatPrefix(subnet),
    gateway,
    primaryNIC,
    secondaryNICs: secondaryNics(request, facts, primaryNIC),
    ips,
    ...settingsOf(request),
    updatedAt: now,
    manageIptables:
      existing !== undefined && request.sources.manageIptables === "default"
        ? existing.manageIptables
        : request.manageIptables,
  };
  refuseIpv6Prefix(pool, existing?.ipv6Prefix, request.bridge);
  return {
    size,
    warnings: [
      ...warningsOf(request, pool),
      ...enclosingNetworks(subnet, request, facts),
      ...enclosingIpv6Network(pool),
      ...(cloud ? [] : defaultNetworks(subnet)),
      ...warnings,
    ],
    pool: cloud
      ? withProvisioning(pool, provisioningOf(existing) ?? newProvisioning("adopted"))
      : pool,
  };
}

/** Whether two pools differ in anything but the time of writing. */
export const samePool = (one: PoolFile, other: PoolFile): boolean =>
  formatPoolFile({ ...one, updatedAt: "" }) === formatPoolFile({ ...other, updatedAt: "" });

function refuseOther(request: AdoptionRequest, existing: PoolFile | undefined): void {
  if (existing === undefined) return;
  if (existing.platform !== request.platform)
    throw refuse(
      `this node's pool was made for platform ${existing.platform}`,
      "run cocoon-net teardown first, then adopt again",
    );
  const state = provisioningOf(existing)?.state;
  if (state !== undefined && state !== "adopted")
    throw refuse(
      "this node's pool was made by cocoon-net init; adopting it would orphan its cloud resources",
      "run cocoon-net init again to repair it, or cocoon-net teardown first",
    );
}

function warningsOf(request: AdoptionRequest, pool: PoolFile): readonly string[] {
  const warnings: string[] = [];
  if (pool.primaryNIC === "")
    warnings.push(
      "no default route: the primary NIC is unknown; name it with --primary-nic if there is one",
    );
  if (capabilitiesOf(request.platform).secondaryNics && pool.secondaryNICs.length === 0)
    warnings.push(
      "no secondary NIC without address is here: attach the ENIs by hand before packets can come in (docs/volcengine.md)",
    );
  return warnings;
}

/** Not refused, because an operator may have set a part of a LAN aside for the pool. */
function enclosingNetworks(
  subnet: Prefix,
  { bridge }: AdoptionRequest,
  { addresses }: AdoptionFacts,
): readonly string[] {
  return addresses
    .filter(
      ({ nic, cidr = "" }) => nic !== bridge && !cidr.endsWith("/32") && overlapsText(cidr, subnet),
    )
    .map(
      ({ nic, cidr }) =>
        `${formatPrefix(subnet)} is inside ${cidr} on ${nic}. Make sure that no host or DHCP server there uses these addresses`,
    );
}

/** These programs create their network with the first container or VM, so the host may not show it yet. */
const DEFAULT_NETWORKS = {
  podman: "10.88.0.0/16",
  Docker: "172.17.0.0/16",
  nerdctl: "10.4.0.0/24",
  libvirt: "192.168.122.0/24",
};

const defaultNetworks = (subnet: Prefix): readonly string[] =>
  Object.entries(DEFAULT_NETWORKS)
    .filter(([, cidr]) => overlapsText(cidr, subnet))
    .map(
      ([program, cidr]) =>
        `${formatPrefix(subnet)} overlaps ${cidr}, the default network of ${program}. If this host will run ${program}, choose another --subnet`,
    );

/** As recorded, once some are. On Volcengine packets come in by cards without an address; elsewhere there are none. */
function secondaryNics(
  { platform, bridge }: AdoptionRequest,
  { links, addresses, existing }: AdoptionFacts,
  primaryNic: string,
): readonly string[] {
  if (existing !== undefined && existing.secondaryNICs.length > 0) return existing.secondaryNICs;
  if (!capabilitiesOf(platform).secondaryNics) return [];
  return links.filter(
    (link) =>
      cardName.test(link) &&
      link !== primaryNic &&
      link !== bridge &&
      !addresses.some(({ nic }) => nic === link),
  );
}

/** Empty when the machine has no default route. */
function nicOf(request: AdoptionRequest, facts: AdoptionFacts): string {
  const recorded = facts.links.find((link) => link === facts.existing?.primaryNIC);
  const nic = request.primaryNic ?? recorded ?? facts.defaultNic ?? "";
  if (nic === request.bridge)
    throw refuse(
      `the primary NIC ${nic} cannot be the bridge itself`,
      "name another with --primary-nic, or the bridge with --bridge",
    );
  if (request.primaryNic !== undefined && !facts.links.includes(nic))
    throw refuse(
      `--primary-nic ${nic} does not exist`,
      `this machine has: ${facts.links.join(" ")}`,
    );
  return nic;
}
