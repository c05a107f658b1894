// The part of the public surface that only a running node shows: JSON output, files and metrics.

import { join } from "node:path";
import { askSocket } from "#test/kit/broker-process.ts";
import { client } from "#test/kit/client-packet.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { addNode, applyPool, openSite } from "./site.ts";

/** Runs the build on a node with one pod and one VM. With a `backend`, cluster and pools are included. */
export async function observedSurface(build: string, backend?: string): Promise<readonly string[]> {
  await using stack = new AsyncDisposableStack();
  const node = await addNode(await openSite(stack, backend), 1, build);
  const entries: string[] = [];
  const record = async (command: string, ...rest: string[]) => {
    const output = await node.json([command, ...rest].join(" "));
    entries.push(...jsonEntries(output, `json ${command} `));
    return output;
  };
  if (backend) await record("cluster init", "--parent 10.94.0.0/16");
  await record("adopt", "--subnet 10.94.0.0/24");
  const { broker, vms } = await node.startBroker();
  const { ip } = await node.addPod("web", { sticky: true });
  await vms.boot(client(1));
  await waitFor(async () => (await node.stateFile("leases.json").catch(() => [])).length === 2, {
    what: "leases.json",
  });
  for (const file of ["pool.json", "leases.json"])
    entries.push(...jsonEntries(await node.stateFile(file), `file ${file} `));
  if (backend) {
    await waitFor(async () => (await record("leases --cluster")).leases.length === 2, {
      what: "two leases in the store",
    });
    for (const command of ["cluster show", "nodes", "store check"]) await record(command);
    await record("node show", node.name);
    await record("why --cluster", ip);
    const server = await node.startServer();
    await applyPool(node);
    await record("claim", "main --length 28 --name shop");
    await record("pools");
    entries.push(...metricEntries("serve", String((await server.get("/metrics")).body)));
  }
  for (const command of ["status", "leases", "conflist", "fsck", "doctor"]) await record(command);
  await record("why", ip);
  entries.push(...metricEntries("daemon", String((await broker.ask("GET", "/metrics")).body)));
  await record("reserve", `--mac ${client(2)}`);
  const control = join(node.folder, "control.sock");
  const { status } = await askSocket(control, "DELETE", `/v1/leases/${client(1)}`);
  entries.push(`route control.sock DELETE /v1/leases/{MAC} ${status}`);
  await broker.stop();
  await record("teardown", "--dry-run");
  return entries;
}

/** What lies under these keys depends on the moment or the host, or is a CNI configuration. */
const VARYING =
  /\.(content|warnings|problems|differences|dropped|history|hint|next|ledger\.detail)$/;

export function jsonEntries(value: unknown, path: string): readonly string[] {
  if (value === null || VARYING.test(path)) return [];
  if (Array.isArray(value)) return value.flatMap((item) => jsonEntries(item, `${path}[]`));
  if (/^json doctor .*\.check$/.test(path)) return [`${path} ${JSON.stringify(value)}`];
  if (typeof value !== "object") return [`${path} ${typeof value}`];
  return Object.entries(value).flatMap(([key, child]) => jsonEntries(child, `${path}.${key}`));
}

/** Labels are listed for the series that the pod, the VM and the claim always produce. */
function* metricEntries(service: string, text: string): Generator<string> {
  for (const [, family] of text.matchAll(/^# TYPE (.+)$/gm)) yield `metric ${service} ${family}`;
  for (const [, name = "", labels = ""] of text.matchAll(/^(cocoon\w+)\{(.+)\}/gm)) {
    if (/_bucket$|_sum$|warning|problem|dropped/.test(name)) continue;
    for (const [, label] of labels.matchAll(/(\w+)="/g)) yield `label ${service} ${name} ${label}`;
  }
}
