// Reservations on a node without a store.

import { expect, test } from "vitest";
import type { ReservationHandlers } from "#api/reservations.ts";
import { withoutClusterNames } from "#broker/moves/without-cluster.ts";

test("a name for the cluster is refused, and every other request reaches the node", async () => {
  const added: unknown[] = [];
  const local = { add: async (body: unknown) => void added.push(body) };
  const handlers = withoutClusterNames(local as unknown as ReservationHandlers);
  const add = (body: object) => handlers.add(body, () => expect.unreachable());
  await expect(add({ vm: "db", cluster: true })).rejects.toMatchObject({
    code: "unsupported",
    message: "the reservation cannot belong to a cluster: this node has no central store",
  });
  await add({ vm: "db" });
  await add({ vm: "db", cluster: false });
  expect(added).toEqual([{ vm: "db" }, { vm: "db", cluster: false }]);
});
