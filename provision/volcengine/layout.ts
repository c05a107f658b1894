// How many interfaces with how many addresses: what was asked for, within the limits of type, instance and subnet.

import { failure } from "#provision/errors.ts";
import { type Prefix, formatPrefix, prefixSize } from "#core/address/prefix.ts";

/** Never above the instance type's limits. */
export const MAX_INTERFACES = 7;
export const MAX_ADDRESSES = 20;
/** Places for interfaces of ours, by which the journal knows them. */
export const slots = Array.from({ length: MAX_INTERFACES }, (_, index) => index + 1);
/** Network, gateway and broadcast address: the cloud gives none of them away. */
const RESERVED = 3;

/** What the layout has to fit in. */
export interface Capacity {
  readonly poolSize: number;
  /** Only the first interface begins with addresses. */
  readonly growing?: boolean;
  readonly subnet: Prefix;
  readonly instanceType: string;
  /** Of the instance type; both include the primary one. */
  readonly limits: { readonly interfaces: number; readonly addresses: number };
  /** Interfaces on the instance that are not ours, the primary one included. */
  readonly others: number;
  /** Pods get half of the free slots. The node keeps the interfaces that it has. */
  readonly sharing?: { readonly ours: number } | undefined;
}

export interface Layout {
  /** Addresses wanted in each slot; slots count from 1. */
  readonly counts: readonly number[];
  readonly total: number;
  /** Why it is less than was asked for; `undefined` when it is not. */
  readonly less: string | undefined;
  /** Slots that this node could use were left to pods. */
  readonly isShared: boolean;
}

/** Throws `cloud-limit` when none fits. */
export function layoutOf(capacity: Capacity): Layout {
  const { limits, others, subnet, instanceType, poolSize, sharing } = capacity;
  const perInterface = Math.min(MAX_ADDRESSES, limits.addresses - 1);
  const freeSlots = limits.interfaces - others;
  const share =
    sharing === undefined ? freeSlots : Math.max(sharing.ours, Math.floor(freeSlots / 2));
  const most = Math.min(MAX_INTERFACES, freeSlots, share);
  if (perInterface < 1)
    throw nothingFits(
      `instance type ${instanceType} takes no secondary addresses`,
      "use a type that takes 21 addresses on an interface",
    );
  if (freeSlots < 1)
    throw nothingFits(
      `instance type ${instanceType} takes ${limits.interfaces} interfaces, and ${others} of others are attached`,
      "detach an interface that is not needed, or use a larger instance type",
    );
  if (most < 1)
    throw nothingFits(
      `instance type ${instanceType} has one free interface slot, which the cluster's pods may need`,
      `to take it, give --pool-size ${perInterface}`,
    );
  const counts: number[] = [];
  let wanted = poolSize;
  let free = Number(prefixSize(subnet)) - RESERVED;
  while (counts.length < most && wanted > 0 && free > 1) {
    const count = Math.min(perInterface, wanted, free - 1);
    counts.push(count);
    wanted -= count;
    free -= count + 1;
  }
  if (capacity.growing) counts.fill(0, 1);
  const total = counts.reduce((sum, count) => sum + count, 0);
  if (total === 0)
    throw nothingFits(
      `${formatPrefix(subnet)} has no room for an interface`,
      "give a larger --subnet",
    );
  const isShared = wanted > 0 && free > 1 && most < Math.min(MAX_INTERFACES, freeSlots);
  const cause =
    free <= 1
      ? `${formatPrefix(subnet)} has no room for more`
      : isShared
        ? `${freeSlots - most} of ${freeSlots} free interface slots are left to the cluster's pods; a number for --pool-size overrides this`
        : `instance type ${instanceType} takes ${limits.interfaces} interfaces (${others} of others) with ${limits.addresses - 1} secondary addresses each, and at most ${MAX_INTERFACES} with ${MAX_ADDRESSES} are used`;
  return {
    counts,
    total,
    isShared,
    less:
      wanted > 0 && !capacity.growing
        ? `${total} addresses instead of ${poolSize}: ${cause}`
        : undefined,
  };
}

const nothingFits = (message: string, hint: string): Error => failure("cloud-limit", message, hint);
