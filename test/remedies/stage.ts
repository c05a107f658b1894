// A node on which problems are staged: it has a firewall rule of its operator, and a VM that no remedy may disturb.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { passes } from "#test/e2e/vm-frames.ts";
import { client } from "#test/kit/client-packet.ts";
import type { Node } from "#test/kit/node.ts";
import { type ServingSetting, startNode } from "#test/kit/serving-node.ts";
import { everyNth } from "#test/kit/sweep.ts";

export const DOCTOR = "doctor --no-cloud";
export const BYSTANDER = client(200);

/** `make test` runs a seeded sample of the scenarios, and `make test-full` all. */
export function scenarios(all: Readonly<Record<string, () => Promise<void>>>): void {
  test.each(everyNth(5, Object.entries(all)))("%s", (_, scenario) => scenario());
}

export const sh = ({ namespace }: Pick<Node, "namespace">, script: string) =>
  namespace.exec(["sh", "-ec", script]);

export async function stagedNode(setting: ServingSetting = {}) {
  const env: Record<string, string> = {};
  const node = await startNode({
    adopt: ["--manage-iptables"],
    ...setting,
    async prepare(idle, undo) {
      env["COCOON_NET_CONFIG"] = idle.env["COCOON_NET_CONFIG"] = join(idle.folder, "config.yaml");
      await writeFile(env["COCOON_NET_CONFIG"], "{}");
      await sh(idle, "iptables -A FORWARD -d 203.0.113.0/24 -j DROP");
      await setting.prepare?.(idle, undo);
    },
  });
  const ip = await node.vms.boot(BYSTANDER);
  const poolFile = join(node.paths.state, "pool.json");
  return {
    ...node,
    bystander: ip,
    poolFile,
    configure: (text: string) => writeFile(env["COCOON_NET_CONFIG"]!, text),
    reload: () => void process.kill(node.broker.pid(), "SIGHUP"),
    async restart(meanwhile?: () => Promise<unknown>) {
      await node.broker.stop();
      await meanwhile?.();
      await node.broker.start();
    },
    async editPool(change: object) {
      const file = JSON.parse(await sh(node, `cat ${poolFile}`));
      await writeFile(`${poolFile}.new`, JSON.stringify({ ...file, ...change }));
      await sh(node, `mv ${poolFile}.new ${poolFile}`);
    },
    async expectUndisturbed() {
      expect(await node.lease(ip)).toMatchObject({ state: "leased", mac: BYSTANDER });
      await expect.poll(() => passes(node, node.vms.plug(BYSTANDER), BYSTANDER, ip)).toBe(true);
    },
  };
}
