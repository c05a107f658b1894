// Short forms of the HTTP requests that these tests send.

import { fieldOf } from "#serve/http/field-path.ts";
import type { Client } from "#test/kit/pools-server.ts";

const PATHS = {
  pool: "ippools",
  claim: "namespaces/default/ipclaims",
  vip: "/apis/novaedge.io/v1alpha1/proxyvips",
};
type Kind = keyof typeof PATHS;

export function requestsOf({ send }: Client) {
  const get = (kind: Kind, name: string) => send("GET", `${PATHS[kind]}/${name}`);
  const field = async (kind: Kind, name: string, path: string) =>
    fieldOf((await get(kind, name)).body, path);
  return {
    get,
    field,
    create: (kind: Kind, name: string, spec: object, metadata = {}, status?: object) =>
      send("POST", PATHS[kind], { metadata: { name, ...metadata }, spec, status }),
    patch: (kind: Kind, name: string, patch: object) =>
      send("PATCH", `${PATHS[kind]}/${name}`, patch, {
        "Content-Type": "application/merge-patch+json",
      }),
    apply: (kind: Kind, name: string, object: unknown, manager = "test") =>
      send("PATCH", `${PATHS[kind]}/${name}?fieldManager=${manager}`, object, {
        "Content-Type": "application/apply-patch+yaml",
      }),
    remove: (kind: Kind, name: string) => send("DELETE", `${PATHS[kind]}/${name}`),
    /** The object's block if it is Ready, else the reason why it is not. */
    state: async (kind: Kind, name: string) => {
      const status = await field(kind, name, "status");
      const ready = [fieldOf(status, "conditions")]
        .flat()
        .find((one) => fieldOf(one, "type") === "Ready");
      return fieldOf(ready, "status") === "True"
        ? (fieldOf(status, "allocatedCIDR") ?? fieldOf(status, "allocatedAddress"))
        : fieldOf(ready, "reason");
    },
  };
}

export const WAIT = { waitForPool: true };
export const from = (name: string, prefixLength = 28) => ({ poolRef: { name }, prefixLength });
export const childOf = (name: string, prefixLength = 28) => ({
  parentPoolRef: { name },
  prefixLength,
});
/** Every way to take space from a pool. */
export const consumersOf = (name: string) =>
  [
    ["claim", from(name, 32)],
    ["pool", childOf(name, 32)],
    ["vip", { poolRef: { name } }],
  ] as const;
