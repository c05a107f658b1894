// `cocoon-net serve` in a real Kubernetes: deploy/kubernetes applied, and its container run as a kubelet would, but for the image.

import { cp, mkdir, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import * as z from "zod";
import { COCOON_NET } from "#test/kit/broker-process.ts";
import type { Kubernetes } from "#test/kit/kubernetes.ts";
import { type Running, run } from "#test/kit/process.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const DEPLOY = resolve(import.meta.dirname, "../../deploy/kubernetes");
export const API_SERVICES =
  "apiservice/v1alpha1.ipam.cocoonstack.io apiservice/v1alpha1.novaedge.io";

const exec = z.object({ exec: z.object({ command: z.array(z.string()) }) });
const podSchema = z.object({
  metadata: z.object({ name: z.string() }),
  spec: z.object({
    serviceAccountName: z.string(),
    containers: z.tuple([
      z.object({
        args: z.array(z.string()),
        env: z.array(
          z.object({
            name: z.string(),
            valueFrom: z.object({
              configMapKeyRef: z.object({ name: z.string(), key: z.string() }),
            }),
          }),
        ),
        readinessProbe: exec,
        livenessProbe: exec,
        volumeMounts: z.array(z.object({ name: z.string(), mountPath: z.string() })),
      }),
    ]),
    volumes: z.array(
      z.object({
        name: z.string(),
        secret: z.optional(z.object({ secretName: z.string() })),
        configMap: z.optional(z.object({ name: z.string() })),
      }),
    ),
  }),
});
type Pod = z.infer<typeof podSchema>;

export interface DeployedServer extends AsyncDisposable {
  /** Ends the server that runs, and starts it with other arguments and variables behind those of the container. */
  restart(flags?: readonly string[], env?: Record<string, string>): Promise<void>;
  stop(): Promise<void>;
  /** As the kubelet tells it: whether the pod is sent any requests. */
  tell(isReady: boolean): Promise<void>;
}

/** `folder` is the root of the container's own files. */
export async function deploy(kubernetes: Kubernetes, folder: string): Promise<DeployedServer> {
  const { root, namespace } = kubernetes;
  await cp(DEPLOY, join(folder, "deploy"), { recursive: true });
  const byHand = join(folder, "deploy/by-hand");
  await run(["./make-certificate.sh"], { cwd: byHand });
  await root.run(`apply -k ${byHand}`);
  const pod = await scheduledPod(kubernetes);
  const inside = (path: string) => join(folder, "root", path);
  for (const [path, text] of await filesOf(kubernetes, pod)) {
    await mkdir(join(inside(path), ".."), { recursive: true });
    await writeFile(inside(path), text);
  }
  const account = inside("/var/run/secrets/kubernetes.io/serviceaccount");
  await cp(kubernetes.api.ca, join(account, "ca.crt"));
  await writeFile(
    join(account, "token"),
    await root.run(`create token -n kube-system ${pod.spec.serviceAccountName}`),
  );
  const [container] = pod.spec.containers;
  const mounts = container.volumeMounts.map(({ mountPath }) => mountPath).join("|");
  const moved = (text: string) =>
    text.replace(new RegExp(`(?<==|")(?=${mounts})`), join(folder, "root"));
  const given: Record<string, string> = {};
  for (const { name, valueFrom } of container.env) {
    const { name: of, key } = valueFrom.configMapKeyRef;
    given[name] = (await dataOf(kubernetes, `configmap ${of}`))[key] ?? "";
  }
  const probe = async ({ exec: { command } }: z.infer<typeof exec>) =>
    (await namespace.attempt([process.execPath, ...command.slice(1).map(moved)])).code === 0;

  let server: Running | undefined;
  const deployed: DeployedServer = {
    async restart(flags = [], env = {}) {
      await deployed.stop();
      const socket = `--serve-socket=${inside("/run/cocoon-net/serve.sock")}`;
      // This cluster has no DNS.
      const args = container.args.map((word) =>
        moved(word).replace("https://kubernetes.default.svc", kubernetes.api.url),
      );
      const argv = [COCOON_NET, ...args, socket, `--kubernetes-credentials=${account}`, ...flags];
      const started = namespace.spawn(argv, { env: { ...given, ...env } });
      server = started;
      const isReady = () => {
        if (started.exit() !== undefined) throw new Error(`serve ended:\n${started.stderr()}`);
        return probe(container.readinessProbe);
      };
      await waitFor(isReady, { what: "a server that is ready" });
      if (!(await probe(container.livenessProbe))) throw new Error("it is ready, and not alive");
    },
    async stop() {
      await server?.stop();
    },
    async tell(isReady) {
      const ip = kubernetes.ip;
      const conditions = [{ type: "Ready", status: isReady ? "True" : "False" }];
      const status = { phase: "Running", podIP: ip, podIPs: [{ ip }], conditions };
      const patch = JSON.stringify({ status });
      await root.run(
        `patch pod ${pod.metadata.name} -n kube-system --subresource=status --type=merge -p ${patch}`,
      );
    },
    [Symbol.asyncDispose]: () => deployed.stop(),
  };
  await deployed.restart();
  await deployed.tell(true);
  await root.run(`wait --for=condition=Available --timeout=150s ${API_SERVICES}`);
  return deployed;
}

/** What the Deployment has made, on a node that is there by name alone. */
async function scheduledPod({ root }: Kubernetes): Promise<Pod> {
  const pod = await waitFor(
    async () => {
      const { items } = JSON.parse(await root.run("get pods -n kube-system -o json")) as {
        items: unknown[];
      };
      return items[0] === undefined ? undefined : podSchema.parse(items[0]);
    },
    { what: "the Deployment's pod" },
  );
  const { name } = pod.metadata;
  await root.run("create", { apiVersion: "v1", kind: "Node", metadata: { name: "node" } });
  await root.run(`create --raw /api/v1/namespaces/kube-system/pods/${name}/binding`, {
    apiVersion: "v1",
    kind: "Binding",
    metadata: { name },
    target: { apiVersion: "v1", kind: "Node", name: "node" },
  });
  return pod;
}

/** Of its volumes: path and text. */
async function filesOf(kubernetes: Kubernetes, { spec }: Pod): Promise<[string, Buffer][]> {
  const files: [string, Buffer][] = [];
  for (const { name, mountPath } of spec.containers[0].volumeMounts) {
    const volume = spec.volumes.find((one) => one.name === name);
    if (volume?.secret !== undefined)
      for (const [file, text] of Object.entries(
        await dataOf(kubernetes, `secret ${volume.secret.secretName}`),
      ))
        files.push([join(mountPath, file), Buffer.from(text, "base64")]);
    if (volume?.configMap !== undefined)
      for (const [file, text] of Object.entries(
        await dataOf(kubernetes, `configmap ${volume.configMap.name}`),
      ))
        files.push([join(mountPath, file), Buffer.from(text)]);
  }
  return files;
}

const dataOf = async ({ root }: Kubernetes, what: string): Promise<Record<string, string>> =>
  JSON.parse(await root.run(`get ${what} -n kube-system -o jsonpath={.data}`)) as Record<
    string,
    string
  >;
