// An etcd for one test, and clients of it that end with the test.

import { systemClock } from "#service/system-clock.ts";
import { openCentralStore } from "#cluster/open-store.ts";
import type { Store } from "#cluster/store.ts";
import { type EtcdOptions, type EtcdServer, startEtcd } from "#test/kit/etcd-server.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

export interface EtcdWorld extends AsyncDisposable {
  readonly members: EtcdServer["members"];
  readonly folder: string;
  readonly address: string;
  open(query?: string): Promise<Store>;
}

export async function etcdWorld(options: EtcdOptions = {}): Promise<EtcdWorld> {
  await using undo = new AsyncDisposableStack();
  const folder = undo.use(await temporaryFolder()).path;
  const { members } = undo.use(await startEtcd(options));
  const kept = undo.move();
  const address = `etcd://${members.map((member) => member.address).join(",")}`;
  return {
    members,
    folder,
    address,
    async open(query = "") {
      const surroundings = { clock: systemClock, trouble: () => undefined };
      return kept.use((await openCentralStore(`${address}${query}`, surroundings)).store);
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}
