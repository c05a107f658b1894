// `vm set --rename` replaces an imported VM's record, and no record that holds more than MACs.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { decideRenameVm } from "#core/decide/rename-vm.ts";
import { decideReserveNamed, decideSetVm, reservationsOfVm } from "#core/decide/vm-record.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { commit, mac, pool } from "./lease-fixtures.ts";

const ADDRESS = ip("10.9.0.5");

function imported() {
  const ledger = new Ledger();
  const host = { name: "web.lab", mac: mac(1), ip: ADDRESS };
  commit(ledger, decideReserveNamed(ledger, pool("10.9.0.0/24"), host));
  return ledger;
}
const names = (ledger: Ledger) => Array.from(ledger.vms.all(), ({ name }) => name);

test("the VM takes the new name, and keeps its reservation", () => {
  const ledger = imported();
  commit(ledger, decideRenameVm(ledger, { name: "web", macs: [mac(1), mac(2)] }));
  expect(names(ledger)).toEqual(["web"]);
  expect(reservationsOfVm(ledger, "web")).toMatchObject([{ ip: ADDRESS }]);
});

test.each([{ policy: "closed" }, { sources: ["192.168.5.0/24"] }, { macs: [mac(1), mac(3)] }])(
  "a record with %j stays, and the change is refused",
  (more) => {
    const ledger = imported();
    commit(ledger, decideSetVm(ledger, { name: "web.lab", ...more }));
    const outcome = commit(ledger, decideRenameVm(ledger, { name: "web", macs: [mac(1)] }));
    expect(outcome).toMatchObject({ message: expect.stringContaining('"web.lab"') });
    expect(names(ledger)).toEqual(["web.lab"]);
  },
);
