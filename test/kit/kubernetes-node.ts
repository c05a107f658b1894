// A machine beside a real API server, whose broker has the variables and the service account of deploy/node/local.

import { writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { DIST } from "./broker-process.ts";
import type { Kubernetes } from "./kubernetes.ts";
import { joinByVeth, namespaces } from "./namespaces.ts";
import { type Node, layOutNode } from "./node.ts";
import type { Running } from "./process.ts";
import { temporaryFolder } from "./temporary-folder.ts";

const RBAC = resolve(import.meta.dirname, "../../deploy/node/local/rbac.yaml");
const ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount";

export interface KubernetesMachine extends Node, AsyncDisposable {
  /** The broker ends with the machine. */
  readonly start: () => Running;
}

/** The machine is 198.18.0.2/16. The caller creates its Node. */
export async function openMachine(
  cluster: Kubernetes,
  name: string,
  dist = DIST,
): Promise<KubernetesMachine> {
  await using undo = new AsyncDisposableStack();
  const folder = undo.use(await temporaryFolder()).path;
  const { machine } = undo.use(await namespaces("machine"));
  await joinByVeth(
    { namespace: machine, link: "eth0" },
    { namespace: cluster.namespace, link: "lan" },
  );
  await cluster.namespace.exec("ip address add 198.18.0.1/16 dev lan".split(" "));
  await machine.exec("ip address add 198.18.0.2/16 dev eth0".split(" "));
  await machine.exec("ip route add default via 198.18.0.1".split(" "));
  await cluster.root.run(`apply -f ${RBAC}`);
  await writeFile(
    join(folder, "token"),
    await cluster.root.run("-n kube-system create token cocoon-net"),
  );
  const node = await layOutNode({ namespace: machine, folder, dist });
  const env = {
    ...node.env,
    COCOON_NET_KUBERNETES: "true",
    COCOON_NET_PLATFORM: "local",
    COCOON_NET_NODE_NAME: name,
    KUBERNETES_SERVICE_HOST: cluster.ip,
    KUBERNETES_SERVICE_PORT: new URL(cluster.api.url).port,
  };
  const pod = `mount -t tmpfs run /run; mkdir -p ${ACCOUNT}; cp token ${ACCOUNT}; cp ${cluster.api.ca} ${ACCOUNT}/ca.crt; exec "$@"`;
  const kept = undo.move();
  return {
    ...node,
    start: () =>
      machine.spawn(["unshare", "--mount", "sh", "-ec", pod, "pod", ...node.command], {
        cwd: folder,
        env,
      }),
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}
