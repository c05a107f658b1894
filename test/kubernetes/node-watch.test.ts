// A broker with the manifest's read-only role, beside a real API server and Kubernetes' own taint controller.

import { readFileSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type KubernetesMachine, openMachine } from "#test/kit/kubernetes-node.ts";
import { type Kubernetes, startKubernetes } from "#test/kit/kubernetes.ts";
import { followRemedy } from "#test/kit/remedies.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const undo = new AsyncDisposableStack();
let cluster: Kubernetes;
let machine: KubernetesMachine;

const createNode = (
  name: string,
  range: number,
  host: number,
  labels: object = { "kubernetes.io/os": "linux" },
) =>
  cluster.root.run("create", {
    apiVersion: "v1",
    kind: "Node",
    metadata: { name, labels },
    spec: { podCIDR: `10.88.${range}.0/24` },
    status: {
      addresses: [{ type: "InternalIP", address: `198.18.0.${host}` }],
      conditions: [{ type: "Ready", status: "True" }],
    },
  });
const routes = () => machine.namespace.exec("ip route show proto 204".split(" "));
const status = async () => (await machine.tryCocoonNet("status")).stdout;
const taints = () => cluster.root.run("get nodes -o jsonpath={.items[*].spec.taints[*].key}");
const conditions = [{ type: "NetworkUnavailable", status: "True", reason: "CalicoIsDown" }];
const stopCalico = (nodes: string) =>
  cluster.root.run(
    `patch node ${nodes} --subresource=status -p ${JSON.stringify({ status: { conditions } })}`,
  );

beforeAll(async () => {
  cluster = undo.use(await startKubernetes());
  machine = undo.use(await openMachine(cluster, "one"));
  await createNode("one", 1, 2);
  await createNode("two", 2, 3);
  machine.start();
  await waitFor(async () => (await routes()).includes("10.88.2.0/24"), { what: "the first route" });
});
afterAll(() => undo.disposeAsync());

test("status prints the command that clears the taint which Calico leaves", async () => {
  await cluster.control("nodelifecycle");
  await stopCalico("one");
  await expect.poll(taints).toContain("network-unavailable");
  await expect.poll(status).toContain("CalicoIsDown");
  const printed = await status();
  const line = await followRemedy(machine, "network-unavailable", {
    from: "status",
    shell: (command) => cluster.sh(command),
  });
  expect(printed).toContain(line);
  await expect.poll(taints).not.toContain("network-unavailable");
  expect(await cluster.root.run("get node one -o jsonpath={.status.conditions[*].type}")).toContain(
    "Ready",
  );
});

test("the manual's command clears that taint on all nodes", async () => {
  await stopCalico("one two");
  await expect.poll(async () => (await taints()).match(/network-unavailable/g)).toHaveLength(2);
  const page = readFileSync(new URL("../../docs/from-flannel.md", import.meta.url), "utf8");
  await cluster.sh(/^## From Calico.*?```sh(.*?)```/ms.exec(page)?.[1] ?? "false");
  await expect.poll(taints).not.toContain("network-unavailable");
});

test("status names a network that takes the new pods, also behind Multus, which alone is no fault", async () => {
  const write = (file: string, plugin: object) =>
    writeFile(
      join(machine.paths.conflists, file),
      JSON.stringify({ name: file, plugins: [plugin] }),
    );
  await write("00-multus.conflist", { type: "multus-shim" });
  await write("10-other.conflist", { type: "bridge", bridge: "other0" });
  await expect.poll(status).toMatch(/New pods do not get their network.*10-other\.conflist/s);
  await rm(join(machine.paths.conflists, "10-other.conflist"));
  await expect.poll(status).not.toContain("New pods");
  await rm(join(machine.paths.conflists, "00-multus.conflist"));
});

test("a virtual Node gets no route and is no problem, and a second machine with this node's address is one", async () => {
  await createNode("cocoon-pool", 3, 2, { type: "virtual-kubelet" });
  await createNode("other-pool", 4, 3, { type: "virtual-kubelet" });
  await createNode("twin", 5, 2);
  await expect.poll(status).toContain("of twin");
  expect(await status()).not.toContain("-pool");
  expect(await routes()).not.toMatch(/10\.88\.[34]\./);
});

test("after the API server's restart, the broker follows new and deleted Nodes", async () => {
  await cluster.restartApiServer();
  await cluster.root.run("delete node two");
  await createNode("three", 6, 4);
  await expect.poll(routes).toContain("10.88.6.0/24");
  expect(await routes()).not.toContain("10.88.2.0/24");
  await expect.poll(status).not.toContain("not updated");
});
