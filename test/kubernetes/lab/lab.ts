// A real Kubernetes cluster in namespaces: a control plane, and worker nodes that can join and reboot.

import { cpSync, existsSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { makeDaemonImage } from "#packaging/daemon-image.ts";
import { packageVersion } from "#packaging/package.ts";
import { layOutFolder } from "#packaging/tree.ts";
import { buildImage } from "#test/containerd/image.ts";
import { run } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { startControlPlane } from "./control-plane.ts";
import { type Machine, boot } from "./machine.ts";
import { type ProxyMode, plugIn, startKubelet, startProxy, startRuntime } from "./worker.ts";

const ROOT = resolve(import.meta.dirname, "../../..");
const PROGRAMS = "kubectl kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy";
const LOG_LINES = 15;

/** Node three is in another network, behind the router. */
export const ADDRESSES = { one: "192.0.2.11", two: "192.0.2.12", three: "198.51.100.13" } as const;
export type NodeName = keyof typeof ADDRESSES;

export interface Lab extends AsyncDisposable {
  /** Every script starts here. It holds a copy of deploy/. */
  readonly folder: string;
  readonly control: Machine;
  /** The cluster is dual-stack. */
  readonly hasIpv6: boolean;
  podCidr(name: NodeName, family?: 4 | 6): Promise<string>;
  node(name: NodeName): Machine;
  /** Starts the node, after cutting its power if it runs. */
  powerOn(name: NodeName, mode: ProxyMode): Promise<void>;
  powerOff(name: NodeName): Promise<void>;
  kubectl(command: string, manifest?: object): Promise<string>;
  /** For a failed test: the cluster's state and the end of each log. */
  describe(): Promise<string>;
}

/** `runtime` is a folder of test/setup/containerd.sh; without it, the nodes run the machine's containerd. */
export async function openLab(runtime: string | undefined, hasIpv6: boolean): Promise<Lab> {
  await using undo = new AsyncDisposableStack();
  const folder = undo.use(await temporaryFolder()).path;
  // An overlay's upper layer must not lie on an overlay, which /tmp may be.
  await run(["mount", "-t", "tmpfs", "--make-private", "lab", folder]);
  undo.defer(async () => void (await run(["umount", "--lazy", folder])));
  const programs = await run([join(ROOT, "test/setup/kubernetes.sh"), ...PROGRAMS.split(" ")]);
  const path = [programs.trim(), "/usr/sbin", "/usr/bin", "/sbin", "/bin"];
  const env = {
    PATH: [...(runtime === undefined ? [] : [join(runtime, "bin")]), ...path].join(":"),
    HOME: folder,
    KUBECONFIG: join(folder, "kubeconfig"),
    LAB_NODE: process.execPath,
  };
  const control = undo.use(await boot(folder, "control", env));
  await startControlPlane(control, folder, hasIpv6);
  cpSync(join(ROOT, "deploy"), join(folder, "deploy"), { recursive: true });
  const images = [await buildImage(join(folder, "busybox")), buildBrokerImage(folder)];
  const nodes = new Map<NodeName, Machine>();
  undo.defer(async () => {
    for (const machine of nodes.values()) await machine[Symbol.asyncDispose]();
  });
  const held = undo.move();
  return {
    folder,
    control,
    hasIpv6,
    async podCidr(name, family = 4) {
      const ranges = await control.sh(`kubectl get node ${name} -o 'jsonpath={.spec.podCIDRs[*]}'`);
      return ranges.split(" ").find((range) => range.includes(":") === (family === 6)) ?? "";
    },
    node(name) {
      const machine = nodes.get(name);
      if (machine === undefined) throw new Error(`the node ${name} is not running`);
      return machine;
    },
    async powerOn(name, mode) {
      const isNew = !nodes.has(name);
      await nodes.get(name)?.[Symbol.asyncDispose]();
      const machine = await boot(folder, name, env);
      nodes.set(name, machine);
      await plugIn(machine, control, ADDRESSES[name], hasIpv6);
      await startRuntime(machine);
      if (isNew)
        for (const image of images) await machine.sh(`ctr -n k8s.io image import ${image}`);
      if (isNew && runtime !== undefined) await machine.sh(`cp -r ${runtime}/plugins /opt/cni/bin`);
      await startKubelet(machine, ADDRESSES[name], hasIpv6);
      await startProxy(machine, mode, hasIpv6);
    },
    async powerOff(name) {
      await nodes.get(name)?.[Symbol.asyncDispose]();
      nodes.delete(name);
    },
    kubectl: (command, manifest) => control.sh(`kubectl ${command}`, JSON.stringify(manifest)),
    async describe() {
      const { stdout } =
        await control.trySh(`exec 2>&1; set +e; alias k='kubectl --request-timeout=5s'
        k get nodes,pods -A -o wide; k get events -A --field-selector type=Warning | tail -n ${LOG_LINES}
        k -n kube-system logs -l app.kubernetes.io/name=cocoon-net --all-containers --prefix --tail=${LOG_LINES}`);
      const logs = [...nodes.keys()]
        .map((name) => join(folder, name, "plain/var/log/kubelet.log"))
        .filter((log) => existsSync(log))
        .map((log) => [log, ...readFileSync(log, "utf8").split("\n").slice(-LOG_LINES)].join("\n"));
      return [stdout, ...logs].join("\n");
    },
    [Symbol.asyncDispose]: () => held.disposeAsync(),
  };
}

function buildBrokerImage(folder: string): string {
  const file = join(folder, "broker/image.tar");
  const work = dirname(file);
  layOutFolder(join(work, "package"));
  makeDaemonImage(join(work, "package"), file, work, { version: packageVersion(), seconds: 1 });
  return file;
}
