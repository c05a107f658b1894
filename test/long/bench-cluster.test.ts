// The benchmark's thousand nodes share one process. Beside other tests it cannot renew their sessions, so this file runs alone.

import { test } from "vitest";
import { clusterRows } from "#bench/rows/cluster.ts";
import { measureOnce } from "#test/bench/measure-once.ts";

test.for(clusterRows)("$name", (row) => measureOnce(row));
