// A central store for real nodes: an etcd or a Redis at an address that all of them reach.
import { startEtcd } from "./etcd-server.ts";
import type { NetworkNamespace } from "./namespaces.ts";
import { startRedis } from "./redis-server.ts";

export type CentralServer = AsyncDisposable & {
  readonly name: string;
  /** As --store takes it. */
  readonly url: string;
  /** What it has stored lies there. */
  readonly folder: string;
  /** SIGKILL, and waits for its end. */
  kill(): Promise<void>;
  /** Stands still, its connections open, or goes on. */
  signal(name: "SIGSTOP" | "SIGCONT"): void;
  /** Starts it again on what it has stored. */
  start(): Promise<void>;
};

type Place = { readonly namespace: NetworkNamespace; readonly ip: string };

export const centralServers: Readonly<Record<string, (place: Place) => Promise<CentralServer>>> = {
  async etcd(place) {
    const server = await startEtcd({ at: [place] });
    const [member] = server.members;
    return {
      name: "etcd",
      url: `etcd://${member.address}`,
      folder: member.folder,
      kill: () => member.kill(),
      signal: (name) => member.signal(name),
      start: async () => member.start(),
      [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
    };
  },
  async redis({ namespace, ip }) {
    const server = await startRedis({ bind: ip, "protected-mode": "no" }, { namespace });
    return {
      name: "Redis",
      url: `redis://${ip}:${server.port}`,
      folder: server.folder,
      kill: () => server.end(),
      signal: (name) => server.kill(name),
      start: () => server.restart(),
      [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
    };
  },
};

/** Deletes a key by hand, from a namespace that reaches the store. */
export async function deleteKey(
  namespace: NetworkNamespace,
  { url }: Pick<CentralServer, "url">,
  key: string,
): Promise<void> {
  const { protocol, host, hostname, port } = new URL(url);
  await namespace.exec(
    protocol === "etcd:"
      ? ["env", "ETCDCTL_API=3", "etcdctl", "--endpoints", host, "del", key]
      : ["redis-cli", "-h", hostname, "-p", port, "HDEL", "{cocoon-net}entries", key],
  );
}

/** Ends the first 20 seconds of a new cluster, as an operator may who knows that no node of an earlier one runs. */
export const endRecovery = (
  namespace: NetworkNamespace,
  store: Pick<CentralServer, "url">,
): Promise<void> => deleteKey(namespace, store, "/cocoon-net/recovery");
