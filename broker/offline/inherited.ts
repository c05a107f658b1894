// What a machine that takes another node's place does on itself before it has a pool.

import { join } from "node:path";
import { readBootId } from "#broker/linux/boot.ts";
import { systemClock } from "#service/system-clock.ts";
import { openMirror } from "#broker/stores/mirror-file.ts";
import type { Config } from "#config/load.ts";
import type { MirrorEntry } from "#core/ports.ts";
import { MEMBER_FILE } from "#state/member-file.ts";

/** Who it is to the cluster, and the clock by which it keeps its promises there. */
export const ownPlace = (config: Config) => ({
  newcomer: {
    node: config.nodeName,
    memberFile: join(config.stateDir, MEMBER_FILE),
    bootId: readBootId(),
  },
  clock: systemClock,
});

/** The broker finds a file that it did not write, and takes it in before it gives anything away. */
export async function leaveLeases(
  { leaseFile: path }: Config,
  leases: readonly MirrorEntry[],
): Promise<void> {
  await openMirror({ path, ahead: () => 0, trouble: () => undefined }).write(leases);
}
