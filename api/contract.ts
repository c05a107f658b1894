// The wire format of the broker's API: every request and answer, as schemas for what comes in and types for what goes out.

import * as z from "zod/mini";
import manifest from "#package.json" with { type: "json" };
import { isLabelText } from "#core/printable.ts";
import { forecastAnswer, problemAnswer } from "./problems.ts";

/** The release, from package.json. A plugin or command two minor versions apart from the broker still works. */
export const API_VERSION: string = manifest.version;

/**
 * How both sides stay apart from each other's version: within `/v1` fields are only added, each optional and with a
 * meaning when it is absent; nobody refuses a field that it does not know; a word of a list that may grow is read as any
 * text; a request that the broker has no path for is a 404 that says so. No side asks for the other's version.
 */
const word = z.string();

/** Largest request body (wire format of the plugin). */
export const MAX_BODY_BYTES = 1024 * 1024;
/** Longest confirm token that is looked at. */
export const MAX_TOKEN_LENGTH = 4096;

/** The body of every answer that is not a success. */
export const errorAnswer = z.object({
  code: z.string(),
  message: z.string(),
  details: z.string(),
  hint: z.string(),
});
export type ErrorAnswer = z.infer<typeof errorAnswer>;

/** What the plugin is to print and how it is to end. CNI failures are answers too, with exit code 1. */
export const cniAnswer = z.object({
  exitCode: z.union([z.literal(0), z.literal(1)]),
  stdout: z.string(),
  stderr: z.optional(z.string()),
  /** Opaque; to be sent back after the result was written to stdout. */
  confirm: z.optional(z.string()),
  /** The call failed because the broker is starting or stopping. The plugin repeats it. */
  restarting: z.optional(z.literal(true)),
});
export type CniAnswer = z.infer<typeof cniAnswer>;

export const confirmRequest = z.object({
  confirm: z.string().check(z.minLength(1), z.maxLength(MAX_TOKEN_LENGTH)),
});

const count = z.number();
/** Milliseconds since the Unix epoch. */
const moment = z.number();

/** Addresses of one pool by state; `size` leaves out gateway, network and broadcast. Counts above 2^53 are rounded. */
export const poolStatus = z.object({
  name: z.string(),
  subnet: z.string(),
  gateway: z.optional(z.string()),
  /** Beside the subnet; absent where there are none. */
  blocks: z.optional(z.array(z.object({ subnet: z.string(), gateway: z.string() }))),
  size: count,
  free: count,
  leased: count,
  offered: count,
  cooling: count,
  quarantined: count,
  /** Reserved and not in use. */
  reserved: z.optional(count),
  /** What new holders can get: free, cooling, or leased to a VM that is gone. */
  available: z.optional(count),
});
export type PoolStatus = z.infer<typeof poolStatus>;

/** One item of the node's set-up: a link, an address, a sysctl, a firewall chain. */
export const nodeItem = z.object({
  item: z.string(),
  /** ok, repaired, failed, foreign or skipped. */
  state: word,
  detail: z.optional(z.string()),
});
export type NodeItem = z.infer<typeof nodeItem>;

/** The node's part in the cluster of its central store. */
export const clusterStatus = z.object({
  /** Without users and files. */
  store: z.string(),
  member: z.boolean(),
  /** Of a member. */
  epoch: z.optional(count),
  /** Why it is none. */
  reason: z.optional(z.string()),
  /** The cluster has refused the node. `problems` has the remedy. */
  refused: z.optional(z.boolean()),
  /** Why the node gives nothing new away; absent while it does. */
  closed: z.optional(z.string()),
  /** Seconds for which the store has not had the node's newest leases. */
  lag: count,
  /** Addresses of which the store does not know the newest. */
  unsynced: count,
});
export type ClusterStatus = z.infer<typeof clusterStatus>;

export const statusAnswer = z.object({
  version: z.string(),
  /** Whether pods and guests can be served now; `notServing` says why not. */
  serving: z.boolean(),
  notServing: z.optional(z.string()),
  since: moment,
  bootId: z.string(),
  processId: z.number(),
  platform: z.string(),
  node: z.string(),
  bridge: z.string(),
  /** CIDR notation; absent where IPv6 is off. */
  ipv6Prefix: z.optional(z.string()),
  pool: poolStatus,
  /** Every pool, the node's first. */
  pools: z.array(poolStatus),
  ledger: z.object({
    /** missing, sound or damaged. */
    condition: word,
    /** sync or relaxed. */
    durability: word,
    records: count,
    detail: z.optional(z.string()),
  }),
  setup: z.array(nodeItem),
  warnings: z.array(z.string()),
  problems: z.optional(z.array(problemAnswer)),
  forecast: z.optional(forecastAnswer),
  /** The command that enlarges this node's pool. */
  enlarge: z.optional(z.string()),
  /** Absent on a node without a central store. */
  cluster: z.optional(clusterStatus),
  /** Other DHCP servers heard on the bridge. */
  rogueServers: z.optional(
    z.array(z.object({ mac: z.string(), server: z.string(), port: z.string() })),
  ),
});
export type StatusAnswer = z.infer<typeof statusAnswer>;

export const ownerAnswer = z.object({
  /** container, guest or found. */
  kind: word,
  network: z.optional(z.string()),
  containerId: z.optional(z.string()),
  ifname: z.optional(z.string()),
  mac: z.optional(z.string()),
  evidence: z.optional(z.string()),
});

export const leaseAnswer = z.object({
  ip: z.string(),
  /** The address's IPv6 twin, on a node with a prefix. */
  ipv6: z.optional(z.string()),
  /** When the lifetime ends that DHCPv6 gave to the twin. Absent if the holder has not asked. */
  ipv6Until: z.optional(moment),
  pool: z.string(),
  /** offered, leased, cooling or quarantined. */
  state: word,
  /** The owner in words. */
  owner: z.string(),
  ownerParts: z.optional(ownerAnswer),
  sequence: z.number(),
  since: moment,
  until: z.optional(moment),
  provisional: z.boolean(),
  mac: z.optional(z.string()),
  /** The pod as namespace/name, or the VM's name, or else the host name that a guest sent. */
  name: z.optional(z.string()),
  port: z.optional(z.string()),
  /** Whether the VM is running, off or gone. */
  vmState: z.optional(word),
  /** The VM's own network policy, and the one that applies. Only on a node with policies. */
  policy: z.optional(z.string()),
  policyInForce: z.optional(z.string()),
  cocoonID: z.optional(z.string()),
  reservedFor: z.optional(z.string()),
  hostname: z.optional(z.string()),
  /** The virtual machine that a guest is, as somebody said. */
  vmID: z.optional(z.string()),
  sticky: z.optional(z.string()),
  routed: z.boolean(),
  attachment: z.optional(
    z.object({
      netns: z.string(),
      podNamespace: z.optional(z.string()),
      podName: z.optional(z.string()),
      podUid: z.optional(z.string()),
    }),
  ),
});
export type LeaseAnswer = z.infer<typeof leaseAnswer>;

export const leasesAnswer = z.object({ leases: z.array(leaseAnswer) });

/** A business event as it was recorded: when, what, and its own fields beside that. */
export const recordedEvent = z.looseObject({ at: moment, event: z.string() });
export type RecordedEvent = z.infer<typeof recordedEvent>;

/**
 * The line of `/v1/events` behind the last event that had happened when the reader came: what follows happens from now on.
 * A comment in the words of event streams, so that a reader who does not look for it skips it.
 */
export const RECENT_TOLD = ": the recent ones are told";

/** All that is known of one address, whether or not anybody holds it. */
export const addressAnswer = z.object({
  /** The IPv4 address, also if its twin was asked for. */
  ip: z.string(),
  ipv6: z.optional(z.string()),
  /** The pool that it belongs to, if any. */
  pool: z.optional(z.string()),
  /** Why it is never given away: gateway, network, broadcast, outside every pool. */
  excluded: z.optional(z.string()),
  lease: z.optional(leaseAnswer),
  reservedFor: z.optional(z.string()),
  /** The ports of the bridge that hold the address without its lease. It is not allocated meanwhile. */
  usedOn: z.optional(z.array(z.string())),
  /** What the kernel says; absent where it could not be asked. */
  route: z.optional(z.object({ present: z.boolean(), expected: z.boolean() })),
  neighbour: z.optional(z.object({ mac: z.string(), state: z.optional(z.string()) })),
  /** What shows that the address is in use, empty when nothing does; only where a look was asked for. */
  usage: z.optional(z.string()),
  /** Recent events of this address, oldest first. */
  history: z.array(recordedEvent),
});
export type AddressAnswer = z.infer<typeof addressAnswer>;

export const forgetAnswer = z.object({
  ip: z.string(),
  released: z.boolean(),
  owner: z.string(),
  /** It was taken away by force, and nobody gets it for an hour. */
  quarantined: z.optional(z.boolean()),
});
export type ForgetAnswer = z.infer<typeof forgetAnswer>;

/** Printable, and short enough for a table; empty: the guest has none any more. */
export const labelRequest = z.object({ vmID: z.string().check(z.refine(isLabelText)) });

export const labelAnswer = z.object({ ip: z.string(), owner: z.string(), vmID: z.string() });
export type LabelAnswer = z.infer<typeof labelAnswer>;

export const fsckRequest = z.object({ repair: z.optional(z.boolean()) });

export const difference = z.object({
  /** One of the closed set in docs/reference/errors.md. */
  kind: z.string(),
  /** The address or file that it is about. */
  about: z.string(),
  detail: z.string(),
  meaning: z.string(),
  /** What a repair does; absent where only an operator can tell what is right. */
  mending: z.optional(z.string()),
  mended: z.boolean(),
});
export type DifferenceAnswer = z.infer<typeof difference>;

export const fsckAnswer = z.object({
  repair: z.boolean(),
  /** Differences found; `differences` tells of the first 4,096. */
  total: count,
  /** Those that are there still. */
  open: count,
  differences: z.array(difference),
  compared: z.object({ leases: count, routes: count, neighbours: count, namespaces: count }),
});
export type FsckAnswer = z.infer<typeof fsckAnswer>;

/** `ok` false is answered with status 503. */
export const healthAnswer = z.object({ ok: z.boolean(), reason: z.optional(z.string()) });
export type HealthAnswer = z.infer<typeof healthAnswer>;
