// Which columns `kubectl get` shows of each resource; every client shows the same.

import { ageText } from "./age-text.ts";
import { fieldOf, textOf } from "./field-path.ts";
import type { Shown } from "./object-text.ts";

export interface Column {
  readonly name: string;
  readonly type?: "string" | "integer" | "boolean" | "date";
  /** Shown with `--output wide` only. */
  readonly wide?: true;
  readonly description: string;
  /** Where it stands in the object, or how it is made of it. */
  readonly value: string | ((object: Shown, now: number) => unknown);
}

const age: Column = {
  name: "Age",
  description: "How long ago it was made.",
  value: ({ metadata }, now) => {
    const made = Date.parse(metadata.creationTimestamp);
    // Nobody knows of what the cluster's nodes have made.
    return made === 0 ? "<unknown>" : ageText(now - made);
  },
};
const project: Column = {
  name: "Project",
  wide: true,
  description: "The owning project; empty for the platform.",
  value: "spec.project",
};
const cidr: Column = {
  name: "CIDR",
  description: "The allocated block.",
  value: "status.allocatedCIDR",
};
const phase: Column = { name: "Phase", description: "The current phase.", value: "status.phase" };
const pool: Column = { name: "Pool", description: "The source pool.", value: "spec.poolRef.name" };

/** By the resource's plural; the name comes before them. */
export const columns: Readonly<Record<string, readonly Column[]>> = {
  ippools: [
    { ...cidr, value: (object) => rangesOf(object) },
    phase,
    { name: "Family", description: "IPv4 or IPv6.", value: "status.ipFamily" },
    {
      name: "Largest Free",
      description: "Length of the largest block that is free.",
      value: (object) => slashed(fieldOf(object, "status.largestFreePrefix")),
    },
    {
      name: "Util%",
      description: "Share of the addresses that is taken.",
      value: (object) => shareText(Number(fieldOf(object, "status.utilizationPercent"))),
    },
    age,
    { name: "Parent", wide: true, description: "Pool above it.", value: "spec.parentPoolRef.name" },
    { name: "Visibility", wide: true, description: "Who sees it.", value: "spec.visibility" },
    project,
  ],
  ipclaims: [
    phase,
    cidr,
    {
      ...pool,
      value: (object) =>
        fieldOf(object, "status.poolRef.name") ?? fieldOf(object, "spec.poolRef.name"),
    },
    {
      name: "Family",
      description: "IPv4 or IPv6.",
      value: (object) => fieldOf(object, "spec.ipFamily") ?? familyOf(object),
    },
    {
      name: "Length",
      description: "The allocated or requested prefix length.",
      value: (object) => lengthOf(object) ?? slashed(fieldOf(object, "spec.prefixLength")),
    },
    age,
    {
      name: "Allocation",
      wide: true,
      description: "The claim's IPAllocation.",
      value: "status.boundAllocationRef.name",
    },
    project,
  ],
  ipallocations: [
    cidr,
    pool,
    phase,
    age,
    { name: "Holder", wide: true, description: "The claim or VIP.", value: "spec.claimRef.name" },
    project,
  ],
  nodes: [
    phase,
    {
      name: "Subnets",
      description: "Its blocks.",
      value: (object) => listText(fieldOf(object, "spec.subnets")),
    },
    { name: "Used", type: "integer", description: "Addresses in use.", value: "status.used" },
    { name: "Size", type: "integer", description: "Addresses in all.", value: "status.size" },
    { name: "Version", description: "Of cocoon-net.", value: "status.version" },
    { name: "Last Seen", wide: true, description: "When it last wrote.", value: "status.lastSeen" },
    age,
  ],
  proxyippools: [
    {
      name: "Allocated",
      type: "integer",
      description: "Addresses taken.",
      value: "status.allocated",
    },
    {
      name: "Available",
      type: "integer",
      description: "Addresses free.",
      value: "status.available",
    },
    {
      name: "Auto-Assign",
      type: "boolean",
      description: "Whether VIPs that name no pool take from it.",
      value: "spec.autoAssign",
    },
    age,
    {
      name: "CIDRs",
      wide: true,
      description: "Its ranges.",
      value: (object) => listText(fieldOf(object, "spec.cidrs")),
    },
  ],
  proxyvips: [
    {
      name: "Address",
      description: "Allocated, or given by hand.",
      value: (object) =>
        fieldOf(object, "status.allocatedAddress") ?? fieldOf(object, "spec.address"),
    },
    { name: "Mode", description: "How it is announced.", value: "spec.mode" },
    { name: "Family", description: "ipv4, ipv6 or dual.", value: "spec.addressFamily" },
    pool,
    age,
  ],
};

const lengthOf = (object: Shown): string | undefined =>
  /\/\d+$/.exec(textOf(fieldOf(object, "status.allocatedCIDR")))?.[0];

/** Whoever names no family gets that of the pool. */
function familyOf(object: Shown): string {
  const cidr = fieldOf(object, "status.allocatedCIDR");
  if (typeof cidr !== "string") return "";
  return cidr.includes(":") ? "IPv6" : "IPv4";
}

const listText = (value: unknown): string => (Array.isArray(value) ? value.join(",") : "");
const slashed = (length: unknown): string => (length === undefined ? "" : `/${textOf(length)}`);

function rangesOf(object: Shown): unknown {
  const own = fieldOf(object, "status.allocatedCIDR");
  if (own !== undefined) return own;
  const ranges = ["spec.cidrs", "spec.addresses"].map((path) => listText(fieldOf(object, path)));
  return shortened(ranges.filter((text) => text !== "").join(","));
}

const MAX_CELL = 60;
const shortened = (text: string): string =>
  text.length > MAX_CELL ? `${text.slice(0, MAX_CELL)}…` : text;

function shareText(percent: number): string {
  if (percent > 0 && percent < 0.05) return "<0.1%";
  return `${Number(percent.toFixed(1))}%`;
}
