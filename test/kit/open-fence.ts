// A self-fence for tests that are about something else: nothing was promised, and nothing is remembered.

import type { SelfFence } from "#broker/cluster/self-fence.ts";

export const openFence: SelfFence = {
  facts: () => ({}),
  joined: () => undefined,
  givenUp: () => undefined,
  lost: async () => false,
  conflict: async () => undefined,
  doubt: () => undefined,
  contest: async () => undefined,
  restored: async () => undefined,
  drain: async () => undefined,
  promise: async () => undefined,
  settled: async () => undefined,
};
