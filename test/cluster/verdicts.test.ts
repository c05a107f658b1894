// What a node answers for every combination of facts. The expected table was generated before the verdict was one function.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { twinError } from "#broker/cluster/clone-check.ts";
import { judgeRange } from "#broker/kubernetes/judge-range.ts";
import { mac } from "#test/core/lease-fixtures.ts";
import { joinedNode } from "#test/kit/joined-node.ts";
import { recordText } from "#test/kit/record.ts";
import { smallCluster } from "#test/kit/small-cluster.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

/** One choice of each group. A name goes with the fields that it sets. */
const combinations = (...groups: Record<string, object>[]) =>
  groups.reduce<[string, object][]>(
    (all, group) =>
      all.flatMap(([names, fields]) =>
        Object.entries(group).map(([name, more]): [string, object] => [
          `${names} ${name}`.trim(),
          { ...fields, ...more },
        ]),
      ),
    [["", {}]],
  );

test("a member of a cluster", async () => {
  await using cluster = await smallCluster();
  await using folder = await temporaryFolder();
  const memberFile = join(folder.path, "member.json");
  const rows = [];
  for (const [names, facts] of combinations(
    { "": {}, over: { over: "its epoch is over" } },
    {
      "": {},
      "old-session": { conflict: twinError({ node: "one", memberFile }).message },
      conflict: { conflict: "another machine has its addresses" },
      dispute: { conflict: "another machine has a block", disputed: ["10.1.7.0/25"] },
    },
    { "": {}, restored: { restored: true } },
    { "": {}, drained: { drained: true } },
    { "": {}, fenced: { fence: { seconds: 60, bootId: "earlier", certain: 0 } } },
  )) {
    const member = { cluster: "c", node: "one", instance: "i", epoch: 1, ...facts };
    await writeFile(memberFile, JSON.stringify(member));
    const { part, health, ledger } = await joinedNode(cluster.address, folder.path, "gke");
    rows.push([
      names,
      part.closed(mac(1)) ?? "allocates",
      part.closed(undefined, true) === undefined ? "repeats an ADD" : "refuses a repeated ADD",
      health.awaited() === undefined ? "ready" : "not ready",
      [ip("10.1.7.2"), ip("10.1.7.200")].filter((one) => ledger.isWithheld(one)),
    ]);
  }
  await expect(recordText({ member: rows })).toMatchFileSnapshot("verdicts-of-members.txt");
});

test("a Kubernetes node", async () => {
  const lost = { why: "its Node is deleted", next: "join again" };
  const rows = combinations(
    { "": {}, lost: { lost }, disputed: { lost: { ...lost, isDisputed: true } } },
    { "": {}, "cut-off": { isConnected: false } },
    { "": {}, unconfirmed: { wasConfirmed: false } },
    { "": {}, unasked: { holder: "unknown" }, shared: { holder: mac(1) } },
  ).map(([names, facts]) => {
    const sound = { lost: undefined, isConnected: true, wasConfirmed: true } as const;
    const verdict = judgeRange({ subnet: "10.1.0.0/24", holder: "none", ...sound, ...facts });
    const answers = { open: "allocate", closed: "renew", revoked: "refuse" };
    return [names, answers[verdict?.state ?? "open"], verdict?.why, verdict?.next];
  });
  await expect(recordText({ node: rows })).toMatchFileSnapshot("verdicts-of-kubernetes.txt");
});
