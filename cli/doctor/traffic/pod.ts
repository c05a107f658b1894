// Attaches a temporary pod as a container runtime does: by running the plugins of the node's conflist.

import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import * as z from "zod/mini";
import { readLinks } from "#broker/linux/link-facts.ts";
import { findPlugin } from "#conflist/plugin-folders.ts";
import { ipFamily, parseIp } from "#core/address/address.ts";
import { asError } from "#core/errors.ts";
import { PROBE_CONTAINER } from "#core/ledger/probe.ts";
import { SECOND } from "#core/time.ts";
import { parseJson } from "#core/parse-json.ts";
import type { Endpoint } from "./exchange.ts";
import { createNamespace } from "./namespace.ts";

/** Only a plugin that hangs reaches this. On a busy node a sound one can take seconds. */
const PLUGIN_LIMIT = 20 * SECOND;

const conflistSchema = z.object({
  name: z.string(),
  cniVersion: z.string(),
  plugins: z.array(z.looseObject({ type: z.string().check(z.regex(/^[^/]+$/)) })),
});
const resultSchema = z.looseObject({ ips: z.array(z.looseObject({ address: z.string() })) });
const errorSchema = z.object({ msg: z.string() });

/** The pod is detached when `undo` is disposed, also after a failed ADD. */
export async function attachPod(
  conflist: string,
  folders: readonly string[],
  undo: AsyncDisposableStack,
): Promise<Endpoint> {
  const { plugins, ...network } = z.parse(conflistSchema, JSON.parse(conflist));
  const namespace = undo.use(createNamespace());
  const variables = {
    PATH: process.env["PATH"],
    CNI_CONTAINERID: PROBE_CONTAINER + randomUUID().slice(0, 8),
    CNI_NETNS: namespace.path,
    CNI_IFNAME: "eth0",
    CNI_PATH: folders.join(":"),
  };
  let prevResult: unknown;
  for (const plugin of plugins) {
    const binary = await findPlugin(plugin.type, folders);
    const run = (CNI_COMMAND: string) =>
      runPlugin(binary, { ...variables, CNI_COMMAND }, { ...plugin, ...network, prevResult });
    // After a failed DEL the broker finds the namespace gone, and releases the address.
    undo.defer(() => run("DEL").then(ignore, ignore));
    prevResult = JSON.parse(await run("ADD"));
  }
  const ips = z
    .parse(resultSchema, prevResult)
    .ips.flatMap(({ address }) => parseIp(address.replace(/\/.*/, "")) ?? []);
  const [ip, ipv6] = [4, 6].map((family) => ips.find((one) => ipFamily(one) === family));
  if (ip === undefined) throw new Error("the plugins returned no IPv4 address");
  const [eth0] = await namespace.inside(() => readLinks("eth0"));
  const port = (await readLinks()).find(({ ifindex }) => ifindex === eth0?.link_index);
  return { namespace, ip, ipv6, mtu: eth0?.mtu ?? 0, link: port?.ifname };
}

const ignore = (): void => undefined;

function runPlugin(binary: string, env: NodeJS.ProcessEnv, conf: object): Promise<string> {
  return new Promise((resolve, reject) => {
    const limits = { env, timeout: PLUGIN_LIMIT, killSignal: "SIGKILL" } as const;
    const child = execFile(binary, [], limits, (error, stdout) => {
      if (error === null) return resolve(stdout);
      const reason = error.killed === true ? `no answer within ${PLUGIN_LIMIT} ms` : undefined;
      reject(new Error(`${binary}: ${reason ?? messageIn(stdout) ?? asError(error).message}`));
    });
    child.stdin?.on("error", ignore).end(JSON.stringify(conf));
  });
}

const messageIn = (output: string): string | undefined =>
  z.safeParse(errorSchema, parseJson(output)).data?.msg;
