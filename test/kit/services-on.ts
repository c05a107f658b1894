// The broker as production assembles it, with default settings, on a disk and a kernel in memory. Time stands still.

import type { Mirror } from "#core/ports.ts";
import { createCocoonClient } from "#broker/cocoon/client.ts";
import { Health } from "#broker/telemetry/health.ts";
import type { Gate } from "#broker/leasing/gate.ts";
import { loadConfig } from "#config/load.ts";
import { type ServicesOptions, createAllocators, createServices } from "#broker/start/assemble.ts";
import { type Telemetry, createTelemetry } from "#broker/telemetry/telemetry.ts";
import { type FactSource, createAdmission } from "#broker/addresses/admission.ts";
import { BOOT, START, pool } from "#test/core/lease-fixtures.ts";
import { parsePoolFile } from "#state/pool-file.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import { emptySpool } from "./empty-spool.ts";
import { bootKernel } from "./fake-bridge.ts";
import { fakeRouteTable } from "./fake-route-table.ts";
import { openMemoryStore } from "./memory-store.ts";

/** A file that nobody reads. */
export const noMirror: Mirror = {
  read: async () => undefined,
  digest: () => "",
  write: async () => "",
};

/** What it tells is not looked at. */
export const quietTelemetry = (now: () => number = () => START): Telemetry =>
  createTelemetry({ level: "error", now, destination: { write: () => undefined } });

export const defaults = {
  ...(await loadConfig({ environment: {}, readFile: () => undefined })),
  guestMacCheck: true,
  guestIsolation: true,
};

const NO_BLOCKS = holdingsOf(
  parsePoolFile('{"platform":"local","subnet":"10.9.0.0/24","gateway":"10.9.0.1"}', "pool.json"),
);

export type TestBroker = ReturnType<typeof servicesOn>;

/** `setting` replaces what a test looks at or lets fail. Requests with a port need `guards.start()` first. */
export function servicesOn(
  setting: Partial<ServicesOptions & Pick<Gate, "elsewhere"> & { facts: FactSource }> = {},
  kernel = bootKernel(),
) {
  const { clock = { now: () => START, boottime: () => 0 } } = setting;
  const health = new Health();
  health.notServing = undefined;
  const admission = createAdmission(() => NO_BLOCKS);
  if (setting.facts !== undefined) admission.listenTo(setting.facts);
  const options: ServicesOptions & Gate = {
    config: defaults,
    admission,
    verdict: admission.onNode,
    kernel: kernel.calls,
    nft: { list: async () => undefined, write: (text) => kernel.write(text) },
    namespaces: {
      idOf: async (path) => kernel.namespaces.get(path),
      named: async () => [...kernel.namespaces.keys()],
    },
    macFile: { read: async () => undefined, write: async () => undefined },
    cocoonClient: createCocoonClient(""),
    metadataServer: [],
    blocks: () => [],
    deleteFlows: async () => 0,
    store: openMemoryStore(),
    routes: fakeRouteTable(),
    mirror: noMirror,
    spool: emptySpool(),
    clock,
    bootId: BOOT,
    pool: pool(),
    // Made only where none is given: each has metrics, which live as long as the process.
    telemetry: setting.telemetry ?? quietTelemetry(() => clock.now()),
    readText: async () => "",
    health,
    decorate: undefined,
    ...setting,
  };
  const services = createServices(options);
  return { ...services, ...createAllocators(options, services, options) };
}
