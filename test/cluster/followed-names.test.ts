// The cluster's hosts file reports a store that has more leases than a broker follows.

import { expect, test } from "vitest";
import { followKeys } from "#broker/cluster/followed-keys.ts";
import { followVmNames } from "#broker/cluster/vm-names.ts";
import { createHostsFile } from "#broker/setup/hosts-file.ts";
import { MAX_PAGE } from "#cluster/store.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { CONFIG } from "#test/kit/central-store.ts";
import { smallCluster } from "#test/kit/small-cluster.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

test("too many leases give a warning, which ends when they can be read", async () => {
  await using folder = await temporaryFolder();
  await using cluster = await smallCluster();
  const { store, keys } = cluster.central;
  await cluster.put(keys.config, CONFIG);
  let isEndless = true;
  const entries = Array.from({ length: MAX_PAGE }, () => ({ key: keys.pool(), value: "" }));
  const endless = {
    get: (names: string[]) => store.get(names),
    range: async () => ({ entries, more: isEndless, revision: 1n }),
  };
  const warnings = new Map<string, unknown>();
  const followers: ReturnType<typeof followKeys>[] = [];
  const follow = (view: never) =>
    followers.push(followKeys({ store: endless, keys } as never, view, () => undefined));
  createHostsFile({
    folder: folder.path,
    ledger: new Ledger(),
    onCommit: () => undefined,
    health: {
      warn: (...[label, why]) => warnings.set(label, why),
      clear: (label) => warnings.delete(label),
    },
    followCluster: (take) => followVmNames({ follow } as never, "own", take),
  });
  const look = () => followers[0]!.begin(new AbortController().signal);

  await look();
  expect(JSON.stringify([...warnings.values()])).toMatch(/cluster is out of date.*more than 65536/);
  isEndless = false;
  await look();
  expect(warnings.size).toBe(0);
});
