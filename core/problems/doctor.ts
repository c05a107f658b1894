// The table's rows for what doctor and status find without the broker. The label is the check's name.

import type { Rows } from "./row.ts";

export const DOCTOR_PROBLEMS = {} as const satisfies Rows;
