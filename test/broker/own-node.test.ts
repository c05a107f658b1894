// A broker with a store reads its own Node for the condition that Calico leaves.

import { expect, test } from "vitest";
import type { KubernetesNode } from "#api/kubernetes-nodes.ts";
import { followOwnNode } from "#broker/kubernetes/own-node.ts";
import { Health } from "#broker/telemetry/health.ts";

test("NetworkUnavailable is reported while it is known to be true", async () => {
  const health = new Health();
  const lines: string[] = [];
  let answer: Partial<KubernetesNode> | Error = {};
  const follower = followOwnNode(
    async () => (answer instanceof Error ? Promise.reject(answer) : (answer as KubernetesNode)),
    health,
    (line) => lines.push(line),
  );
  async function reportsAfter(next: typeof answer) {
    answer = next;
    await follower.begin(new AbortController().signal);
    return health.warnings().join();
  }
  const down = { name: "one", networkUnavailable: "CalicoIsDown" };
  expect(await reportsAfter(down)).toMatch(/CalicoIsDown.*kubectl patch node one/);
  expect(await reportsAfter({ name: "one" })).toBe("");
  expect(await reportsAfter(new Error("HTTP status 403"))).toBe("");
  await reportsAfter(new Error("HTTP status 403"));
  expect(lines).toEqual(["HTTP status 403"]);
});
