// Writes to stderr what explains a failure of the tortured cluster on platform `local`.

import type { World } from "./local-world.ts";

const KERNEL = [
  "ip -d address",
  "ip route show table all",
  "ip neighbour",
  "bridge fdb show dynamic",
  "nft list ruleset",
  "cat /proc/net/nf_conntrack",
];
const LOG_CHARACTERS = 30_000;

const write = (title: string, text: string) => process.stderr.write(`=== ${title}\n${text}\n`);

/** The kernel's state comes first, because the brokers keep changing it. */
export async function writeEvidence({ vms, nodes, pods, site }: World): Promise<void> {
  for (const { name = "an unnamed VM", node, nics } of vms)
    write(`${name} on ${node.name}`, nics.map(({ running }) => running.describe()).join("\n"));
  for (const { name, namespace } of [...nodes, { name: "the router", namespace: site }])
    for (const command of KERNEL)
      write(`${name}: ${command}`, await namespace.exec(command.split(" ")).catch(String));
  for (const node of pods.keys())
    for (const command of ["status", "leases"])
      write(`${node.name}: ${command}`, (await node.tryCocoonNet(command)).stdout);
  for (const { nics, node } of vms)
    for (const { ip } of nics)
      write(`why ${ip}`, (await node.tryCocoonNet("why", ip, "--cluster")).stdout);
  for (const { name, broker } of nodes) write(`${name}: log`, broker.logs().slice(-LOG_CHARACTERS));
}
