// A node's read-only pool follows from the store's content, in whichever order the keys arrive.

import { expect, test } from "vitest";
import { ClusterObjects } from "#serve/books/cluster-objects.ts";

const block = JSON.stringify({ node: "one", epoch: 1 });
const BLOCKS = ["0a000500-24", "0a000100-24", "0a000300-26"].map((name) => [
  `cidrs/${name}`,
  block,
]);

test.each([
  ["10.0.5.1", "10.0.5.0/24"],
  [undefined, "10.0.1.0/24"],
])("a node with the gateway %s has the pool %s", (gateway, allocatedCIDR) => {
  const keys = [["nodes/one", JSON.stringify({ instance: "i", epoch: 1, gateway })], ...BLOCKS];
  const [running, restarted] = [
    keys,
    keys.toSorted((one, other) => one[0]!.localeCompare(other[0]!)),
  ].map((order) => {
    const objects = new ClusterObjects();
    for (const [key, text] of order) objects.note(key!, text);
    return [...objects.changed()];
  });
  expect(restarted).toEqual(running);
  expect(running?.find(({ name }) => name === "node-one")).toMatchObject({
    object: { status: { allocatedCIDR } },
  });
});
