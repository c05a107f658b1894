// A request reads the kernel's link notifications before the guards' own task does.

import { expect, test } from "vitest";
import { PortTable } from "#core/bridge/port-table.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { BridgeLinks } from "#broker/bridge/links.ts";
import { createBridgeHolders } from "#broker/holders/bridge-holders.ts";
import { START, mac, pool } from "#test/core/lease-fixtures.ts";

const BRIDGE = { index: 1, name: "cni0", kind: "bridge", mac: mac(9), carrier: true };
const TAP = { index: 7, name: "tap0", kind: "tun", bridge: 1, carrier: true };

test.each([
  [true, false],
  [false, true],
])(
  "with the MAC check %s, another VM's new tap makes a request wait for ARP: %s",
  (macCheck, waits) => {
    const notified: number[] = [];
    const kernel = { all: () => [BRIDGE], read: () => TAP, changes: () => notified.splice(0) };
    const table = new PortTable();
    const links = new BridgeLinks({
      bridge: "cni0",
      links: kernel as never,
      table,
      now: () => START,
    });
    links.readAll();
    const options = { ledger: new Ledger(), pool: pool("10.9.0.0/24"), macCheck, now: () => START };
    const vmPorts = new Set<number>();
    const holders = createBridgeHolders({
      ports: {
        bridge: { links, table, options },
        vmPorts,
        checksSource: (port: number) => vmPorts.has(port),
        watch: () => {},
        sync: () => table.changed.ports.forEach((port) => vmPorts.add(port)),
      },
      addresses: { isNotified: true, changes: () => ({ added: [], removed: [] }) },
      health: { warn: () => {} },
    } as never);

    notified.push(TAP.index);
    holders.catchUp();
    expect(holders.mustAsk()).toBe(waits);
  },
);
