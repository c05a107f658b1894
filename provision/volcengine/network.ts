// Subnets and interfaces of the VPC that concern a node, read page by page.

import { failure } from "#provision/errors.ts";
import type { Scope } from "#provision/cloud.ts";
import {
  type InterfaceAnswer,
  type SubnetAnswer,
  describeInterfaces,
  describeSubnets,
} from "./actions.ts";
import type { Api, Parameters } from "./api.ts";
import {
  MANAGED_BY,
  NODE_TAG,
  type ObservedInterface,
  type ObservedSubnet,
  interfaceOf,
  isTagged,
  sameBlock,
  subnetOf,
} from "./observed.ts";

/** The largest page that the API gives. */
const PAGE_SIZE = 100;
/** No VPC has more subnets, no node more interfaces, than this many pages hold. */
const MAX_PAGES = 20;

export interface Network {
  readonly subnets: readonly ObservedSubnet[];
  readonly interfaces: readonly ObservedInterface[];
}

export async function readNetwork(
  api: Api,
  scope: Scope,
  vpc: string,
  signal: AbortSignal,
): Promise<Network> {
  const subnets = await readSubnets(api, vpc, signal);
  return { subnets, interfaces: await readInterfaces(api, scope, vpc, subnets, signal) };
}

export const nodeSubnet = (
  subnets: readonly ObservedSubnet[],
  scope: Scope,
): ObservedSubnet | undefined =>
  subnets.find(({ block, tags }) =>
    scope.subnet === undefined ? isTagged(tags, scope.nodeName) : sameBlock(block, scope.subnet),
  );

async function readSubnets(
  api: Api,
  vpc: string,
  signal: AbortSignal,
): Promise<readonly ObservedSubnet[]> {
  const found = await pages<SubnetAnswer>(async (page) => {
    const { Subnets, NextToken } = await api.call(describeSubnets, { VpcId: vpc, ...page }, signal);
    return { entries: Subnets, next: NextToken };
  });
  return found.flatMap(subnetOf);
}

/**
 * By instance; by tags, since an earlier run may have been given another subnet; and all that is in the node's subnet or
 * in one that its tags name, since a subnet must not be thought empty because nobody looked.
 */
async function readInterfaces(
  api: Api,
  scope: Scope,
  vpc: string,
  subnets: readonly ObservedSubnet[],
  signal: AbortSignal,
): Promise<readonly ObservedInterface[]> {
  const ofNode = [
    { Key: MANAGED_BY.key, Values: [MANAGED_BY.value] },
    { Key: NODE_TAG, Values: [scope.nodeName] },
  ];
  const own = nodeSubnet(subnets, scope);
  const filters: Parameters[] = [
    { InstanceId: scope.identity.instance },
    { VpcId: vpc, TagFilters: ofNode },
    ...subnets
      .filter((subnet) => subnet === own || isTagged(subnet.tags, scope.nodeName))
      .map(({ id }) => ({ SubnetId: id })),
  ];
  const found = new Map<string, ObservedInterface>();
  for (const filter of filters)
    for (const one of await interfacesBy(api, filter, signal)) found.set(one.id, one);
  return [...found.values()];
}

export async function interfacesBy(
  api: Api,
  filter: Parameters,
  signal: AbortSignal,
): Promise<readonly ObservedInterface[]> {
  const entries = await pages<InterfaceAnswer>(async (page) => {
    const answer = await api.call(describeInterfaces, { ...filter, ...page }, signal);
    return { entries: answer.NetworkInterfaceSets, next: answer.NextToken };
  });
  return entries.map(interfaceOf);
}

/** All pages of a list, in the order of the cloud. */
async function pages<Entry>(
  read: (page: Parameters) => Promise<{ entries: readonly Entry[]; next: string }>,
): Promise<readonly Entry[]> {
  const all: Entry[] = [];
  let NextToken = "";
  for (let page = 1; page <= MAX_PAGES; page++) {
    const { entries, next } = await read({ NextToken, MaxResults: PAGE_SIZE });
    all.push(...entries);
    if (next === "") return all;
    NextToken = next;
  }
  throw failure(
    "cloud-conflict",
    `a list of the cloud has more than ${MAX_PAGES * PAGE_SIZE} entries`,
    "remove what is not needed in this VPC",
  );
}
