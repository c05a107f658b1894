// cocoon-net daemon --kubernetes: gives the node its pool before the broker starts, by running adopt or init.

import { setTimeout as delay } from "node:timers/promises";
import { type KubernetesNode, SUBNET_ANNOTATION, listNodes } from "#api/kubernetes-nodes.ts";
import { ApiFailure, retryDelay } from "#api/kubernetes-request.ts";
import { formatPrefix } from "#core/address/prefix.ts";
import { BrokerError, inWords, toBrokerError } from "#core/errors.ts";
import { isCloud } from "#core/platforms.ts";
import { SECOND } from "#core/time.ts";
import type { Config } from "#config/load.ts";
import { podAccess } from "#config/pod-access.ts";
import { readNodeRecord, writeNodeRecord } from "#state/node-record.ts";
import { type PoolFile, readPoolFile } from "#state/pool-file.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import type { Context } from "#cli/context.ts";
import { EXIT_DEGRADED, EXIT_OK } from "#cli/exit-codes.ts";
import { runOwnCommand } from "#cli/own-command.ts";

const RETRY = 2 * SECOND;

/** Waits for the API server and for the Node's subnet. A failed command ends the pod, and the kubelet starts it again. */
export async function prepareNode(context: Context, config: Config): Promise<void> {
  const signal = context.interrupted();
  const access = podAccess();
  const readNode = async (): Promise<KubernetesNode | undefined> =>
    (await listNodes(access, signal, config.nodeName)).nodes.get(config.nodeName);

  async function waitForSubnet(
    of: (node: KubernetesNode) => string | BrokerError,
  ): Promise<string> {
    let reported = "";
    let failures = 0;
    for (;;) {
      const found = await readNode()
        .then((node) => (node === undefined ? noNode(config.nodeName) : of(node)))
        .catch(toBrokerError);
      if (typeof found === "string") return found;
      signal.throwIfAborted();
      if (found.message !== reported) context.terminal.err(`waiting: ${inWords(found)}\n`);
      reported = found.message;
      failures = found instanceof ApiFailure ? failures + 1 : 0;
      await delay(failures === 0 ? RETRY : retryDelay(found, failures - 1), undefined, { signal });
    }
  }

  async function run(command: "adopt" | "init", words: readonly string[]): Promise<void> {
    const code = await runOwnCommand(config, command, words, signal);
    if (code !== EXIT_OK && code !== EXIT_DEGRADED)
      throw new BrokerError("no-pool", `cocoon-net ${command} exited with ${code}`, {
        hint: "see its error above; the next start tries again",
      });
  }

  /** Without `--yes`, teardown refuses while an address is in use. The broker then starts, and allocates nothing. */
  async function leaveOldRange({ subnet }: PoolFile): Promise<boolean> {
    const record = await readNodeRecord(config.stateDir);
    if (record?.subnet !== subnet || record.confirmedInBoot !== undefined) return false;
    const range = (await readNode().catch(() => undefined))?.podCidr;
    if (range === undefined || formatPrefix(range) === subnet) return false;
    context.terminal.err(`the Node's podCIDR is now ${formatPrefix(range)}: removing ${subnet}\n`);
    return (await runOwnCommand(config, "teardown", [], signal)) === EXIT_OK;
  }

  const pool = await readPoolFile(config.poolFile);
  const platform = config.platform ?? pool?.platform ?? "local";
  if (!isCloud(platform) && config.store === undefined) {
    if (pool !== undefined && !(await leaveOldRange(pool))) return;
    const subnet = await waitForSubnet(podCidrOf);
    await run("adopt", ["--platform=local", "--manage-iptables", `--subnet=${subnet}`]);
    return writeNodeRecord(config.stateDir, { subnet, takesIpv6: true });
  }
  // A node that has its addresses starts without the cloud and the API server.
  if (pool !== undefined && provisioningOf(pool)?.state !== "provisioning") return;
  const subnet = pool?.subnet ?? (await waitForSubnet((node) => annotationOf(node, config)));
  const words = [`--platform=${platform}`, ...(subnet === "" ? [] : [`--subnet=${subnet}`])];
  await (isCloud(platform) ? run("init", words) : run("adopt", [...words, "--manage-iptables"]));
}

const noNode = (name: string): BrokerError =>
  new BrokerError("no-pool", `the Node ${name} does not exist`, {
    hint: "set COCOON_NET_NODE_NAME to the pod's spec.nodeName",
  });

const podCidrOf = ({ name, podCidr }: KubernetesNode): string | BrokerError =>
  podCidr === undefined
    ? new BrokerError("no-pool", `the Node ${name} has no IPv4 podCIDR`, {
        hint: "run kube-controller-manager with --allocate-node-cidrs and --cluster-cidr (kubeadm: --pod-network-cidr)",
      })
    : formatPrefix(podCidr);

/** Empty where the store chooses the subnet. */
function annotationOf(
  { name, annotatedSubnet }: KubernetesNode,
  config: Config,
): string | BrokerError {
  if (annotatedSubnet !== undefined || config.store !== undefined) return annotatedSubnet ?? "";
  return new BrokerError("no-pool", `the Node ${name} has no subnet`, {
    hint: `kubectl annotate node ${name} ${SUBNET_ANNOTATION}=<cidr>, or set store in the ConfigMap cocoon-net`,
  });
}
