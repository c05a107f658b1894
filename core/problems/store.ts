// The table's rows for store check and pools check. The label is the check's name.

import type { Rows } from "./row.ts";

export const STORE_PROBLEMS = {} as const satisfies Rows;
