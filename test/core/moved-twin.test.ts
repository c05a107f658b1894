// A VM that moves keeps its claim to its IPv6 address.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { decideDhcpRelease } from "#core/decide/give-up.ts";
import { decideHandOver, decideTakeOver, holderOf } from "#core/decide/hand-over.ts";
import { decideBind } from "#core/decide/vm.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { decodeRecord, encodeRecord } from "#broker/stores/record-codec.ts";
import { leaseKey } from "#core/ledger/record.ts";
import { at, commit, mac, pool } from "./lease-fixtures.ts";

const VM = { mac: mac(1), ip: ip("10.9.0.2") };

test.each([
  [[false], "cooling"],
  [[false, true], "leased"],
])("with DHCPv6 %j, a DHCPv4 RELEASE after a move leaves the address %s", (exchanges, state) => {
  const [from, to] = [new Ledger(), new Ledger()];
  for (const ipv6 of exchanges)
    commit(from, decideBind(from, pool(), { ...VM, ipv6, mode: "selecting", seconds: 600 }, at(0)));
  commit(from, decideHandOver(from, VM.ip, at(1)));
  const record = { kind: "lease", lease: from.lease(VM.ip)! } as const;
  expect(decodeRecord(leaseKey(VM.ip), Buffer.from(encodeRecord(record)))).toEqual({ record });

  commit(to, decideTakeOver(to, pool(), { ...holderOf(record.lease)!, ip: VM.ip }, at(2)));
  commit(to, decideDhcpRelease(to, VM, at(3)));
  expect(to.lease(VM.ip)?.state).toBe(state);
});
