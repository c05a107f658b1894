// Manifests of pools and claims, as short as tests want them.

import type { ClaimSpec, PoolSpec } from "#core/ipam/objects.ts";

const apiVersion = "ipam.cocoonstack.io/v1alpha1";

export const poolManifest = (name: string, spec: PoolSpec, labels = {}) => ({
  apiVersion,
  kind: "IPPool",
  metadata: { name, labels },
  spec,
});

export const claimManifest = (name: string, spec: ClaimSpec) => ({
  apiVersion,
  kind: "IPClaim",
  metadata: { name, namespace: "default" },
  spec,
});

export const listManifest = (...items: readonly object[]): object => ({
  apiVersion: "v1",
  kind: "List",
  items,
});
