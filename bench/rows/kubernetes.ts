// What the restart of a real API server costs one broker of a large Kubernetes cluster.

import { createHash } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { MINUTE } from "#core/time.ts";
import { OURS, type Row, type Subject, atMost } from "#bench/row.ts";
import { startKubernetes } from "#test/kit/kubernetes.ts";
import { openMachine } from "#test/kit/kubernetes-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const NODES = 5_000;
/** A kubelet reports up to 50 images. With these, a Node has about 10 kB. */
const [IMAGES, IMAGES_PER_NODE] = [200, 45];
const RESTART = "restart, MB";
const PLAIN = "one uncompressed list, MB";

const hashOf = (text: string): string => createHash("sha256").update(text).digest("hex");
const rangeOf = (index: number): string => `10.${128 + (index >> 8)}.${index & 255}.0/24`;

function nodeAt(index: number): object {
  const name = `node-${index}`;
  const images = Array.from({ length: IMAGES }, (_, at) => `registry.example/team/service-${at}`)
    .map((image) => ({ image, order: hashOf(name + image) }))
    .toSorted((a, b) => (a.order < b.order ? -1 : 1))
    .slice(0, IMAGES_PER_NODE)
    .map(({ image }) => ({
      names: [`${image}@sha256:${hashOf(image)}`, `${image}:1.0`],
      sizeBytes: 123_456_789,
    }));
  const conditions = ["Ready", "MemoryPressure", "DiskPressure", "PIDPressure"].map((type) => ({
    type,
    status: type === "Ready" ? "True" : "False",
  }));
  return {
    apiVersion: "v1",
    kind: "Node",
    metadata: { name, labels: { "kubernetes.io/os": "linux", "kubernetes.io/hostname": name } },
    spec: { podCIDR: rangeOf(index) },
    status: {
      addresses: [{ type: "InternalIP", address: `198.18.${index >> 7}.${(index & 127) + 2}` }],
      nodeInfo: { machineID: hashOf(name).slice(32), bootID: hashOf(name).slice(0, 32) },
      conditions,
      images,
    },
  };
}

async function largeCluster(dist: string): Promise<Subject> {
  await using undo = new AsyncDisposableStack();
  const cluster = undo.use(await startKubernetes());
  const curl = (words: readonly string[]) =>
    cluster.namespace.exec(["curl", "--silent", ...words], { limit: 20 * MINUTE });
  // The API server indents its JSON for a client that calls itself curl.
  const request = `url = ${cluster.api.url}/api/v1/nodes\nuser-agent = bench\ninsecure\nfail\nnoproxy = *\noauth2-bearer = root\noutput = /dev/null\n`;
  const { namespace, folder, start } = undo.use(await openMachine(cluster, "node-0", dist));
  const [posts, list] = [join(folder, "posts"), join(folder, "list")];
  await writeFile(list, request);
  const post = (index: number) =>
    `${request}json = ${JSON.stringify(JSON.stringify(nodeAt(index)))}\n`;
  await writeFile(posts, Array.from({ length: NODES }, (_, index) => post(index)).join("next\n"));
  await curl(["--parallel", "--parallel-max", "16", "--config", posts]);
  const plain = Number(await curl(["--config", list, "--write-out", "%{size_download}"]));
  start();
  const routed = (index: number) =>
    waitFor(async () => (await namespace.exec(["ip", "route", "show", rangeOf(index)])) !== "", {
      what: `the route of Node ${index}`,
    });
  const bytes = async (): Promise<number> => {
    const [{ stats64 }] = JSON.parse(
      await namespace.exec(["ip", "-s", "-j", "link", "show", "eth0"]),
    );
    return stats64.rx.bytes + stats64.tx.bytes;
  };
  await routed(NODES - 1);
  let count = NODES;
  const kept = undo.move();
  return {
    async sample() {
      const before = await bytes();
      // Kubelets renew their leases all the time, so the new server starts at a later version than the broker has.
      await cluster.root.run(`-n kube-system create configmap written-${count}`);
      await cluster.restartApiServer();
      await cluster.root.run("create", nodeAt(count));
      await routed(count++);
      return { [RESTART]: ((await bytes()) - before) / 1e6, [PLAIN]: plain / 1e6 };
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

export const kubernetesRow: Row = {
  name: "api-server-restart",
  title: `A broker's traffic when the API server of ${NODES.toLocaleString("en")} Nodes restarts`,
  rounds: 1,
  ours: largeCluster,
  peers: {},
  goals: {
    "against an uncompressed list": atMost(0.25, "×", (of) => of(OURS, RESTART) / of(OURS, PLAIN)),
  },
};
