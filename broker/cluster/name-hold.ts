// The key that holds the node's name for a while after its broker has stopped, so that a restart or a reboot does not lose it.

import { readRules } from "#cluster/cluster-settings.ts";
import type { SessionRecord } from "#cluster/records.ts";
import { readMember } from "#state/member-file.ts";
import type { Publication } from "./publisher.ts";

interface Named {
  readonly node: string;
  readonly bootId: string;
  readonly memberFile: string;
}

export const nameHold = ({ node, bootId, memberFile }: Named): Publication => ({
  name: "name hold",
  async lifetime(central) {
    const { giveUp, session } = (await readRules(central)).thresholds;
    return Math.max(giveUp, session);
  },
  async keys({ central }) {
    const { instance = "" } = (await readMember(memberFile)) ?? {};
    const value = JSON.stringify({ instance, bootId } satisfies SessionRecord);
    return [{ key: central.keys.nameHold(node), value }];
  },
});
