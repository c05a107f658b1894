// Faults that strike while a VM migrates on platform `local`.

import { setTimeout as delay } from "node:timers/promises";
import { ip as asIp } from "#core/address/address.ts";
import { Keys } from "#cluster/keys.ts";
import { deleteKey } from "#test/kit/central-server.ts";
import type { World } from "./local-world.ts";

/** Milliseconds for which a trouble lasts at most. */
const LONGEST = 3_000;

/** True where a node was down or the store lost data, so that the operator may have to run `move`. */
export const TROUBLES: Record<string, (world: World) => Promise<boolean>> = {
  none: async () => false,
  async "broker killed"({ random, nodes }) {
    const { broker } = random.pick(nodes);
    const [before, lasts] = [random.below(200), random.below(LONGEST)];
    await delay(before);
    await broker.kill();
    await delay(lasts);
    await broker.start();
    return true;
  },
  async "key deleted"({ random, site, store, vms }) {
    const { ip } = random.pick(random.pick(vms).nics);
    await delay(random.below(200));
    await deleteKey(site, store, new Keys().single(asIp(ip)));
    return true;
  },
  async "routes flushed"({ random, nodes }) {
    await random.pick(nodes).namespace.exec(["ip", "route", "flush", "proto", "204"]);
    return false;
  },
};
