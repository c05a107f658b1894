// Which names of other nodes' VMs reach the cluster's hosts file.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { clusterHosts } from "#core/ledger/cluster-hosts.ts";

const remote = (node: number, last: number, name: string, second = 0) => ({
  name,
  ip: ip(`10.9.${node}.${last}`),
  vm: `${node} ${name}`,
  since: `2026-01-01T00:00:0${second}.000Z`,
});

test("each name stands for one VM, and is a host name", () => {
  const own = { entries: [{ name: "Mine", ip: ip("10.9.0.2") }], colliding: [] };
  const { entries, colliding } = clusterHosts(own, [
    remote(1, 2, "mine"),
    remote(1, 3, "two-nics", 5),
    remote(1, 4, "two-nics", 1),
    remote(1, 5, "twice"),
    remote(2, 5, "TWICE"),
    remote(2, 6, "a\n10.0.0.1 b"),
  ]);
  expect(entries.map(({ ip: address, name }) => `${address} ${name}`)).toEqual([
    "10.9.0.2 Mine",
    expect.stringMatching(/^10\.9\.2\.6 a[\w-]+b$/),
    "10.9.1.4 two-nics",
  ]);
  expect(colliding).toEqual(["mine", "twice"]);
});
