// A real Kubernetes without nodes: its API server and controllers in a network namespace. Pods are made there, and nobody runs them.

import { generateKeyPairSync } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { authority } from "#test/serve/access/serving.ts";
import { startEtcd } from "./etcd-server.ts";
import { kubernetesProgram } from "./kubernetes-program.ts";
import { type NetworkNamespace, namespaces } from "./namespaces.ts";
import type { Output, Running } from "./process.ts";
import { temporaryFolder } from "./temporary-folder.ts";
import { waitFor } from "./wait-for.ts";

/** Where a pod may be: none has a loopback address. */
const IP = "10.60.0.1";
const PORT = 6443;

/** Somebody whom the cluster knows. The first group alone is refused nothing. */
export interface Person {
  readonly name: string;
  readonly groups?: readonly string[];
  readonly extra?: Readonly<Record<string, readonly string[]>>;
}

export interface Kubectl {
  /** Throws unless the exit code is 0. */
  run(command: string, manifest?: object): Promise<string>;
  /** Runs Helm as the same user. */
  helm(command: string): Promise<string>;
  attempt(command: string, manifest?: object): Promise<Output>;
  /** For what does not end by itself. */
  start(command: string): Running;
}

export interface Kubernetes extends AsyncDisposable {
  readonly namespace: NetworkNamespace;
  readonly ip: string;
  /** The API server's address, and the file with its certificate. */
  readonly api: { readonly url: string; readonly ca: string };
  /** Nothing is refused to them. */
  readonly root: Kubectl;
  /** As this person: root impersonates him. */
  as(person: Person): Promise<Kubectl>;
  /** Starts these of kube-controller-manager's controllers, each with its own name, as kubeadm has them. */
  control(...controllers: readonly string[]): Promise<void>;
  /** Kills the API server, and waits until a new one is ready. */
  restartApiServer(): Promise<void>;
  /** Runs a line of the shell in which `kubectl` is root's. */
  sh(line: string): Promise<string>;
}

export async function startKubernetes(): Promise<Kubernetes> {
  await using undo = new AsyncDisposableStack();
  const folder = undo.use(await temporaryFolder()).path;
  const { node: namespace } = undo.use(await namespaces("node"));
  await namespace.exec(["ip", "address", "add", `${IP}/24`, "dev", "lo"]);
  const etcd = undo.use(
    await startEtcd({ at: [{ namespace, ip: "127.0.0.1" }], flags: ["--unsafe-no-fsync"] }),
  );
  const files = await writeCredentials(folder);
  const apiServer = [
    await kubernetesProgram("kube-apiserver"),
    `--etcd-servers=http://${etcd.members[0].address}`,
    `--secure-port=${PORT}`,
    `--advertise-address=${IP}`,
    `--cert-dir=${folder}`,
    `--token-auth-file=${files.tokens}`,
    "--authorization-mode=RBAC",
    "--service-cluster-ip-range=10.96.0.0/24",
    "--service-account-issuer=https://kubernetes.default.svc",
    `--service-account-key-file=${files.serviceAccounts}`,
    `--service-account-signing-key-file=${files.serviceAccounts}`,
    // As kubeadm has the aggregation layer; without a kube-proxy it has to find the pods by itself.
    "--enable-aggregator-routing",
    `--requestheader-client-ca-file=${files.frontAuthority}`,
    "--requestheader-allowed-names=front-proxy-client",
    "--requestheader-username-headers=X-Remote-User",
    "--requestheader-group-headers=X-Remote-Group",
    "--requestheader-extra-headers-prefix=X-Remote-Extra-",
    `--proxy-client-cert-file=${files.proxyCertificate}`,
    `--proxy-client-key-file=${files.proxyKey}`,
  ];
  let server = undo.use(namespace.spawn(apiServer));
  const program = await kubernetesProgram("kubectl");
  let made = 0;
  const kubeconfigOf = async (user: object) => {
    const path = join(folder, `kubeconfig-${made++}`);
    const cluster = { server: `https://127.0.0.1:${PORT}`, "insecure-skip-tls-verify": true };
    await writeFile(
      path,
      JSON.stringify({
        clusters: [{ name: "it", cluster }],
        users: [{ name: "me", user }],
        contexts: [{ name: "me", context: { cluster: "it", user: "me" } }],
        "current-context": "me",
      }),
    );
    return path;
  };
  const kubectlOf = async (user: object): Promise<Kubectl> => {
    const env = { HOME: folder, KUBECONFIG: await kubeconfigOf(user) };
    const asked = (command: string, manifest?: object) =>
      [
        [program, ...command.split(" "), ...(manifest === undefined ? [] : ["-f", "-"])],
        { env, input: JSON.stringify(manifest ?? "") },
      ] as const;
    return {
      run: (...words) => namespace.exec(...asked(...words)),
      helm: async (command) =>
        namespace.exec([await kubernetesProgram("helm"), ...command.split(" ")], { env }),
      attempt: (...words) => namespace.attempt(...asked(...words)),
      start: (command) => namespace.spawn(...asked(command)),
    };
  };
  const root = await kubectlOf({ token: "root" });
  const isReady = async () => {
    if (server.exit() !== undefined) throw new Error(`kube-apiserver ended:\n${server.stderr()}`);
    return (await root.attempt("get --raw /readyz")).code === 0;
  };
  await waitFor(isReady, { what: "Kubernetes" });
  const cleanUp = undo.move();
  return {
    namespace,
    ip: IP,
    api: { url: `https://${IP}:${PORT}`, ca: join(folder, "apiserver.crt") },
    root,
    as: ({ name, groups = [], extra = {} }) =>
      kubectlOf({ token: "root", as: name, "as-groups": groups, "as-user-extra": extra }),
    async restartApiServer() {
      await server[Symbol.asyncDispose]();
      server = cleanUp.use(namespace.spawn(apiServer));
      await waitFor(isReady, { what: "Kubernetes" });
    },
    async sh(line) {
      const KUBECONFIG = await kubeconfigOf({ token: "root" });
      const PATH = `${dirname(program)}:${process.env["PATH"]}`;
      return namespace.exec(["sh", "-ec", line], { env: { HOME: folder, KUBECONFIG, PATH } });
    },
    async control(...controllers) {
      const own = join(folder, `controllers-${made}`);
      const kubeconfig = await kubeconfigOf({ token: "controllers" });
      const argv = [
        await kubernetesProgram("kube-controller-manager"),
        `--kubeconfig=${kubeconfig}`,
        `--controllers=${controllers.join(",")}`,
        "--use-service-account-credentials",
        `--service-account-private-key-file=${files.serviceAccounts}`,
        "--leader-elect=false",
        "--secure-port=0",
        `--cert-dir=${own}`,
      ];
      cleanUp.use(namespace.spawn(argv));
    },
    [Symbol.asyncDispose]: () => cleanUp.disposeAsync(),
  };
}

async function writeCredentials(folder: string) {
  const front = await authority();
  const proxy = await front.client("front-proxy-client");
  const { privateKey } = generateKeyPairSync("ec", {
    namedCurve: "P-256",
    publicKeyEncoding: { type: "spki", format: "pem" },
    privateKeyEncoding: { type: "sec1", format: "pem" },
  });
  const texts = {
    tokens: 'root,root,1,"system:masters"\ncontrollers,system:kube-controller-manager,2\n',
    serviceAccounts: privateKey,
    frontAuthority: front.certificate,
    proxyCertificate: proxy.certificate,
    proxyKey: proxy.key,
  };
  const path = (name: string) => join(folder, name);
  for (const [name, text] of Object.entries(texts))
    await writeFile(path(name), text, { mode: 0o600 });
  return Object.fromEntries(Object.keys(texts).map((name) => [name, path(name)])) as Record<
    keyof typeof texts,
    string
  >;
}
