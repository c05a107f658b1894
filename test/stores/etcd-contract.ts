// What a real etcd, of whichever release is first on PATH, has to keep: the contract of all backends, and what holds under faults.

import { randomUUID } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { afterAll, beforeAll } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import { parseEtcdAddress } from "#cluster/stores/etcd/address.ts";
import { openEtcdStore } from "#cluster/stores/etcd/store.ts";
import { centralStoreContract } from "#test/contract/central-store.ts";
import { type MortalStore, storeUnderFaults } from "#test/contract/store-under-faults.ts";
import { onlyLate } from "#test/kit/central-client.ts";
import { type EtcdServer, startEtcd } from "#test/kit/etcd-server.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { grantRoles, withEtcdctl } from "./printed-commands.ts";

/** An etcd whose tokens expire after seconds, even while they are used. `query` logs in with the manual's operator role. */
export async function etcdWithLogin() {
  const undo = new AsyncDisposableStack();
  const secret = `${undo.use(await temporaryFolder()).path}/secret`;
  await writeFile(secret, "secret");
  const flags = [`--auth-token=jwt,priv-key=${secret},sign-method=HS256,ttl=3s`, "--bcrypt-cost=4"];
  const { members } = undo.use(await startEtcd({ flags }));
  await grantRoles(members[0], { operator: ["cocoon-operator"] });
  return {
    members,
    query: `?user=operator&password-file=${secret}`,
    [Symbol.asyncDispose]: () => undo.disposeAsync(),
  };
}

export function etcdContract(
  begin: () => Promise<EtcdServer & { query?: string }> = startEtcd,
): void {
  let server: Awaited<ReturnType<typeof begin>>;
  beforeAll(async () => {
    server = await begin();
  });
  afterAll(() => server[Symbol.asyncDispose]());

  centralStoreContract("etcd", () => {
    const [member] = server.members;
    const place = parseEtcdAddress(
      `etcd://${member.address}/cocoon-net/${randomUUID()}${server.query ?? ""}`,
    );
    return Promise.resolve({
      open: () => openEtcdStore(place, { clock: systemClock, trouble: onlyLate }),
      forget: (revision) =>
        withEtcdctl(
          member,
          `etcdctl ${server.query === undefined ? "" : "--user root:secret"} compact ${revision}`,
        ),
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
