// The broker's leasing on five addresses, with ports, namespaces, a clock and a Cocoon daemon that a test controls.

import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { vi } from "vitest";
import { sweep } from "#broker/leasing/sweeper.ts";
import { createCocoonClient } from "#broker/cocoon/client.ts";
import { createCocoonController } from "#broker/cocoon/controller.ts";
import type { PortPeer } from "#broker/bridge/links.ts";
import type { ServicesOptions } from "#broker/start/assemble.ts";
import { bootKernel } from "#test/kit/fake-bridge.ts";
import { type ArpAnswer, decideAdopt } from "#core/decide/vm-leases.ts";
import { type Ip, ip } from "#core/address/address.ts";
import type { BindMode } from "#core/decide/sender.ts";
import { createReservationHandlers } from "#broker/api/reservation-handlers.ts";
import { START, addressesOf, container, mac, pool, stamp } from "#test/core/lease-fixtures.ts";
import { startCocoonDaemon } from "#test/kit/cocoon-daemon.ts";
import { quietTelemetry, servicesOn } from "#test/kit/services-on.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const telemetry = quietTelemetry();

export const address = (last: number) => ip(`10.9.0.${last}`);
export const namespaceOf = (id: string) => `/var/run/netns/cocoon-${id}`;
export const tapOf = (id: string, nic = 0) => ({ name: `bt${id.slice(0, 8)}-${nic}` });

type Port = { name: string; peer?: PortPeer };

export async function vmNode(setting: Partial<ServicesOptions> = {}) {
  let now = START;
  const kernel = bootKernel();
  const filter = { works: true, blocked: [] as Ip[] };
  const decorate: ServicesOptions["decorate"] = (plain) => ({
    ...plain,
    block(cause, pairs) {
      if (filter.works) filter.blocked.push(...pairs.map((pair) => pair.ip));
      return filter.works && plain.block(cause, pairs);
    },
  });
  const clock = { now: () => now, boottime: () => 0 };
  const services = servicesOn({ telemetry, clock, decorate, ...setting }, kernel);
  const { leasing, vms, containers, bridge, guards } = services;
  await guards.start();
  const ports = new Map<number, { index: number; port: Port | undefined }>();
  /** A guest keeps its port unless it is given another. An additional MAC finds the port occupied. */
  function plug(guest: number, port: Port | undefined, additional: boolean) {
    const before = ports.get(guest);
    if (before !== undefined && (port ?? before.port) === before.port) return before.index;
    const shared = port?.peer && ports.values().find((one) => isDeepStrictEqual(one.port, port));
    const index =
      shared?.index ??
      (port?.peer === undefined ? kernel.addTap(port?.name) : kernel.addPeer(port.peer));
    if (shared === undefined) kernel.setCarrier(index, true);
    if (shared === undefined && additional) bridge.claim(index, mac(200 + guest));
    if (before === undefined) ports.set(guest, { index, port });
    return index;
  }
  const reservations = createReservationHandlers({
    ...services,
    pool: pool(),
    hasVmNames: () => true,
  });
  const bind = async (guest: number, wanted: Ip, mode: BindMode, port: number) =>
    (await vms.bind({ mac: mac(guest), ip: wanted, mode, seconds: 3_600 }, port)).kind;
  return {
    ...services,
    kernel,
    filter,
    reservations,
    request: (guest: number, wanted: Ip, mode: BindMode, additional = false) =>
      bind(guest, wanted, mode, plug(guest, undefined, additional)),
    /** Returns the address, or why there is none. */
    async boot(guest: number, port?: Port, additional = false) {
      const index = plug(guest, port, additional);
      const offer = await vms.offer({ mac: mac(guest) }, index);
      if (offer.kind !== "offer") return offer.kind;
      const outcome = await bind(guest, offer.ip, "selecting", index);
      return outcome === "bound" ? offer.ip : outcome;
    },
    offer: (guest: number) => vms.offer({ mac: mac(guest) }, plug(guest, undefined, false)),
    release: (guest: number, held: Ip) =>
      vms.release({ mac: mac(guest), ip: held }, ports.get(guest)?.index),
    decline: (guest: number, held: Ip) =>
      vms.decline({ mac: mac(guest), ip: held }, ports.get(guest)?.index),
    depart(...guests: number[]) {
      for (const guest of guests) {
        kernel.remove(ports.get(guest)?.index ?? 0);
        ports.delete(guest);
      }
      bridge.links.catchUp();
      guards.ports.sync();
    },
    adopt: (answers: readonly ArpAnswer[]) =>
      leasing.submit("REQUEST", (ledger, moment) =>
        decideAdopt(ledger, pool(), answers, 3_600, moment),
      ),
    async add(id: string, netns = "/run/netns/pod", ...requested: Ip[]) {
      const attachment = { netns, stamp: stamp(1) };
      return addressesOf(
        await containers.attach({
          owner: container(id),
          attachment,
          pool: pool(),
          requested,
          strict: false,
        }),
      )[0];
    },
    /** For a VM's name, or a guest's number. */
    reserve: (name: string | number, wanted?: Ip) =>
      new Promise<Ip>((resolve, reject) => {
        const holder = typeof name === "string" ? { vm: name } : { mac: mac(name) };
        reservations
          .add({ ...holder, ip: wanted }, async (added) => resolve(ip(added.ip)))
          .catch(reject);
      }),
    pass: async (milliseconds: number) => {
      now += milliseconds;
      await sweep(leasing, (one) => bridge.isPresent(one));
    },
  };
}

export async function cocoonNode() {
  const undo = new AsyncDisposableStack();
  const path = join(undo.use(await temporaryFolder()).path, "cocoond.sock");
  const daemon = undo.use(await startCocoonDaemon(path));
  const namespaces = new Map<string, number>();
  const opened: string[] = [];
  const node = await vmNode({
    cocoonClient: createCocoonClient(path),
    namespaces: {
      async idOf(name) {
        opened.push(name);
        return namespaces.get(name);
      },
      named: async () => [...namespaces.keys()],
    },
  });
  const watch = createCocoonController({
    ...node,
    trouble: () => undefined,
    recovered: () => undefined,
  });
  const waited = vi.spyOn(node.cocoon, "waitFor").mock.calls;
  const { signal } = undo.adopt(new AbortController(), (stop) => stop.abort());
  return {
    ...node,
    daemon,
    namespaces,
    opened,
    waited,
    look: () => watch.look(signal),
    run: () => void watch.run(signal),
    [Symbol.asyncDispose]: () => undo.disposeAsync(),
  };
}
