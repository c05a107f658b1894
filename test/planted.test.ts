// A planted bug whose text has left the source would fail only in the long torture run.

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { plantedInSimulation } from "#test/simulation/planted.ts";
import { plantedInCluster } from "#test/torture/cluster/planted.ts";
import { plantedInCore } from "#test/torture/planted-in-core.ts";
import { plantedInJournal } from "#test/torture/planted-in-journal.ts";
import { plantedInBroker } from "#test/torture/planted.ts";
import { plantedInVms } from "#test/torture/vms/planted.ts";

test("every planted bug matches its source text exactly once", () => {
  const all = [
    plantedInBroker,
    plantedInCore,
    plantedInJournal,
    plantedInVms,
    plantedInCluster,
    plantedInSimulation,
  ];
  const stale = all.flat().filter(({ edits }) => {
    const texts = new Map<string, string>();
    return edits.some(({ file, find, put }) => {
      const text = texts.get(file) ?? readFileSync(new URL(`../${file}`, import.meta.url), "utf8");
      const parts = text.split(find);
      texts.set(file, parts.join(put));
      return parts.length !== 2;
    });
  });
  expect(stale).toEqual([]);
});
