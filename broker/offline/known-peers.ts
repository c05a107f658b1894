// The other nodes as the broker last listed them, for doctor on a node without a central store.

import { join } from "node:path";
import { readPeerFile } from "#broker/peers/peer-file.ts";
import type { Peer } from "#core/cluster/peer-routes.ts";
import { PEERS_FILE } from "#state/member-file.ts";

/** Undefined if the broker routes to no other nodes. */
export const knownPeers = async (stateDir: string): Promise<readonly Peer[] | undefined> =>
  (await readPeerFile(join(stateDir, PEERS_FILE)))?.peers;
