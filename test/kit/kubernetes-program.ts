// The programs of a real Kubernetes, as `make setup` has put them beside the checkout's other downloads.

import { join, resolve } from "node:path";
import { run } from "./process.ts";

const SETUP = resolve(import.meta.dirname, "../setup/kubernetes.sh");

/** Where the program is; fetched when it is missing. */
export async function kubernetesProgram(
  name: "helm" | "kubectl" | "kube-apiserver" | "kube-controller-manager",
): Promise<string> {
  return join((await run([SETUP, name])).trim(), name);
}
