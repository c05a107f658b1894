// A node on the fake Volcengine that takes the addresses of its interfaces, as one process after the other: each may be killed at any call.

import { Space } from "#core/space/space.ts";
import { remoteMachine } from "#cli/cluster/cloud-worker.ts";
import { interfaceSupply } from "#broker/addresses/interface-supply.ts";
import type { Supply, Work } from "#broker/addresses/supply.ts";
import type { Filling } from "#state/interface-addresses.ts";
import { type PoolFile, formatPoolFile } from "#state/pool-file.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import { type NodeOptions, type TestNode, openNode } from "#test/provision/volcengine/node.ts";
import { type CallDeath, mortalCalls } from "./mortal-calls.ts";

export interface FillingNode extends AsyncDisposable {
  readonly cloud: TestNode;
  /** The addresses that somebody has. */
  readonly space: Space;
  /** A new process of the node's broker. Its calls end with "killed" once it died. */
  start(death?: CallDeath): { readonly supply: Supply; readonly work: Work };
  /** What the cloud was asked for, by all processes. */
  readonly asked: readonly Filling[];
  pool(): PoolFile;
  /** What the cloud has on the node's interfaces, each with its addresses, in the order of pool.json. */
  interfaces(): readonly (readonly string[])[];
}

export async function fillingNode(options: NodeOptions = {}): Promise<FillingNode> {
  const cloud = await openNode(options);
  await cloud.init({ poolSize: 253, growing: true });
  const space = new Space();
  const asked: Filling[] = [];
  const pool = (): PoolFile => {
    const found = cloud.pool();
    if (found === undefined) throw new Error("there is no pool.json");
    return found;
  };
  return {
    cloud,
    space,
    asked,
    pool,
    start(death) {
      const call = mortalCalls(death);
      const { remote } = cloud.open();
      const { signal } = new AbortController();
      const unused = () => Promise.reject(new Error("not for this cloud"));
      return {
        supply: interfaceSupply({
          served: pool,
          given: { space },
          owner: {
            read: async () => pool(),
            changeFile: (change) =>
              call(async () => {
                const next = change(pool());
                cloud.state.file = formatPoolFile(next);
                return next;
              }),
          },
        }),
        work: {
          signal,
          hands: {
            look: unused,
            take: unused,
            give: unused,
            fill: (machine, filling) => {
              asked.push(filling);
              return call(
                async () => (await remote.fill?.(remoteMachine(machine), filling, signal)) ?? [],
              );
            },
          },
        },
      };
    },
    interfaces: () =>
      (provisioningOf(pool())?.attachments ?? []).map(
        ({ eniID }) => cloud.fake.regionNamed().enis.get(eniID)?.view.secondaryIps ?? [],
      ),
    [Symbol.asyncDispose]: () => cloud[Symbol.asyncDispose](),
  };
}
