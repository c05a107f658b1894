// Which ports the broker keeps asking by ARP.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { decideDetach } from "#core/decide/detach.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { type ArpHoldersOptions, createArpHolders } from "#broker/holders/arp-holders.ts";
import { START, add, at, commit, container, mac, pool, stamp } from "#test/core/lease-fixtures.ts";

test("a port that came while the pool was full is asked for the next released address", async () => {
  const ledger = new Ledger();
  for (const id of ["a", "b", "c", "d", "e"]) add(ledger, container(id));
  const [port, held] = [7, ip("10.9.0.2")];
  const bridge = {
    links: {
      bridge: { index: 1, mac: mac(9) },
      get: () => ({ name: "eth1", kind: "", carrier: true }),
      isOnBridge: () => true,
    },
    leases: { holds: () => false },
    options: { ledger, pool: pool(), limit: 32, now: () => START },
  };
  const holders = createArpHolders({
    bridge: bridge as unknown as ArpHoldersOptions["bridge"],
    kernel: { scan: async (_link, _asked, answered) => answered({ port, ip: held, mac: mac(1) }) },
    isChecked: () => false,
    isExplained: () => false,
    gatewayOf: () => ip("10.9.0.1"),
    limited: () => expect.unreachable(),
    trouble: (error) => expect.unreachable(error.message),
  });
  const { signal } = new AbortController();
  holders.setLink(port);
  await holders.askFirst(signal);
  commit(ledger, decideDetach(ledger, { ...container("a"), stamp: stamp(2_000) }, at(0)));
  await holders.askFirst(signal);
  expect(ledger.holders.of(held)).toMatchObject([{ ports: ["eth1"] }]);
});
