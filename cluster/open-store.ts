// Which backend the text of --store means, and where its keys begin. Only the backend that is used is loaded.

import { BrokerError } from "#core/errors.ts";
import type { Backend, CentralStore } from "./central-store.ts";
import type { StoreSurroundings } from "./store.ts";

const redis = () => import("#cluster/stores/redis/backend.ts");
/** NEW BACKEND: a folder in stores/, and an entry here for each scheme of its addresses. */
const backends: Readonly<Record<string, () => Promise<{ readonly openBackend: Backend }>>> = {
  embedded: () => import("#cluster/stores/embedded/backend.ts"),
  etcd: () => import("#cluster/stores/etcd/backend.ts"),
  redis,
  rediss: redis,
  "redis+sentinel": redis,
  "rediss+sentinel": redis,
};

/** For people. With an @ it may hold a password where none belongs: then only its kind is told. */
export const shownAddress = (address: string): string =>
  address.includes("@") ? address.replace(/:.*/s, ":…") : address.replace(/\?.*/s, "");

/** Throws `invalid-config` for an address that makes no sense, without repeating it, and what the backend throws. */
export async function openCentralStore(
  address: string,
  surroundings: StoreSurroundings,
): Promise<CentralStore> {
  const scheme = /^[a-z+]+(?=:)/.exec(address)?.[0] ?? "";
  const load = Object.hasOwn(backends, scheme) ? backends[scheme] : undefined;
  if (load !== undefined) return (await load()).openBackend(address, surroundings);
  throw new BrokerError("invalid-config", "--store names an unknown kind of store", {
    hint: `write an address that begins with ${Object.keys(backends).join(":, ")}: (docs/reference/store.md)`,
  });
}
