// A node that gives nothing new away: whoever has an address keeps it, and nobody else is told of one, however late the answer.

import { expect, test } from "vitest";
import type { Ip } from "#core/address/address.ts";
import { BOOT, container, mac, pool, stamp } from "#test/core/lease-fixtures.ts";
import { openMemoryStore } from "#test/kit/memory-store.ts";
import { servicesOn } from "#test/kit/services-on.ts";

const REASON = "the node is being drained";
const bind = (last: number, ip: string) =>
  ({ mac: mac(last), ip: ip as Ip, mode: "selecting", seconds: 3_600 }) as const;

/** `committing` is called while a commit is on its way. */
function world() {
  const state = { closed: false, committing: () => undefined as void };
  const store = openMemoryStore({ beforeCommit: async () => state.committing() });
  const services = servicesOn({ store, facts: () => ({ isDrained: state.closed }) });
  const { containers, vms: guests } = services;
  const attach = (id: string) =>
    containers.attach({
      owner: container(id),
      attachment: { netns: `/run/netns/${id}`, stamp: stamp(1, BOOT) },
      pool: pool(),
      requested: [],
      strict: false,
    });
  return { state, attach, guests, ...services };
}

test("containers and new guests get nothing, and are told why; a guest renews, reboots and releases as ever", async () => {
  const { state, attach, guests, ledger } = world();
  const offer = await guests.offer({ mac: mac(1) });
  if (offer.kind !== "offer") expect.unreachable(offer.kind);
  expect(await guests.bind(bind(1, offer.ip))).toMatchObject({ kind: "bound" });
  const before = await guests.offer({ mac: mac(2) });
  state.closed = true;
  await expect(attach("web")).rejects.toMatchObject({
    code: "not-ready",
    message: expect.stringContaining(REASON),
  });
  expect(guests.offer({ mac: mac(3) })).toEqual({ kind: "closed" });
  const late = bind(2, before.kind === "offer" ? before.ip : "");
  expect(await guests.bind(late)).toEqual({ kind: "silent", reason: REASON });
  expect(guests.offer({ mac: mac(1) })).toMatchObject({ ip: offer.ip });
  expect(await guests.bind({ ...bind(1, offer.ip), mode: "renewing" })).toMatchObject({
    kind: "bound",
  });
  await guests.release({ mac: mac(1), ip: offer.ip });
  expect(ledger.lease(offer.ip)?.state).toBe("cooling");
});

test("what was decided before it closed is not answered after it: the process may have stood still in between", async () => {
  const { state, attach, guests, ledger } = world();
  state.committing = () => void (state.closed = true);
  await expect(attach("web")).rejects.toMatchObject({ code: "not-ready" });
  state.closed = false;
  const offer = await guests.offer({ mac: mac(1) });
  const request = bind(1, offer.kind === "offer" ? offer.ip : "");
  expect(await guests.bind(request)).toEqual({ kind: "silent", reason: REASON });
  // It does not pass for the holder when it asks again.
  expect(ledger.lease(request.ip)?.state).toBe("cooling");
  expect(await guests.bind(request)).toEqual({ kind: "silent", reason: REASON });
});

test("a guest that asks again before it was answered is told of nothing either", async () => {
  const { state, guests, ledger } = world();
  const offer = await guests.offer({ mac: mac(1) });
  const request = bind(1, offer.kind === "offer" ? offer.ip : "");
  let again: ReturnType<typeof guests.bind> | undefined;
  state.committing = () => {
    again ??= guests.bind(request);
    state.closed = true;
  };
  expect(await guests.bind(request)).toEqual({ kind: "silent", reason: REASON });
  expect(await again).toEqual({ kind: "silent", reason: REASON });
  expect(ledger.lease(request.ip)?.state).toBe("cooling");
});

test("a node whose range was revoked renews nothing, and still takes a release", async () => {
  let reason: string | undefined;
  const { vms, ledger } = servicesOn({
    facts: () => ({
      range: reason === undefined ? undefined : { code: "range-lost", why: reason },
    }),
  });
  const request = bind(1, "10.9.0.2");
  expect(await vms.bind(request)).toMatchObject({ kind: "bound" });
  reason = "its Node is gone";
  expect(vms.offer({ mac: mac(1) })).toEqual({ kind: "closed" });
  expect(await vms.bind({ ...request, mode: "renewing" })).toEqual({ kind: "silent", reason });
  await vms.release(request);
  expect(ledger.lease(request.ip)?.state).toBe("cooling");
});
