// What a cloud is to provisioning: rules that decide (pure), and access that reads and changes (one call at a time).

import type { CloudPlatform } from "#core/platforms.ts";
import type { Ip } from "#core/address/address.ts";
import type { Prefix } from "#core/address/prefix.ts";
import type { PoolFile } from "#state/pool-file.ts";
import type { Attachment, NodeIdentity, Notes, Provisioning } from "#state/provisioning-journal.ts";
import type { Environment } from "./credentials.ts";
import type { CloudPlan } from "./plan.ts";

/** Variables of the environment name credentials and endpoints. */
export interface CloudOptions {
  readonly environment: Environment;
}

/** What init was asked for, with the defaults filled in. */
export interface Goal {
  readonly nodeName: string;
  /** IPv4, /8 to /30, checked not to overlap an address of another interface. */
  readonly subnet: Prefix;
  readonly gateway: Ip;
  /** Addresses wanted; a cloud gives fewer when its limits say so. */
  readonly poolSize: number;
  /** No number was given or recorded, so a cloud may leave room for its other users. */
  readonly isSizeOpen?: boolean;
  /** The node takes further blocks when it needs them. */
  readonly growing: boolean;
  /** Each address can move to another node by itself (GKE). */
  readonly movable: boolean;
  /** Security groups of secondary interfaces (Volcengine); empty: those of the primary one. */
  readonly securityGroups: readonly string[];
  readonly authorizeVpcIngress: boolean;
  /** Project of new secondary interfaces (Volcengine). */
  readonly project?: string | undefined;
  readonly inherits?: Predecessor | undefined;
}

/** The machine whose subnet is taken over, with what was attached to it: the cluster has given it to this node. */
export interface Predecessor {
  readonly node: string;
  /** Empty where it is no longer known. */
  readonly instance: string;
}

/** What a step is given while it is made. */
export interface Run {
  /** The machine that it is made for. */
  readonly identity: NodeIdentity;
  /** UUID (RFC 9562, version 5) of generation, step and attempt: the same again after a crash. */
  readonly token: string;
  /** What an earlier, interrupted run of this step had learned (an operation's name, an interface's ID). */
  readonly before: Notes;
  /** What the finished step of that ID learned. */
  result(stepId: string): Notes | undefined;
  /** Keeps what was learned in the middle of the step; durable when it resolves. */
  note(notes: Notes): Promise<void>;
  /** A token for another attempt whose request differs from the last one's; durable when it resolves. */
  renewToken(): Promise<string>;
  /** Keeps that every request of this run was definitely refused; a doubt that an earlier run left stays one. */
  refused(): Promise<void>;
  /** Says what is being waited for. */
  progress(text: string): void;
  readonly signal: AbortSignal;
}

/** How a step ended. `short`: a limit of the cloud; what stands is used, and the rest is reported as degraded. */
export type StepOutcome =
  | { readonly kind: "done"; readonly notes: Notes }
  | { readonly kind: "short"; readonly reason: string; readonly hint: string };

/** Something that pool.json says and the cloud does not, or the other way round. */
export interface Difference {
  readonly what: string;
  readonly recorded: string;
  readonly found: string;
  readonly hint: string;
  /** Where the difference has a symptom of its own that doctor names. */
  readonly topic?: DifferenceTopic;
}

/** `origin`: the node's block or where it comes from; `leftover`: what is ours, unused, and keeps addresses. */
export type DifferenceTopic = "origin" | "range" | "link" | "ingress" | "leftover" | "agent";

/** What publishing needs of the cloud: everything that pool.json records beside the goal. */
export interface Published {
  readonly primaryNIC: string;
  readonly secondaryNICs: readonly string[];
  readonly ips: readonly Ip[];
  readonly eniIDs: readonly string[];
  readonly subnetID: string;
  readonly aliasRangeName: string;
  /** CIDR notation; traffic to them keeps its source. */
  readonly vpcCIDRs: readonly string[];
  readonly attachments: readonly Attachment[];
  readonly degraded: readonly string[];
}

/** Reads and changes one cloud. Every call has a deadline; errors are BrokerErrors with a `cloud-` code. */
export interface CloudAccess<Observed, Work> {
  /** This machine according to the metadata server; `undefined`: it is not in this cloud. At most 2 s. */
  detect(signal: AbortSignal): Promise<NodeIdentity | undefined>;
  /** The single addresses that the cloud routes to this machine, by its metadata. Needs no credentials. */
  routedAddresses?(signal: AbortSignal): Promise<readonly Ip[]>;
  /** Everything that plans depend on; changes nothing. `subnet` is undefined when nothing says which one. */
  observe(scope: Scope, signal: AbortSignal): Promise<Observed>;
  /** Makes one step of a plan. Throws when it failed and running again may help; nothing of it is lost in the journal. */
  perform(work: Work, run: Run): Promise<StepOutcome>;
}

/** What observing is about; what is observed repeats it, so that rules need nothing else. */
export interface Scope {
  readonly identity: NodeIdentity;
  readonly nodeName: string;
  readonly subnet: Prefix | undefined;
  readonly securityGroups: readonly string[];
  readonly project?: string | undefined;
  readonly provisioning: Provisioning | undefined;
  readonly pool: PoolFile | undefined;
  readonly inherits?: Predecessor | undefined;
  /** The cluster has given the subnet to another machine, or to nobody: what was detached from this one is not its own. */
  readonly isOver?: boolean;
  /** For a report, not for a plan: what shows now, without waiting for what is under way or may not show yet. */
  readonly glance?: boolean;
}

/** Decides, without reading or changing anything. Throws BrokerErrors that say the next step. */
export interface CloudRules<Observed, Work> {
  /** From what is there to what is wanted. Empty of changes when it is reached. */
  planInit(goal: Goal, observed: Observed): CloudPlan<Work>;
  /**
   * From what is there to nothing of ours: what the journal or our tags name; with `includeUntagged` also what only
   * pool.json records, if instance, subnet and name agree.
   */
  planTeardown(observed: Observed, includeUntagged: boolean): CloudPlan<Work>;
  /** What pool.json says against what is there. */
  compare(pool: PoolFile, observed: Observed): readonly Difference[];
  /** The pool that can be used now. */
  publish(goal: Goal, observed: Observed): Published;
}

export interface Cloud<Observed, Work> {
  readonly platform: CloudPlatform;
  readonly access: CloudAccess<Observed, Work>;
  readonly rules: CloudRules<Observed, Work>;
}
