// What an address on another port of the bridge means for each way to get an address.

import { expect, test } from "vitest";
import { foreignBridgeOf } from "#conflist/rival-networks.ts";
import { ip } from "#core/address/address.ts";
import { chooseAddress } from "#core/decide/choose-address.ts";
import { obstacleTo } from "#core/decide/guest-address.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { add, container, mac, pool } from "./lease-fixtures.ts";

const FIRST = ip("10.9.0.2");

test.each([false, true])(
  "a held address is skipped until its holder goes; checked: %s",
  (isChecked) => {
    const ledger = new Ledger();
    const holder = { ports: ["tap0"], macs: [mac(1)], isChecked };
    ledger.holders.add(FIRST, holder);
    expect(chooseAddress(ledger, pool(), 0, [])?.ip).toBe("10.9.0.3");
    expect(obstacleTo(ledger, pool(), mac(1), FIRST)).toBeUndefined();
    expect(obstacleTo(ledger, pool(), mac(2), FIRST) === undefined).toBe(isChecked);
    ledger.holders.remove(FIRST, holder);
    expect(chooseAddress(ledger, pool(), 0, [])?.ip).toBe(FIRST);
    ledger.holders.add(FIRST, holder);
    const requested = add(ledger, container("a"), { requested: [FIRST] });
    expect(requested.kind).toBe(isChecked ? "attached" : "refused");
  },
);

test.each([
  [{ plugins: [{ type: "flannel" }] }, "cni0"],
  [{ type: "flannel", delegate: { bridge: "br1" } }, "br1"],
  [{ type: "flannel", delegate: { type: "ipvlan" } }, undefined],
  [{ plugins: [{ type: "bridge", bridge: "br2", ipam: { type: "whereabouts" } }] }, "br2"],
  [{ plugins: [{ type: "bridge", ipam: { type: "cocoon-ipam" } }] }, undefined],
  [{ plugins: [{ type: "bridge", ipam: {} }] }, undefined],
  [{ type: "ptp", ipam: { type: "host-local" } }, undefined],
  [{ plugins: [null, 7] }, undefined],
])("%j allocates on %s", (configuration, bridge) => {
  expect(foreignBridgeOf(configuration)).toBe(bridge);
});
