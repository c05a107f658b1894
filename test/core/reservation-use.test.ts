// The first lease of a reserved address must not make the guards read every VM record and visit every running VM.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { decideAttach } from "#core/decide/attach.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { concernsVmRecord, putReservation } from "#core/ledger/record.ts";
import { client } from "#test/kit/client-packet.ts";
import { at, container, pool, stamp } from "./lease-fixtures.ts";

test("the use of a reservation is stored, and is no change of the VM records", () => {
  const ledger = new Ledger();
  const [reserved, mac] = [ip("10.9.0.5"), client(1)];
  const reservation = putReservation({ ip: reserved, holder: { kind: "mac", name: mac } });
  ledger.apply([reservation]);
  const attachment = { netns: "/run/netns/x", stamp: stamp(1_000) };
  const request = { owner: container("a"), attachment, pool: pool(), requested: [], mac };
  const { changes } = decideAttach(ledger, { ...request, strict: false }, at(0));
  ledger.apply(changes);
  expect(ledger.reservations.at(reserved)?.lastUser).toEqual(expect.any(String));
  expect([reservation, ...changes].filter(concernsVmRecord)).toEqual([reservation]);
});
