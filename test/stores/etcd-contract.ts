// What a real etcd, of whichever release is first on PATH, has to keep: the contract of all backends, and what holds under faults.

import { randomUUID } from "node:crypto";
import { afterAll, beforeAll } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import { parseEtcdAddress } from "#cluster/stores/etcd/address.ts";
import { openEtcdStore } from "#cluster/stores/etcd/store.ts";
import { centralStoreContract } from "#test/contract/central-store.ts";
import { type MortalStore, storeUnderFaults } from "#test/contract/store-under-faults.ts";
import { onlyLate } from "#test/kit/central-client.ts";
import { type EtcdServer, administer, startEtcd } from "#test/kit/etcd-server.ts";

export function etcdContract(): void {
  let server: EtcdServer;
  beforeAll(async () => {
    server = await startEtcd();
  });
  afterAll(() => server[Symbol.asyncDispose]());

  centralStoreContract("etcd", () => {
    const [member] = server.members;
    const place = parseEtcdAddress(`etcd://${member.address}/${randomUUID()}`);
    return Promise.resolve({
      open: () => openEtcdStore(place, { clock: systemClock, trouble: onlyLate }),
      forget: (revision) => administer(member, "kv/compaction", { revision: `${revision}` }),
      remove: () => Promise.resolve(),
    });
  });
}

export const etcdUnderFaults = (): void => storeUnderFaults("etcd", mortalEtcd);

async function mortalEtcd(): Promise<MortalStore> {
  const server = await startEtcd();
  const [member] = server.members;
  return {
    address: `etcd://${member.address}`,
    async restart() {
      await member.kill();
      member.start();
    },
    pause: () => member.signal("SIGSTOP"),
    resume: () => member.signal("SIGCONT"),
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}
