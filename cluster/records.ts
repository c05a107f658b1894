// What stands under the keys: JSON that operators read too. Fields that this release does not know stay as they are.

import * as z from "zod/mini";
import { nodePoliciesSchema } from "./node-policies.ts";
import { type Prefix, formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import {
  RECLAIM_MODES,
  type ReclaimRules,
  USUAL_RULES,
  USUAL_THRESHOLDS,
} from "#core/cluster/reclaim-rules.ts";
import type { Identity } from "#core/cluster/membership.ts";
import { parseJson } from "#core/parse-json.ts";

const MAX_LIST = 256;
const prefix = z.pipe(
  z.string(),
  z.transform((text, context): Prefix => {
    const parsed = parsePrefix(text);
    if (parsed !== undefined) return parsed;
    context.issues.push({
      code: "custom",
      input: text,
      message: `${JSON.stringify(text)} is not a range in CIDR notation`,
    });
    return z.NEVER;
  }),
);
const prefixes = z._default(z.array(prefix).check(z.maxLength(MAX_LIST)), []);

const seconds = (usual: number) => z._default(z.number().check(z.minimum(0)), usual);
/** A session that is shorter than this ends with each pause of the machine. */
const LEAST_SESSION = 2;
const thresholds = z
  .object({
    session: z._default(z.number().check(z.minimum(LEAST_SESSION)), USUAL_THRESHOLDS.session),
    alert: seconds(USUAL_THRESHOLDS.alert),
    giveUp: seconds(USUAL_THRESHOLDS.giveUp),
    // 0 would be: never.
    fence: z._default(z.number().check(z.minimum(1)), USUAL_THRESHOLDS.fence),
    reuse: seconds(USUAL_THRESHOLDS.reuse),
    reuseAtMost: seconds(USUAL_THRESHOLDS.reuseAtMost),
  })
  .check(
    z.refine(({ session, fence }) => fence >= session, {
      error: "fence is shorter than session: nodes would stop between two heartbeats",
    }),
  );

/** `config`. A singular `parentCIDR` is read like a list of one. */
const configSchema = z.looseObject({
  parentCIDR: z.optional(prefix),
  parentCIDRs: prefixes,
  prefixLength: z.number().check(z.int(), z.minimum(8), z.maximum(30)),
  platform: z._default(z.string(), "local"),
  reserved: prefixes,
  /** Names this cluster: a node's epoch is one of it alone. */
  id: z._default(z.string(), ""),
  /** Whether nodes on platform `local` route each other's blocks. */
  routes: z._default(z.boolean(), false),
  /** CIDR notation, or `none`. Older releases keep the key and ignore it. */
  ipv6Prefix: z.optional(z.string()),
  reclaim: z._default(z.enum(RECLAIM_MODES), USUAL_RULES.reclaim),
  thresholds: z._default(thresholds, USUAL_THRESHOLDS),
});

export interface ClusterConfig extends ReclaimRules {
  readonly id: string;
  readonly parents: readonly Prefix[];
  readonly prefixLength: number;
  readonly reserved: readonly Prefix[];
  readonly platform: string;
  readonly routes?: boolean;
  readonly ipv6Prefix?: string | undefined;
}

/** What reclaim needs to know of a machine whose name another machine took. */
const predecessorSchema = z.object({
  epoch: z.number(),
  instance: z.string(),
  fence: z.number(),
  machine: z.record(z.string(), z.string()),
  eniIDs: z.array(z.string()),
});
export type Predecessor = z.infer<typeof predecessorSchema>;

/** As the node's `status` lists it. */
const problemSchema = z.object({
  code: z.string(),
  severity: z.string(),
  what: z.string(),
  why: z.string(),
  next: z.string(),
});
export type NodeProblem = z.infer<typeof problemSchema>;

/** `nodes/<node>`. */
const nodeSchema = z.looseObject({
  instance: z.string(),
  epoch: z.number().check(z.int(), z.minimum(1)),
  status: z._default(z.string(), "Ready"),
  /** RFC 3339: the node's last write of this record. An idle node writes nothing; its session shows that it lives. */
  lastSeen: z._default(z.string(), ""),
  version: z._default(z.string(), ""),
  eniIDs: z._default(z.array(z.string()), []),
  size: z._default(z.number(), 0),
  used: z._default(z.number(), 0),
  /** Addresses that new holders can get. Absent up to 0.3.0. */
  available: z.optional(z.number()),
  /** The bridge's address. */
  gateway: z.optional(z.string()),
  /** The IPv6 prefix that it serves. */
  ipv6Prefix: z.optional(z.string()),
  /** Absent where the node has the usual settings, and for older releases. */
  policies: z.optional(nodePoliciesSchema),
  /** It takes further blocks when it needs them. */
  growing: z.optional(z.boolean()),
  /** Each of its addresses stands in the cloud by itself. */
  movable: z.optional(z.boolean()),
  /** Seconds for which the store had not the node's newest leases, at worst since this was written before. */
  lag: z.optional(z.number()),
  /** Seconds after which the node, cut off, gives nothing new away; 0: it never stops. Nobody may have its block before. */
  fence: z._default(z.number(), 0),
  /** An operator wants the node to give nothing new away. */
  drain: z._default(z.boolean(), false),
  /** Whose subnet it took over, if it did. */
  tookOver: z.optional(z.string()),
  /** Why it gives nothing new away; empty while it does. */
  closed: z._default(z.string(), ""),
  /** The worst first; absent for older releases. */
  problems: z.optional(z.array(problemSchema)),
  /** The machine in its cloud, with its `platform`; absent where no cloud can say whether it runs. */
  machine: z.optional(z.record(z.string(), z.string())),
  /** Earlier machines of this name that still had blocks when this one registered. */
  predecessors: z.optional(z.array(predecessorSchema)),
  /** Brokers that ran with a copy of this node's state while this node was alive. */
  clones: z.optional(z.array(z.string())),
});
export type NodeRecord = z.infer<typeof nodeSchema>;

/** `sessions/<node>`, there as long as a broker keeps it. */
const sessionSchema = z.looseObject({
  instance: z.string(),
  bootId: z.string(),
  /** A random name of the broker's process; absent for commands and older releases. */
  broker: z.optional(z.string()),
  /** The MAC of its machine's primary NIC. */
  nic: z.optional(z.string()),
  /** What that broker can do beyond the first releases. */
  features: z.optional(z.array(z.string())),
});
export type SessionRecord = z.infer<typeof sessionSchema>;

/** `ended/<node>`. */
const tombstoneSchema = z.looseObject({ epoch: z.number(), instance: z.string() });
export const readTombstone = (text: string): Read<Identity> => readAs(tombstoneSchema, text);

/** `operator/drain/<node>`: the drain does not apply to a later machine of that name. */
const drainSchema = z.looseObject({ instance: z.string() });
export const readDrain = (text: string): Read<z.infer<typeof drainSchema>> =>
  readAs(drainSchema, text);

/** `guards/disputes/<owner>/<broker>`: the node that disputes, and the blocks that it holds. */
const disputeSchema = z.looseObject({ node: z.string(), instance: z.string(), blocks: prefixes });
export const readDispute = (text: string): Read<z.infer<typeof disputeSchema>> =>
  readAs(disputeSchema, text);

/** `cidrs/<block>`. */
const blockSchema = z.looseObject({
  node: z.string(),
  epoch: z.number(),
  /** Its node gives it back: what the cloud has of it goes, and nothing else can become of it. */
  leaving: z._default(z.boolean(), false),
});
export type BlockRecord = z.infer<typeof blockSchema>;

export const attachedSchema = z.object({
  network: z.string(),
  containerId: z.string(),
  ifname: z.string(),
  netns: z.string(),
});

/** `pool/<ip>`. */
const addressSchema = z.looseObject({
  node: z.string(),
  epoch: z.number(),
  state: z._default(z.string(), "leased"),
  /** Who has it, in words. */
  holder: z._default(z.string(), ""),
  /** `guest`, `container` or `found`; absent in records of older releases. */
  holderKind: z.optional(z.string()),
  mac: z._default(z.string(), ""),
  /** RFC 3339; empty: it does not end by itself. */
  expiry: z._default(z.string(), ""),
  since: z._default(z.string(), ""),
  vmID: z._default(z.string(), ""),
  /** `namespace/pod` or the VM's name; absent in records of older releases. */
  name: z.optional(z.string()),
  /** The name for which it is kept when nobody has it. */
  sticky: z.optional(z.string()),
  /** The VM as Cocoon's daemon lists it. */
  cocoon: z.optional(z.object({ id: z.string(), name: z.string(), nic: z.number() })),
  /** The interface of a Cocoon VM that is attached by CNI. */
  attached: z.optional(attachedSchema),
  /** The VM's own network policy. */
  policy: z.optional(z.string()),
});
export type AddressRecord = z.infer<typeof addressSchema>;

/** What somebody wrote there, or why it is none. */
export type Read<Value> = { readonly value: Value } | { readonly fault: string };

/** Undefined for an entry that is missing or invalid. */
export function valueIn<Value>(
  entry: { readonly value: string } | undefined,
  read: (text: string) => Read<Value>,
): Value | undefined {
  const found = entry && read(entry.value);
  return found !== undefined && "value" in found ? found.value : undefined;
}

export function readClusterConfig(text: string): Read<ClusterConfig> {
  const read = readAs(configSchema, text);
  if ("fault" in read) return read;
  const { parentCIDR, parentCIDRs, ...config } = read.value;
  const parents = parentCIDR === undefined ? parentCIDRs : [parentCIDR, ...parentCIDRs];
  if (parents.length === 0) return { fault: "it names no parentCIDRs" };
  return { value: { ...config, parents } };
}

/** Fields that this release does not know are kept from the text before. */
export function writeClusterConfig(config: ClusterConfig, before = "{}"): string {
  const { parents, reserved, ...plain } = config;
  const { parentCIDR: _, ...kept }: Record<string, unknown> = JSON.parse(before);
  const ranges = { parentCIDRs: parents.map(formatPrefix), reserved: reserved.map(formatPrefix) };
  return JSON.stringify({ ...kept, ...plain, ...ranges });
}

export const readNode = (text: string): Read<NodeRecord> => readAs(nodeSchema, text);
export const readSession = (text: string): Read<SessionRecord> => readAs(sessionSchema, text);
export const readBlock = (text: string): Read<BlockRecord> => readAs(blockSchema, text);
export const readAddress = (text: string): Read<AddressRecord> => readAs(addressSchema, text);

export function readAs<Schema extends z.ZodMiniType>(
  schema: Schema,
  text: string,
): Read<z.infer<Schema>> {
  const json = parseJson(text);
  if (json === undefined) return { fault: "it is not JSON" };
  const read = z.safeParse(schema, json);
  if (read.success) return { value: read.data };
  const [issue] = read.error.issues;
  return { fault: `${issue?.path.join(".") ?? ""}: ${issue?.message ?? ""}` };
}
