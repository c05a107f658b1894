// Lists and watches a Kubernetes cluster's Nodes, and keeps only the fields that the network needs.

import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import * as z from "zod/mini";
import { type Ip, ipFamily, parseIp } from "#core/address/address.ts";
import { type Prefix, parsePrefix } from "#core/address/prefix.ts";
import { SECOND } from "#core/time.ts";
import {
  ApiFailure,
  type KubernetesAccess,
  getJsonLines,
  refusal,
  retryDelay,
} from "./kubernetes-request.ts";

export const SUBNET_ANNOTATION = "cocoon-net/subnet";

export interface KubernetesNode {
  readonly name: string;
  /** Its IPv4 podCIDR. */
  readonly podCidr: Prefix | undefined;
  readonly ipv6PodCidr: Prefix | undefined;
  /** Its first IPv4 InternalIP. */
  readonly address: Ip | undefined;
  /** Its first IPv6 InternalIP. */
  readonly ipv6Address: Ip | undefined;
  readonly maxPods: number | undefined;
  /** The text of {@link SUBNET_ANNOTATION}. */
  readonly annotatedSubnet: string | undefined;
  /** What registered it, by its labels. A kubelet always sets `kubernetes.io/os`. */
  readonly agent: "kubelet" | "virtual-kubelet" | "unknown";
  /** The reason of the condition `NetworkUnavailable`, while that is true. */
  readonly networkUnavailable: string | undefined;
}

export interface NodeList {
  readonly nodes: Map<string, KubernetesNode>;
  resourceVersion: string;
}

const PAGE_SIZE = 100;
/** Kubernetes supports 5,000 nodes. */
const MAX_PAGES = 500;
const MAX_PAGE_RETRIES = 5;
const LIST_SILENCE = 10 * SECOND;
/** The server ends each watch after this time, so a longer silence means a dead connection. */
export const WATCH_SECONDS = 60;
const [GONE, TOO_MANY_REQUESTS] = [410, 429];

const text = z.nullish(z.string());
const nodeSchema = z.object({
  metadata: z.object({
    name: z.string(),
    annotations: z.nullish(z.object({ [SUBNET_ANNOTATION]: text })),
    labels: z.nullish(z.object({ type: text, "kubernetes.io/os": text })),
  }),
  spec: z.nullish(z.object({ podCIDR: text, podCIDRs: z.nullish(z.array(z.string())) })),
  status: z.nullish(
    z.object({
      addresses: z.nullish(z.array(z.object({ type: text, address: text }))),
      capacity: z.nullish(z.object({ pods: text })),
      conditions: z.nullish(z.array(z.object({ type: text, status: text, reason: text }))),
    }),
  ),
});
const pageSchema = z.object({
  metadata: z.object({ resourceVersion: z.string(), continue: text }),
  items: z.nullish(z.array(nodeSchema)),
});
const eventSchema = z.object({ type: z.string(), object: z.unknown() });
const errorSchema = z.object({
  code: z.optional(z.number()),
  details: z.nullish(z.object({ retryAfterSeconds: z.optional(z.number()) })),
});
const versionSchema = z.object({ metadata: z.object({ resourceVersion: z.string() }) });

function nodeOf({ metadata, spec, status }: z.infer<typeof nodeSchema>): KubernetesNode {
  const ranges = (spec?.podCIDRs ?? [spec?.podCIDR ?? ""]).flatMap(
    (cidr) => parsePrefix(cidr) ?? [],
  );
  const addresses = (status?.addresses ?? []).flatMap(({ type, address }) =>
    type === "InternalIP" ? (parseIp(address ?? "") ?? []) : [],
  );
  // A quantity of 1000 is written "1k".
  const pods = Number(status?.capacity?.pods?.replace(/k$/, "000"));
  const isVirtual = metadata.labels?.type === "virtual-kubelet";
  const unavailable = status?.conditions?.find(
    (condition) => condition.type === "NetworkUnavailable" && condition.status === "True",
  );
  return {
    name: metadata.name,
    podCidr: ranges.find(({ family }) => family === 4),
    ipv6PodCidr: ranges.find(({ family }) => family === 6),
    address: addresses.find((ip) => ipFamily(ip) === 4),
    ipv6Address: addresses.find((ip) => ipFamily(ip) === 6),
    maxPods: Number.isInteger(pods) ? pods : undefined,
    annotatedSubnet: metadata.annotations?.[SUBNET_ANNOTATION]?.trim() || undefined,
    agent: isVirtual
      ? "virtual-kubelet"
      : metadata.labels?.["kubernetes.io/os"]
        ? "kubelet"
        : "unknown",
    networkUnavailable: unavailable && (unavailable.reason || "none given"),
  };
}

function parse<Value>(
  access: KubernetesAccess,
  schema: z.ZodMiniType<Value>,
  value: unknown,
): Value {
  const parsed = z.safeParse(schema, value);
  if (parsed.success) return parsed.data;
  const where = parsed.error.issues[0]?.path.join(".") ?? "";
  throw new ApiFailure(
    access.url,
    `unexpected answer at "${where}"`,
    "check the API server's address",
  );
}

async function readPage(
  access: KubernetesAccess,
  query: URLSearchParams,
  signal: AbortSignal,
): Promise<z.infer<typeof pageSchema>> {
  const path = `/api/v1/nodes?${query.toString()}`;
  for (let retries = 0; ; retries++) {
    try {
      let answer: unknown;
      for await (const value of getJsonLines(access, path, LIST_SILENCE, signal)) answer = value;
      return parse(access, pageSchema, answer);
    } catch (thrown) {
      // Giving up would make a busy server send the earlier pages again.
      const isBusy = thrown instanceof ApiFailure && thrown.status === TOO_MANY_REQUESTS;
      if (!isBusy || !query.has("continue") || retries === MAX_PAGE_RETRIES) throw thrown;
      await delay(retryDelay(thrown, retries), undefined, { signal });
    }
  }
}

/** Every Node, or the one with this name. Never a partial list: that would look like deleted Nodes. */
export async function listNodes(
  access: KubernetesAccess,
  signal: AbortSignal,
  name?: string,
): Promise<NodeList> {
  const nodes = new Map<string, KubernetesNode>();
  const query = new URLSearchParams({ limit: String(PAGE_SIZE) });
  if (name !== undefined) query.set("fieldSelector", `metadata.name=${name}`);
  for (let page = 0; page < MAX_PAGES; page++) {
    const { metadata, items } = await readPage(access, query, signal);
    for (const item of items ?? []) nodes.set(item.metadata.name, nodeOf(item));
    if (!metadata.continue) return { nodes, resourceVersion: metadata.resourceVersion };
    query.set("continue", metadata.continue);
  }
  throw new ApiFailure(
    access.url,
    `more than ${MAX_PAGES} pages`,
    "check the API server's address",
  );
}

/**
 * Applies changes to `list` until the server ends the watch. `changed` is not called for heartbeats.
 * Returns false when the server no longer has the changes since the list, which must then be read again.
 */
export async function watchNodes(
  access: KubernetesAccess,
  list: NodeList,
  { accepted, changed }: { readonly accepted: () => void; readonly changed: () => void },
  signal: AbortSignal,
): Promise<boolean> {
  const query = new URLSearchParams({
    watch: "true",
    allowWatchBookmarks: "true",
    timeoutSeconds: String(WATCH_SECONDS),
    resourceVersion: list.resourceVersion,
  });
  const path = `/api/v1/nodes?${query.toString()}`;
  const silence = WATCH_SECONDS * SECOND + LIST_SILENCE;
  try {
    for await (const value of getJsonLines(access, path, silence, signal, accepted)) {
      const { type, object } = parse(access, eventSchema, value);
      if (type === "ERROR") {
        const { code, details } = parse(access, errorSchema, object);
        if (code !== TOO_MANY_REQUESTS) return false;
        throw refusal(access.url, code, details?.retryAfterSeconds?.toString());
      }
      const node = type === "BOOKMARK" ? undefined : nodeOf(parse(access, nodeSchema, object));
      list.resourceVersion = parse(access, versionSchema, object).metadata.resourceVersion;
      if (node === undefined) continue;
      if (type === "DELETED") list.nodes.delete(node.name);
      else if (isDeepStrictEqual(list.nodes.get(node.name), node)) continue;
      else list.nodes.set(node.name, node);
      changed();
    }
    return true;
  } catch (thrown) {
    if (thrown instanceof ApiFailure && thrown.status === GONE) return false;
    throw thrown;
  }
}
