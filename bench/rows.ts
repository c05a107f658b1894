// Every row of the table, in its order.

import type { Row } from "./row.ts";
import { clusterRows } from "#bench/rows/cluster.ts";
import { kubernetesRow } from "#bench/rows/kubernetes.ts";
import { moveRows } from "#bench/rows/moves.ts";
import { guestRows } from "#bench/rows/guests.ts";
import { idleRow } from "#bench/rows/idle.ts";
import { pageRow } from "#bench/rows/page.ts";
import { podRows } from "#bench/rows/pods.ts";
import { poolsRows } from "#bench/rows/pools.ts";
import { sandboxRows } from "#bench/rows/sandboxes.ts";
import { commandsRow, restartRow } from "#bench/rows/start.ts";
import { trafficRows } from "#bench/rows/traffic.ts";

/** NEW ROW: an entry in a file of `rows/`. */
const rows: readonly Row[] = [
  ...guestRows,
  ...sandboxRows,
  ...trafficRows,
  idleRow,
  restartRow,
  commandsRow,
  ...podRows,
  ...clusterRows,
  ...moveRows,
  kubernetesRow,
  ...poolsRows,
  pageRow,
];

/** Those that are called so, or begin so where none is; all when nothing is named. */
export function rowsNamed(names: readonly string[]): readonly Row[] {
  const known = new Set(rows.map(({ name }) => name));
  const fits = (row: Row, name: string): boolean =>
    known.has(name) ? row.name === name : row.name.startsWith(name);
  const unknown = names.filter((name) => !rows.some((row) => fits(row, name)));
  if (unknown.length > 0)
    throw new Error(`no row is called ${unknown.join(" or ")}: there are ${[...known].join(" ")}`);
  return rows.filter((row) => names.length === 0 || names.some((name) => fits(row, name)));
}
