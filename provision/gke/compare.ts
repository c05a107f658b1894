// How the cloud and this machine differ from what pool.json says.

import { containsPrefix, formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import type { Difference } from "#provision/cloud.ts";
import { differ, remedyOf } from "#provision/differ.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { isOfSubnet, singleRange } from "./alias-ranges.ts";
import { type GkeObserved, RANGE_REMEDY, placeOf } from "./observed.ts";
import { POD_RANGE_REMEDY, displacedPodRange } from "./pod-range.ts";
import type { Alias } from "./resources.ts";

/** What pool.json says and the cloud or this machine does not. */
export function compare(pool: PoolFile, observed: GkeObserved): readonly Difference[] {
  const { nic, instance, identity, provisioning, agent, mac, link = "" } = observed;
  const again = remedyOf(pool);
  const subnet = parsePrefix(pool.subnet);
  const aliases = nic.aliasIpRanges.filter(
    (one) => subnet !== undefined && isOfSubnet(one, subnet),
  );
  const [alias] = aliases;
  const stands = new Set(aliases.map(({ ipCidrRange }) => ipCidrRange));
  const wanted = provisioning?.movable === true ? (pool.ips ?? []).map(singleRange) : [pool.subnet];
  const lacking = wanted.filter((range) => !stands.has(range));
  const there = new Set(nic.aliasIpRanges.map(({ ipCidrRange }) => ipCidrRange));
  const lackingOf = (ranges: readonly string[]): string =>
    ranges.filter((range) => !there.has(range)).join(", ");
  const isAgentOn = agent.units.length > 0 && !agent.routesOff;
  const displaced = displacedPodRange(nic.aliasIpRanges, observed.rangeName);
  return [
    ...differ(
      "instance",
      provisioning?.node["instance"] ?? identity.instance,
      identity.instance,
      "this disk is a copy, or the node was recreated: remove the state folder and run init with a --subnet of its own",
    ),
    ...differ(
      `instance named ${instance.name}`,
      identity.instance,
      instance.id,
      "the node was recreated with the same name: run the command on the current instance",
    ),
    ...differ(
      `alias range on ${nic.name} of ${instance.name}`,
      lacking.join(", "),
      lacking.length === 0
        ? ""
        : nic.aliasIpRanges.map(({ ipCidrRange }) => ipCidrRange).join(", ") || "none",
      `VMs cannot be reached: ${again}`,
      "origin",
    ),
    ...differ(
      `further alias ranges on ${nic.name} of ${instance.name}`,
      lackingOf(pool.blocks.flatMap(({ subnet, ips }) => (ips === undefined ? subnet : []))),
      "",
      "their VMs cannot be reached: restart the broker, which puts them back",
    ),
    ...differ(
      `addresses from other nodes on ${nic.name} of ${instance.name}`,
      lackingOf(pool.blocks.flatMap(({ ips = [] }) => ips.map(singleRange))),
      "",
      `their VMs cannot be reached: cocoon-net move ADDRESS --to ${pool.nodeName} puts each back`,
    ),
    ...differ(
      `first alias range on ${nic.name}, which GKE gives to pods`,
      displaced?.pods ?? "",
      displaced?.ours ?? "",
      POD_RANGE_REMEDY,
    ),
    ...rangeDifferences(pool, observed, alias),
    ...differ(
      `link with the MAC ${mac} of nic0`,
      pool.primaryNIC || "none",
      link || "none",
      `${again}, or adopt with the right --primary-nic`,
    ),
    ...differ(
      "the guest agent's routes for alias ranges",
      "off",
      isAgentOn ? "on" : "off",
      `${again}; until then the broker removes the route whenever it comes back`,
      "agent",
    ),
  ];
}

/** Where the alias comes from; the range may have been made by the init of another node, for that node alone. */
function rangeDifferences(
  { subnet, aliasRangeName }: PoolFile,
  { subnetwork, subnetworkReference, rangeName }: GkeObserved,
  alias: Alias | undefined,
): readonly Difference[] {
  const origin = alias?.subnetworkRangeName ?? "";
  const range = subnetwork.secondaryIpRanges.find((one) => one.rangeName === rangeName);
  const [outer, inner] = [parsePrefix(range?.ipCidrRange ?? ""), parsePrefix(subnet)];
  const isTooSmall =
    outer !== undefined &&
    inner !== undefined &&
    !containsPrefix(outer, inner) &&
    (alias === undefined || origin === rangeName);
  return [
    ...differ(
      `secondary range of alias ${subnet}`,
      (alias === undefined ? "" : aliasRangeName) || origin || "the primary range",
      origin || "the primary range",
      "correct aliasRangeName in pool.json",
    ),
    ...(isTooSmall
      ? differ(
          `secondary range ${rangeName} of ${placeOf(subnetworkReference)}`,
          `covers ${subnet}`,
          formatPrefix(outer),
          RANGE_REMEDY,
          "range",
        )
      : []),
  ];
}
