// Whether an object has its addresses, in the words that people read.

import type { Condition } from "./objects.ts";
import type { Occasion } from "./request.ts";

export const allocated = (occasion: Occasion, message: string): readonly Condition[] => [
  condition(occasion, "AllocationSucceeded", message),
];

export const unallocated = (occasion: Occasion, reason: string, message: string): Condition => ({
  ...condition(occasion, reason, message),
  status: "False",
});

export const bound = (occasion: Occasion, message: string): readonly Condition[] => [
  { ...condition(occasion, "AddressAllocated", message), type: "Bound" },
];

const condition = ({ now }: Occasion, reason: string, message: string): Condition => ({
  type: "Allocated",
  status: "True",
  reason,
  message,
  lastTransitionTime: now,
  observedGeneration: 1,
});
