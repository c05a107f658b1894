// Finds who has a range that the cloud says is in use: it is named, never taken.

import { parsePrefix } from "#core/address/prefix.ts";
import type { NodeIdentity } from "#state/provisioning-journal.ts";
import { failure } from "#provision/errors.ts";
import { isFault } from "#provision/fault.ts";
import { overlapsText } from "#provision/node-subnet.ts";
import type { ComputeApi } from "./api.ts";

/** Pages of 200 instances. */
const MAX_PAGES = 100;

/** Throws `cloud-conflict` with the owner's name. Returns when none is shown: the range may be free soon. */
export async function checkOwner(
  api: ComputeApi,
  identity: NodeIdentity,
  ranges: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const owner = await findOwner(api, identity, ranges, signal).catch((thrown: unknown) => {
    if (!isFault(thrown, "denied")) throw thrown;
    // Naming the owner is a kindness; a role without compute.instances.list can do without.
    return undefined;
  });
  if (owner === undefined) return;
  throw failure(
    "cloud-conflict",
    `${ranges.length === 1 ? ranges[0] : "a range"} is in use: ${owner}`,
    "choose another --subnet; if that node is permanently gone, take the alias range from it (docs/reference/gke.md, moving a range), then run the command again",
  );
}

async function findOwner(
  api: ComputeApi,
  { instance, project }: NodeIdentity,
  ranges: readonly string[],
  signal: AbortSignal,
): Promise<string | undefined> {
  const wanted = ranges.flatMap((range) => parsePrefix(range) ?? []);
  let pageToken: string | undefined;
  for (let page = 0; page < MAX_PAGES; page++) {
    const list = await api.instances(project ?? "", pageToken, signal);
    for (const found of Object.values(list.items).flatMap(({ instances }) => instances)) {
      if (found.id === instance) continue;
      const aliases = found.networkInterfaces.flatMap(({ aliasIpRanges }) => aliasIpRanges);
      const taken = aliases.find(({ ipCidrRange }) =>
        wanted.some((range) => overlapsText(ipCidrRange, range)),
      );
      if (taken !== undefined)
        return `instance ${found.name} (zone ${found.zone.replace(/^.*\//, "")}, ID ${found.id}) has the alias range ${taken.ipCidrRange}`;
    }
    pageToken = list.nextPageToken;
    if (pageToken === undefined || pageToken === "") return undefined;
  }
  return undefined;
}
