// The tree of pools, as people see it.

import { expect, test } from "vitest";
import type { ServedObject } from "#api/object-answers.ts";
import { treeInWords, treeOf } from "#cli/pools/pool-tree.ts";

const pool = (
  name: string,
  spec: object,
  [allocated, total]: readonly [number, number],
  more: object = {},
): ServedObject => ({
  apiVersion: "ipam.cocoonstack.io/v1alpha1",
  kind: "IPPool",
  metadata: { name },
  spec,
  status: {
    capacity: { total, allocated, available: total - allocated },
    utilizationPercent: (100 * allocated) / total,
    ...more,
  },
});
const below = (name: string) => ({ parentPoolRef: { name }, prefixLength: 24 });

test("each pool stands below its parent of its own project", () => {
  const pools = [
    pool("env", { cidr: "10.32.0.0/22" }, [512, 1024], {
      allocatedCIDR: "10.32.0.0/22",
      largestFreePrefix: 23,
    }),
    pool("leaf", below("region-1"), [256, 256], { allocatedCIDR: "10.32.0.0/24" }),
    pool("region-1", below("env"), [256, 256], { allocatedCIDR: "10.32.0.0/24" }),
    pool("region-2", below("env"), [0, 256], {
      allocatedCIDR: "10.32.1.0/24",
      largestFreePrefix: 24,
    }),
    pool("env", { project: "shop", cidrs: ["10.1.0.0/24", "10.2.0.0/24"] }, [1, 508]),
    pool("lost", { project: "shop", ...below("gone") }, [0, 256], {
      allocatedCIDR: "10.9.0.0/24",
      exactCapacity: { total: "18446744073709551616", allocated: "3" },
    }),
  ];
  expect(treeInWords(treeOf(pools))).toBe(`\
POOL         BLOCK                   USE                            TAKEN                      LARGEST FREE
env          10.32.0.0/22            [##########..........]  50 %   512 of 1024                /23
├─ region-1  10.32.0.0/24            [####################]  100 %  256 of 256                 -
│  └─ leaf   10.32.0.0/24            [####################]  100 %  256 of 256                 -
└─ region-2  10.32.1.0/24            [....................]  0 %    0 of 256                   /24
shop/env     10.1.0.0/24 and 1 more  [#...................]  0 %    1 of 508                   -
shop/lost    10.9.0.0/24             [....................]  0 %    3 of 18446744073709551616  -
`);
});

test("pools that name themselves or each other as parent are still shown", () => {
  const pools = [
    pool("env", { project: "shop", ...below("env") }, [0, 256], { allocatedCIDR: "10.0.0.0/24" }),
    pool("one", below("two"), [0, 1], { phase: "Pending" }),
    pool("two", below("one"), [0, 1], { phase: "Pending" }),
  ];
  expect(treeOf(pools).map(({ name }) => name)).toEqual(["env", "one", "two"]);
});
