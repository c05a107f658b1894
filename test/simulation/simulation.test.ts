// A short sample of the simulation, and the restores that once gave an address twice.

import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { bundleSimulation } from "./bundle.ts";
import type { Kind } from "./operations.ts";
import { forgetfulNodes, nobodyIsAsked } from "./planted.ts";

const program = await bundleSimulation("test");

const unasked = bundleSimulation("test-unasked", nobodyIsAsked.edits);

const simulate = (path: string, ...options: string[]): Promise<string> =>
  promisify(execFile)(process.execPath, [path, ...options]).then(
    ({ stdout }) => stdout,
    (failed) => failed.stdout + failed.stderr,
  );

/** Each step names its machine from 1. An amount below a half chooses a pause of reclaim. */
async function replay(
  path: string,
  steps: (readonly [Kind, number, number?])[],
  ...options: string[]
) {
  await using folder = await temporaryFolder();
  const operations = steps.map(([kind, machine, amount = 0.9]) => {
    return { kind, machine: machine - 1, vm: 0, amount, wait: 5_000 };
  });
  await writeFile(`${folder.path}/plan.json`, JSON.stringify({ seed: 1, operations }));
  return await simulate(path, "--plan", `${folder.path}/plan.json`, ...options);
}

test("random faults give no address twice, and a seed repeats its run", async () => {
  const options = ["--seed", process.env["TEST_SEED"] ?? "1", "--faults", "60"];
  const first = await simulate(program, ...options);
  expect(first).toMatch(/address has arrived[^]*^passed \d+ faults/m);
  expect(await simulate(program, ...options)).toContain(/^trace \w+$/m.exec(first)![0]);
});

/** The last step takes the only block that the store lists as free. */
const lateNode = (amount: number) =>
  [
    ["block is added", 1],
    ["block is added", 2],
    ["broker is restarted", 1],
    ["block is added", 3],
    ["block is added", 3],
    ["store is backed up", 1],
    ["node is added", 4],
    ["store is restored while a node is off", 4, amount],
    ["node is added", 5],
  ] satisfies Parameters<typeof replay>[1];

test.for([
  ["with a pause of reclaim", 0],
  ["without one", 0.9],
] as const)("a node that the backup lacks keeps its subnet, %s", async ([, amount]) => {
  expect(await replay(program, lateNode(amount))).toMatch(/^ +4 {2}adopt succeeded[^]*^passed/m);
});

test("an address that a node remembers on a silent node cannot be moved home", async () => {
  const output = await replay(program, [
    ["VM migrates", 2],
    ["store is restored while a node is off", 2],
    ["address is moved", 1],
  ]);
  expect(output).toMatch(/^ +1 {2}address is moved[^]*^passed/m);
  expect(output).not.toContain("move succeeded");
});

test("an address that has gone home to a silent node cannot be moved to its earlier node", async () => {
  const output = await replay(program, [
    ["VM migrates", 2],
    ["store is backed up", 1],
    ["VM migrates", 1],
    // These nodes then no longer remember the address's short stay in the store.
    ["broker is restarted", 2],
    ["broker is restarted", 3],
    ["store is restored while a node is off", 1],
    ["address is moved", 2],
  ]);
  expect(output).toMatch(/^ +1 {2}address is moved[^]*^passed/m);
  expect(output).not.toContain("move succeeded");
});

test.for([
  ["a lease ends if a restore has lost the move that took its address", "lost-release"],
  ["a restored move is not sent back while its target is off", "restored-move-sent-back"],
])("%s", async ([, name]) => {
  const plan = `${import.meta.dirname}/plans/${name}.json`;
  expect(await simulate(program, "--plan", plan, "--shrink", "0")).toMatch(/^passed/m);
});

test("a check that the backup contains does not count for a later restore", async () => {
  const output = await replay(program, [
    ["power fails", 3],
    ["store is restored", 1, 0],
    ["store is backed up", 1],
    ["machine boots", 3],
    ["power fails", 2],
    ["block is added", 1],
    ["store is restored while a node is off", 1],
    ...Array.from({ length: 5 }, () => ["block is added", 3] as const),
  ]);
  expect(output).toMatch(/^ +5 {2}pool add succeeded[^]*^passed/m);
});

test("without the nodes' memory that subnet is given twice, and the plan shrinks", async () => {
  const planted = await bundleSimulation("test-planted", forgetfulNodes.edits);
  const output = await replay(planted, lateNode(0));
  expect(output).toMatch(/^failed .* is in the pools of node-\d and node-5/);
  expect(output).not.toContain("broker is restarted");
});

const UNNOTICED = "store is restored unnoticed while a node is off";

const UNNOTICED_LOSSES = {
  "a late node's subnet": [
    ["node is added", 4],
    [UNNOTICED, 4],
  ],
  "an added block": [
    ["block is added", 3],
    [UNNOTICED, 3],
  ],
  "a dead node's address": [
    ["node is added", 4],
    ["power fails", 4],
    ["host dies and is forgotten", 2, 0],
    ["VM starts", 3],
    [UNNOTICED, 3],
  ],
} satisfies Record<string, Parameters<typeof replay>[1]>;

test.for(Object.entries(UNNOTICED_LOSSES))(
  "before any node has reconnected, %s is not given again",
  async ([, steps]) => {
    expect(await replay(program, steps)).toMatch(/^passed/m);
    const output = await replay(await unasked, steps, "--shrink", "0");
    expect(output).toMatch(/^failed .* is (leased on|in the pools of)/);
  },
);

test("a new machine does not get the name of a node that the backup lacks", async () => {
  const output = await replay(program, [
    ["node is added", 4],
    ["lost name is used again", 4],
  ]);
  expect(output).toMatch(/^ +1 {2}name is refused[^]*^passed/m);
});
