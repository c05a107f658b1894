// Runs the real bridge plugin with the conflist that the broker wrote.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { NetworkNamespace } from "#test/kit/namespaces.ts";
import type { Node } from "#test/kit/node.ts";
import { CONTAINER_CONFLIST } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";

type Result = { readonly ips: readonly { readonly address: string }[] };

/** Rejects with the plugin's output. */
export async function callBridge(
  node: Node,
  verb: "ADD" | "CHECK" | "DEL",
  pod: NetworkNamespace,
  prevResult?: Result,
  cniArguments = "",
): Promise<Result> {
  const conflist = join(node.paths.conflists, CONTAINER_CONFLIST);
  const { cniVersion, name, plugins } = JSON.parse(await readFile(conflist, "utf8"));
  const { code, stdout } = await node.namespace.attempt([join(node.paths.plugins, "bridge")], {
    input: JSON.stringify({ ...plugins[0], cniVersion, name, prevResult }),
    env: {
      CNI_COMMAND: verb,
      CNI_CONTAINERID: pod.name,
      CNI_NETNS: pod.path,
      CNI_IFNAME: "eth0",
      CNI_PATH: node.paths.plugins,
      CNI_ARGS: `IgnoreUnknown=1${cniArguments && `;${cniArguments}`}`,
    },
  });
  if (code !== 0) throw new Error(stdout);
  return JSON.parse(stdout || "{}");
}

/** Forwarding is the last step of the set-up. */
export const waitForIpv6 = ({ namespace }: Node): Promise<unknown> =>
  waitFor(
    async () => (await namespace.exec(["sysctl", "-n", "net.ipv6.conf.all.forwarding"])) === "1\n",
    { what: "IPv6 forwarding" },
  );

/** ping itself gives up at the first ICMP error. */
export const reaches = (from: NetworkNamespace, ip: string): Promise<unknown> =>
  waitFor(() => pingOnce(from, ip), { what: `an answer from ${ip}` });

export const pingOnce = async (from: NetworkNamespace, ip: string): Promise<boolean> =>
  (await from.attempt(["ping", "-c", "1", "-W", "0.5", ip])).code === 0;
