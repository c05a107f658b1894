// The rows of the benchmark that need the whole machine.

import { test } from "vitest";
import { ALONE_ROWS, measureOnce } from "#test/bench/measure-once.ts";

test.for(ALONE_ROWS)("$name", (row) => measureOnce(row));
