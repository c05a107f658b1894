// What a node answers for every combination of facts. The expected table was generated before the verdict was one function.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { type Facts, verdictOn } from "#core/holdings/verdict.ts";
import { twinError } from "#broker/cluster/clone-check.ts";
import { judgeRange } from "#broker/kubernetes/judge-range.ts";
import { mac } from "#test/core/lease-fixtures.ts";
import { joinedNode } from "#test/kit/joined-node.ts";
import { recordText } from "#test/kit/record.ts";
import { smallCluster } from "#test/kit/small-cluster.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { poolFileOf } from "#test/kit/moving-node.ts";
import { holdingsOf } from "#state/pool-holdings.ts";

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
    const { admission, health, ledger } = await joinedNode(cluster.address, folder.path, "gke");
    const verdict = admission.onNode();
    [health.notServing, health.announced] = [undefined, true];
    rows.push([
      names,
      admission.onNode(mac(1)).why ?? "allocates",
      verdict.answer === "allocate" || verdict.repeatsAdd
        ? "repeats an ADD"
        : "refuses a repeated ADD",
      health.notReady === undefined ? "ready" : "not ready",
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
    const range = judgeRange({ subnet: "10.1.0.0/24", holder: "none", ...sound, ...facts });
    return [names, verdictOn({ range }).answer, range?.why, range?.next];
  });
  await expect(recordText({ node: rows })).toMatchFileSnapshot("verdicts-of-kubernetes.txt");
});

test("an address has its own reasons, and growth stops for a dispute but not for a removal", () => {
  const blocks = [{ subnet: "10.1.9.0/24", gateway: ip("10.1.9.1"), draining: true }];
  const holdings = holdingsOf({ ...poolFileOf("one", 7), blocks });
  const codes = (facts: Facts) =>
    [...["10.1.7.2", "10.1.9.2"].map((one) => ({ ip: ip(one), holdings })), "any", "all"].map(
      (subject) => verdictOn(facts, subject as "any").code,
    );
  const withheld = [holdings.first.subnet];
  expect(codes({})).toEqual([undefined, "draining", undefined, undefined]);
  expect(codes({ withheld })).toEqual(["withheld", "draining", undefined, "withheld"]);
  expect(codes({ withheld, isDrained: true })).toEqual([
    "withheld",
    "draining",
    "drained",
    "withheld",
  ]);
  expect(verdictOn({ isArriving: true })).toMatchObject({ answer: "renew", code: "arriving" });
});
