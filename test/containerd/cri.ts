// The container runtime interface (CRI) as a kubelet speaks it: gRPC on a Unix socket, only what a pod's network needs.

import { join } from "node:path";
import { Client, credentials } from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import * as z from "zod/mini";

/** No call of a runtime that lives takes so long, however busy the machine. */
const CALL_LIMIT_MS = 240_000;
const SERVICE = "runtime.v1.RuntimeService";
const service = loadSync(join(import.meta.dirname, "cri.proto"), { defaults: true })[SERVICE];

const ran = z.object({ podSandboxId: z.string() });
const listed = z.object({
  items: z.array(z.object({ id: z.string(), metadata: z.object({ uid: z.string() }) })),
});
const podStatus = z.object({
  status: z.object({
    network: z.nullable(
      z.object({ ip: z.string(), additionalIps: z.array(z.object({ ip: z.string() })) }),
    ),
  }),
});
const runtimeStatus = z.object({
  status: z.object({ conditions: z.array(z.object({ type: z.string(), status: z.boolean() })) }),
  info: z.record(z.string(), z.string()),
});

export interface PodConfig {
  readonly name: string;
  readonly uid: string;
  /** Of the sandboxes of one pod, from 0. */
  readonly attempt?: number;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly portMappings?: readonly { readonly hostPort: number; readonly containerPort: number }[];
  /** Parent of its control groups. */
  readonly group: string;
}

export interface SandboxState {
  readonly id: string;
  readonly podUid: string;
}

export interface Cri {
  /** Starts a pod's sandbox, network included; gives its ID. */
  runPodSandbox(pod: PodConfig): Promise<string>;
  stopPodSandbox(id: string): Promise<void>;
  removePodSandbox(id: string): Promise<void>;
  sandboxes(): Promise<readonly SandboxState[]>;
  /** The addresses that the runtime believes it has, the one that counts first. */
  addressesOf(id: string): Promise<readonly string[]>;
  /** Whether pods can be run; of the network with that name when one is told. */
  isNetworkReady(network?: string): Promise<boolean>;
}

/** Every call has a connection of its own, which ends with the runtime when that is killed. */
export function openCri(socket: string): Cri {
  const call = (method: string, message: object = {}): Promise<unknown> =>
    unary(socket, method, message);
  return {
    async runPodSandbox({ name, uid, attempt = 0, annotations = {}, portMappings = [], group }) {
      const metadata = { name, uid, namespace: "default", attempt };
      const linux = { cgroupParent: group };
      const config = { metadata, hostname: name, annotations, portMappings, linux };
      return ran.parse(await call("RunPodSandbox", { config })).podSandboxId;
    },
    async stopPodSandbox(id) {
      await call("StopPodSandbox", { podSandboxId: id });
    },
    async removePodSandbox(id) {
      await call("RemovePodSandbox", { podSandboxId: id });
    },
    async sandboxes() {
      const { items } = listed.parse(await call("ListPodSandbox"));
      return items.map(({ id, metadata }) => ({ id, podUid: metadata.uid }));
    },
    async addressesOf(id) {
      const answer = podStatus.parse(await call("PodSandboxStatus", { podSandboxId: id }));
      const { network } = answer.status;
      const others = network?.additionalIps ?? [];
      return [network?.ip ?? "", ...others.map(({ ip }) => ip)].filter((ip) => ip !== "");
    },
    async isNetworkReady(network = "") {
      const { status, info } = runtimeStatus.parse(await call("Status", { verbose: true }));
      const isReady = status.conditions.some((one) => one.type === "NetworkReady" && one.status);
      return isReady && (info["cniconfig"] ?? "").includes(network);
    },
  };
}

/** One request and its one answer; rejects with the runtime's words, or when the connection ends without any. */
async function unary(socket: string, name: string, message: object): Promise<unknown> {
  const method = service === undefined || "format" in service ? undefined : service[name];
  if (method === undefined) throw new Error(`cri.proto has no ${name}`);
  const { path, requestSerialize, responseDeserialize } = method;
  const own = { "grpc.use_local_subchannel_pool": 1 };
  const client = new Client(`unix:${socket}`, credentials.createInsecure(), own);
  const { promise, resolve, reject } = Promise.withResolvers<unknown>();
  const options = { deadline: Date.now() + CALL_LIMIT_MS };
  client.makeUnaryRequest(
    path,
    requestSerialize,
    responseDeserialize,
    message,
    options,
    (error, answer) => {
      if (error === null) resolve(answer);
      else reject(new Error(`${name}: ${error.details}`));
    },
  );
  try {
    return await promise;
  } finally {
    client.close();
  }
}
