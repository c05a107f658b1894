// Every resource that is served: what it is called, which objects it shows, and what its manifests hold.

import type * as z from "zod/mini";
import type { Kind, PoolSpec } from "#core/ipam/objects.ts";
import { allocationSpec, claimSpec } from "#core/ipam/kinds/ip-claim.ts";
import { poolSpec } from "#core/ipam/kinds/ip-pool.ts";
import { nodeSpec } from "#core/ipam/kinds/node.ts";
import { proxyPoolSpec, vipSpec } from "#core/ipam/kinds/proxy.ts";
import {
  allocationStatus,
  claimStatus,
  nodeStatus,
  poolStatus,
  proxyPoolStatus,
  vipStatus,
} from "#core/ipam/kinds/status.ts";
import type { Item } from "#serve/objects.ts";

export const OWN_GROUP = "ipam.cocoonstack.io";
const PROXY_GROUP = "novaedge.io";
/** Of every group. */
export const VERSION = "v1alpha1";

const reading = ["get", "list", "watch"] as const;
const writing = ["create", "update", "patch", "delete", "deletecollection"] as const;
export type Verb = (typeof reading)[number] | (typeof writing)[number];

export interface Resource {
  readonly group: string;
  readonly kind: string;
  readonly plural: string;
  readonly shortNames: readonly string[];
  readonly categories: readonly string[];
  readonly namespaced: boolean;
  readonly verbs: readonly Verb[];
  readonly description: string;
  /** The kind of the objects that it shows. */
  readonly source: Kind;
  readonly spec: z.ZodMiniType;
  readonly status: z.ZodMiniType;
  /** Beside name and namespace, what `--field-selector` may name. */
  readonly fields: readonly string[];
}

const everyVerb: readonly Verb[] = [...reading, ...writing];

export const resources: readonly Resource[] = [
  {
    group: OWN_GROUP,
    kind: "IPPool",
    plural: "ippools",
    shortNames: ["cpool"],
    categories: ["ipam"],
    namespaced: false,
    verbs: everyVerb,
    description:
      "A pool of addresses: a root with a CIDR, a child of another pool, or a list of ranges and addresses.",
    source: "pools",
    spec: poolSpec,
    status: poolStatus,
    fields: ["status.phase", "spec.parentPoolRef.name"],
  },
  {
    group: OWN_GROUP,
    kind: "IPClaim",
    plural: "ipclaims",
    shortNames: ["cclaim"],
    categories: ["all", "ipam"],
    namespaced: true,
    verbs: everyVerb,
    description: "A request for an address or a block. The create response contains the result.",
    source: "claims",
    spec: claimSpec,
    status: claimStatus,
    fields: ["status.phase", "spec.poolRef.name", "status.poolRef.name"],
  },
  {
    group: OWN_GROUP,
    kind: "IPAllocation",
    plural: "ipallocations",
    shortNames: ["calloc"],
    categories: ["ipam"],
    namespaced: true,
    // One that outlived its claim is given back by hand.
    verbs: [...reading, "delete", "deletecollection"],
    description:
      "The record of an allocated block. The server creates and deletes it with its claim.",
    source: "allocations",
    spec: allocationSpec,
    status: allocationStatus,
    fields: ["spec.poolRef.name", "spec.claimRef.name"],
  },
  {
    group: OWN_GROUP,
    kind: "Node",
    plural: "nodes",
    shortNames: [],
    categories: ["ipam"],
    namespaced: false,
    verbs: reading,
    description: "A node of the cluster with its subnets, as the central store has it.",
    source: "nodes",
    spec: nodeSpec,
    status: nodeStatus,
    fields: ["status.phase"],
  },
  {
    group: PROXY_GROUP,
    kind: "ProxyIPPool",
    plural: "proxyippools",
    shortNames: [],
    categories: [],
    namespaced: false,
    verbs: everyVerb,
    description: "Addresses for ProxyVIPs: a view of the platform's address pools.",
    source: "pools",
    spec: proxyPoolSpec,
    status: proxyPoolStatus,
    fields: [],
  },
  {
    group: PROXY_GROUP,
    kind: "ProxyVIP",
    plural: "proxyvips",
    shortNames: [],
    categories: [],
    namespaced: false,
    verbs: everyVerb,
    description: "A virtual address, given by hand or allocated from a pool.",
    source: "vips",
    spec: vipSpec,
    status: vipStatus,
    fields: ["spec.poolRef.name"],
  },
];

export const apiVersion = ({ group }: Resource): string => `${group}/${VERSION}`;
export const singular = ({ kind }: Resource): string => kind.toLowerCase();
export const isProxyPool = (resource: Resource): boolean => resource.kind === "ProxyIPPool";

/** Whether the resource shows the object at all, whoever asks. */
export const shows = (resource: Resource, item: Item): boolean =>
  item.kind === resource.source &&
  (!isProxyPool(resource) ||
    (item.kind === "pools" && item.project === "" && givesAddresses(item.object.spec)));

const givesAddresses = ({ cidrs, addresses }: PoolSpec): boolean =>
  cidrs !== undefined || addresses !== undefined;
