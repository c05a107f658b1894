// What a kubelet does to have pods run, in short: it asks the runtime again until each is up, whatever was killed meanwhile.

import { setTimeout as delay } from "node:timers/promises";
import type { Runtime } from "./cri-runtime.ts";
import type { PodConfig } from "./cri.ts";
import { waitFor } from "#test/kit/wait-for.ts";

/** For one pod, its failed tries included. */
const POD_LIMIT_MS = 240_000;
/** Between two tries: a crowd that asks again at once would leave no processor for what it waits for. */
const RETRY_MS = 1_000;

export interface Pod {
  readonly name: string;
  /** Another one for each pod that was ever made, also under the same name. */
  readonly uid: string;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly portMappings?: NonNullable<PodConfig["portMappings"]>;
}

export interface Kubelet extends AsyncDisposable {
  /** Waits until it runs; gives its addresses. */
  run(pod: Pod): Promise<readonly string[]>;
  /** Waits until the runtime has taken its network away. */
  remove(pod: Pod): Promise<void>;
}

export function criKubelet(runtime: Runtime): Kubelet {
  const { cri, group } = runtime;
  const end = async (id: string): Promise<void> => {
    await cri.stopPodSandbox(id);
    await cri.removePodSandbox(id);
  };
  const idsOf = async ({ uid }: Pod): Promise<readonly string[]> =>
    (await cri.sandboxes()).flatMap(({ id, podUid }) => (podUid === uid ? [id] : []));
  return {
    async run(pod) {
      let attempt = 0;
      let last: unknown;
      const tryOnce = async (): Promise<readonly string[]> => {
        // What a try has left that was cut short gives way to the next.
        for (const id of await idsOf(pod)) await end(id);
        attempt += 1;
        return cri.addressesOf(await cri.runPodSandbox({ ...pod, attempt, group }));
      };
      const retry = async (error: unknown): Promise<undefined> => {
        last = error;
        await runtime.clearSnapshot(error);
        await delay(RETRY_MS);
      };
      return waitFor(() => tryOnce().catch(retry), { limit: POD_LIMIT_MS, what: pod.name }).catch(
        (error: unknown) => {
          throw new Error(`${String(error)}: ${String(last)}`, { cause: last });
        },
      );
    },
    async remove(pod) {
      for (const id of await idsOf(pod)) await end(id);
    },
    [Symbol.asyncDispose]: () => Promise.resolve(),
  };
}
