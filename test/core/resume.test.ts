// A VM that resumes gets its last address back, unless the address has another holder.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { singlePrefix } from "#core/address/prefix.ts";
import { decideHandOver } from "#core/decide/hand-over.ts";
import { decideReserve } from "#core/decide/reserve.ts";
import { decideResume } from "#core/decide/resume.ts";
import { decideSweep } from "#core/decide/sweep.ts";
import { decideReleaseMac } from "#core/decide/vm-leases.ts";
import { decideBind, decideDecline, offerAddress } from "#core/decide/vm.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { COOLING_TIME } from "#core/limits.ts";
import { verdictOn } from "#core/holdings/verdict.ts";
import { add, at, commit, container, mac, pool } from "./lease-fixtures.ts";

const [LAST, OTHER_IP] = [ip("10.9.0.2"), ip("10.9.0.3")];
const [VM, OTHER] = [mac(1), mac(2)];
const LATER = at(COOLING_TIME + 1);

function bind(ledger: Ledger, who = VM, address = LAST): void {
  const request = { mac: who, ip: address, mode: "selecting", seconds: 600 } as const;
  expect(commit(ledger, decideBind(ledger, pool(), request, at(0))).kind).toBe("bound");
}

function released(state: "cooling" | "free"): Ledger {
  const ledger = new Ledger();
  bind(ledger);
  commit(ledger, decideReleaseMac(ledger, VM, at(0), "vm-deleted"));
  if (state === "free") commit(ledger, decideSweep(ledger, LATER));
  expect(ledger.lease(LAST)?.state ?? "free").toBe(state);
  return ledger;
}

const resume = (ledger: Ledger, who = VM, address = LAST) =>
  decideResume(ledger, pool(), { mac: who, ip: address, seconds: 600 }, LATER);

test.each(["cooling", "free"] as const)("a %s address returns to its last VM alone", (state) => {
  const ledger = released(state);
  expect(resume(ledger, OTHER).outcome).toBe(false);
  expect(resume(ledger, VM, OTHER_IP).outcome).toBe(false);
  const decision = resume(ledger);
  expect(decision.routes).toEqual([{ op: "add", ip: LAST, mac: VM }]);
  expect(commit(ledger, decision)).toBe(true);
  expect(ledger.lease(LAST)).toMatchObject({ mac: VM, until: LATER.now + 600_000 });
  expect(resume(ledger).changes).toEqual([]);
});

const OBSTACLES: Record<string, (ledger: Ledger) => unknown> = {
  "leased to a VM": (ledger) => bind(ledger, OTHER),
  "leased to a pod": (ledger) => add(ledger, container("a"), { requested: [LAST] }),
  offered: (ledger) => offerAddress(ledger, pool(), OTHER, LAST, LATER.now),
  "reserved for another VM": (ledger) =>
    commit(
      ledger,
      decideReserve(ledger, pool(), { ip: LAST, holder: { kind: "mac", name: OTHER } }),
    ),
  quarantined(ledger) {
    bind(ledger);
    commit(ledger, decideDecline(ledger, pool(), VM, LAST, LATER));
  },
  "cooling after another VM"(ledger) {
    bind(ledger, OTHER);
    commit(ledger, decideReleaseMac(ledger, OTHER, LATER, "vm-deleted"));
  },
  moved: (ledger) => commit(ledger, decideHandOver(ledger, LAST, LATER)),
  "possibly another node's": (ledger) =>
    Object.assign(ledger, {
      verdictOn: () => verdictOn({ withheld: [singlePrefix(LAST)] }, "all"),
    }),
  "replaced by a newer lease": (ledger) => bind(ledger, VM, OTHER_IP),
};

test.each(Object.entries(OBSTACLES))("an address that is %s does not return", (_, happen) => {
  const ledger = released("free");
  happen(ledger);
  expect(resume(ledger)).toMatchObject({ outcome: false, changes: [] });
});

test("a cooling address that a full pool has offered does not return", () => {
  const ledger = released("cooling");
  for (const number of [3, 4, 5, 6]) bind(ledger, mac(number), ip(`10.9.0.${number}`));
  expect(offerAddress(ledger, pool(), OTHER, undefined, at(1).now)).toMatchObject({ ip: LAST });
  expect(resume(ledger).outcome).toBe(false);
});
