// What is read of cloud and machine before anything is decided, in words of our own.

import { parseIp, parseMac, type Ip } from "#core/address/address.ts";
import { type Prefix, formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import type { Scope } from "#provision/cloud.ts";
import type { Link } from "#provision/links.ts";
import type { InterfaceAnswer, PermissionAnswer, SubnetAnswer } from "./actions.ts";
import type { Parameters } from "./api.ts";

/** Tags of everything that we make. */
export const MANAGED_BY = { key: "cocoon:managed-by", value: "cocoon-net" } as const;
export const NODE_TAG = "cocoon:node";
/** The instance that it was made for: tells a node from an earlier one of the same name. */
export const INSTANCE_TAG = "cocoon:instance";

export interface ObservedSubnet {
  readonly id: string;
  readonly zone: string;
  readonly block: Prefix;
  /** `Pending` or `Available`. */
  readonly status: string;
  readonly tags: ReadonlyMap<string, string>;
}

export interface ObservedInterface {
  readonly id: string;
  readonly name: string;
  readonly type: string;
  /** `Creating`, `Available`, `Attaching`, `InUse`, `Detaching`, `Deleting`, `Error`. */
  readonly status: string;
  /** Lower case; empty when the cloud gives none. */
  readonly mac: string;
  /** Empty: attached to none. */
  readonly instance: string;
  readonly subnetID: string;
  /** Secondary addresses, lowest first as the cloud lists them. */
  readonly ips: readonly Ip[];
  readonly groups: readonly string[];
  readonly serviceManaged: boolean;
  /** Milliseconds since 1970; 0 when the cloud does not say. */
  readonly created: number;
  readonly tags: ReadonlyMap<string, string>;
}

export interface ObservedGroup {
  readonly id: string;
  /** Ingress only. */
  readonly rules: readonly PermissionAnswer[];
}

/** What this machine shows. */
export interface ObservedHost {
  readonly links: readonly Link[];
  /** Folders of network managers that are there. */
  readonly managers: readonly NetworkManagerName[];
  /** Text of our files that keep the managers away, by path. */
  readonly files: ReadonlyMap<string, string>;
  /** The machine is a Kubernetes node, whose pods may need interfaces too. */
  readonly hasKubelet: boolean;
  /** This process runs in a container that cannot reach the machine's files. */
  readonly isHidden: boolean;
}
export type NetworkManagerName = "systemd-networkd" | "NetworkManager";

export interface VolcengineObserved extends Scope {
  readonly instance: string;
  readonly instanceStatus: string;
  readonly instanceType: string;
  readonly region: string;
  readonly zone: string;
  readonly vpc: { readonly id: string; readonly blocks: readonly Prefix[] };
  /** Of the instance type; both include the primary one. */
  readonly limits: { readonly interfaces: number; readonly addresses: number };
  /** IDs of all that is attached, other accounts' interfaces too. */
  readonly attached: readonly string[];
  /** All of the VPC. */
  readonly subnets: readonly ObservedSubnet[];
  /** On the instance, in the node's subnet, and with our tags. */
  readonly interfaces: readonly ObservedInterface[];
  readonly groups: readonly ObservedGroup[];
  /** Those of the recorded interfaces, of an adopted node's all, that are not in `groups`. */
  readonly guestGroups: readonly ObservedGroup[];
  /** `eniIDs` of pool.json. */
  readonly recorded: readonly string[];
  /** IDs of what counts as ours here, and has the tags of the node before. */
  readonly inherited: readonly string[];
  readonly host: ObservedHost;
  /** Milliseconds since 1970. */
  readonly now: number;
  readonly warnings: readonly string[];
}

export function interfaceOf(answer: InterfaceAnswer): ObservedInterface {
  const addresses = answer.PrivateIpSets?.PrivateIpSet ?? [];
  const created = Date.parse(answer.CreatedAt);
  return {
    id: answer.NetworkInterfaceId,
    name: answer.NetworkInterfaceName,
    type: answer.Type,
    status: answer.Status,
    mac: parseMac(answer.MacAddress) ?? "",
    instance: answer.DeviceId,
    subnetID: answer.SubnetId,
    ips: addresses
      .filter(
        ({ Primary, PrivateIpAddress }) => !Primary && PrivateIpAddress !== answer.PrimaryIpAddress,
      )
      .flatMap(({ PrivateIpAddress }) => parseIp(PrivateIpAddress) ?? []),
    groups: answer.SecurityGroupIds,
    serviceManaged: answer.ServiceManaged,
    created: Number.isNaN(created) ? 0 : created,
    tags: answer.Tags,
  };
}

/** A subnet whose block cannot be read is none that we could use. */
export function subnetOf(answer: SubnetAnswer): readonly ObservedSubnet[] {
  const block = parsePrefix(answer.CidrBlock);
  if (block === undefined) return [];
  const { SubnetId, ZoneId, Status, Tags } = answer;
  return [{ id: SubnetId, zone: ZoneId, block, status: Status, tags: Tags }];
}

export const sameBlock = (one: Prefix, other: Prefix): boolean =>
  formatPrefix(one) === formatPrefix(other);

/** Whether tags name it as made by us for that node. */
export const isTagged = (tags: ReadonlyMap<string, string>, nodeName: string): boolean =>
  tags.get(MANAGED_BY.key) === MANAGED_BY.value && tags.get(NODE_TAG) === nodeName;

/** Tags of what is made for a node. */
export const tagMapFor = (nodeName: string, instance: string): ReadonlyMap<string, string> =>
  new Map([
    [MANAGED_BY.key, MANAGED_BY.value],
    [NODE_TAG, nodeName],
    [INSTANCE_TAG, instance],
  ]);

/** The same, as requests have them. */
export const tagsFor = (nodeName: string, instance: string): readonly Parameters[] =>
  Array.from(tagMapFor(nodeName, instance), ([Key, Value]) => ({ Key, Value }));

/** The link of this machine that an interface is, by its MAC. */
export const linkOf = (one: ObservedInterface | undefined, observed: VolcengineObserved) =>
  one === undefined || one.mac === ""
    ? undefined
    : observed.host.links.find(({ mac }) => mac === one.mac);
