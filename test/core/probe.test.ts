// The probes of doctor --traffic leave the last tenth of the pool alone, and skip the cool-down. No real pod or VM can claim that.

import { expect, test } from "vitest";
import { decideDetach, decideCollect } from "#core/decide/detach.ts";
import { decideBind, decideGuestRelease, decideOffer, offerAddress } from "#core/decide/vm.ts";
import { judgedFrom, lastsFor } from "#core/decide/liveness.ts";
import { decideSweep } from "#core/decide/sweep.ts";
import { reuseInPool } from "#core/decide/reuse.ts";
import { NO_PORTS } from "#core/ledger/absence.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { PROBE_CONTAINER, isProbe } from "#core/ledger/probe.ts";
import { START, add, at, commit, container, leasesOf, mac, pool, stamp } from "./lease-fixtures.ts";

const POD = container(`${PROBE_CONTAINER}1`);
const del = (ledger: Ledger, owner = POD, time = 0) =>
  commit(ledger, decideDetach(ledger, { ...owner, stamp: stamp(2_000) }, at(time)));

function boot(ledger: Ledger, probe: boolean, last = 1) {
  const offer = offerAddress(ledger, pool(), mac(last), undefined, START, { probe });
  if (offer.kind !== "offer") throw new Error(offer.kind);
  const request = { mac: mac(last), ip: offer.ip, mode: "selecting", seconds: 3_600 } as const;
  commit(ledger, decideBind(ledger, pool(), { ...request, probe }, at(0)));
  ledger.offers.lapse(Infinity);
  return offer.ip;
}

test("a probe's address is free at once after DEL or RELEASE", () => {
  const ledger = new Ledger();
  add(ledger, POD);
  const ip = boot(ledger, true);
  expect(ledger.countProbes()).toBe(2);
  del(ledger);
  commit(ledger, decideGuestRelease(ledger, mac(1), ip, at(0), "dhcp-release"));
  expect([...ledger.leases(), ...ledger.affinities()]).toEqual([]);
  expect(ledger.countProbes()).toBe(0);
});

test("a probe that may still use its address, or held it long, cools down", () => {
  const ledger = new Ledger();
  add(ledger, POD);
  commit(ledger, decideCollect(ledger, { network: "net", valid: [], stamp: stamp(2_000) }, at(0)));
  add(ledger, POD);
  del(ledger, POD, 61_000);
  expect([...ledger.leases()].map(({ state }) => state)).toEqual(["cooling", "cooling"]);
});

test.each(["cooling", "leased"])(
  "a probe gets no %s address, and reports no full pool",
  (state) => {
    const ledger = new Ledger();
    for (const id of "abcde") add(ledger, container(id));
    if (state === "cooling") del(ledger, container("a"));
    expect(add(ledger, POD)).toMatchObject({ error: { code: "address-unavailable" } });
    expect(offerAddress(ledger, pool(), mac(1), undefined, START, { probe: true })).toEqual({
      kind: "closed",
    });
  },
);

/** The first VMs of a full pool are gone. */
function withGoneVms(ledger: Ledger, count: number) {
  const gone = [1, 2, 3].slice(0, count).map(mac);
  ledger.ports = {
    ...NO_PORTS,
    canBlock: () => true,
    placement: (one) => (gone.includes(one) ? { departedAt: START } : {}),
    departed: () => gone,
  };
}

test("a pool's last leases do not end early while a probe holds an address or an offer", () => {
  const ledger = new Ledger();
  for (const last of [1, 2, 3, 4]) boot(ledger, false, last);
  withGoneVms(ledger, 1);
  add(ledger, POD);
  expect(reuseInPool(ledger, pool())).toBeUndefined();
  del(ledger);
  offerAddress(ledger, pool(), mac(9), undefined, START, { probe: true });
  expect(reuseInPool(ledger, pool())).toBeUndefined();
  withGoneVms(ledger, 2);
  expect(reuseInPool(ledger, pool())).toBeDefined();
});

test.each([
  [1, "closed"],
  [2, "reuse"],
])("on a wrapped pool with %i gone VMs, a probe's DISCOVER gives %s", (gone, kind) => {
  const ledger = new Ledger();
  for (const last of [1, 2, 3, 4, 5]) boot(ledger, false, last);
  withGoneVms(ledger, gone);
  const node = { isClosed: false, vms: ledger.ports };
  const { outcome } = decideOffer(ledger, pool(), { mac: mac(9), probe: true }, node, at(0));
  expect(outcome.kind).toBe(kind);
});

test("a probe VM's lease lasts while its port does, and ends seconds later", () => {
  const ledger = new Ledger();
  const ip = boot(ledger, true);
  commit(
    ledger,
    decideSweep(ledger, at(10_000), () => true),
  );
  expect(ledger.lease(ip)?.state).toBe("leased");
  commit(
    ledger,
    decideSweep(ledger, at(12_000), () => false),
  );
  expect(ledger.isFree(ip)).toBe(true);
});

test("a probe pod without a namespace is judged within seconds", () => {
  const [lease] = leasesOf(add(new Ledger(), POD));
  expect(lease && judgedFrom(lease) + lastsFor(lease, "namespace-gone")).toBe(START + 2_000);
});

test("a probe's MAC on another port is an ordinary VM, and a VM's lease never becomes a probe's", () => {
  const ledger = new Ledger();
  const ip = boot(ledger, true);
  for (const probe of [false, true]) {
    boot(ledger, probe);
    expect([...ledger.leases()].map(isProbe)).toEqual([false]);
    expect(ledger.lease(ip)?.until).toBe(START + 3_600_000);
  }
});
