// The simulated store keeps the promises of the real ones.

import { centralStoreContract } from "#test/contract/central-store.ts";
import { StoreServer, connect } from "#test/simulation/store.ts";

centralStoreContract(
  "the simulated store",
  async () => {
    const server = new StoreServer();
    return {
      open: async () => connect(server, { isCut: false, delay: 1, answersToLose: 0 }).store,
      forget: async (revision) => server.compact(revision),
      remove: async () => undefined,
    };
  },
  3,
);
