// The table's rows for settings that differ from pool.json.

import { RELOAD, RESTART, type Rows } from "./row.ts";

const DIFFERS = {
  what: "The setting {key} differs from pool.json",
  why: "it is {given} in {place}, and {recorded} in pool.json; {effect}",
  advice:
    "choose one value: set {key} to {recorded}, or set {field} in {poolFile} to {given}; then run",
} as const;

export const SETTING_PROBLEMS = {
  "settings/differs": { ...DIFFERS, run: RELOAD },
  // A reload does not read flags and variables again.
  "settings/differs-at-start": { ...DIFFERS, run: RESTART },
} as const satisfies Rows;
