// A Linux VM on a veth that takes its address and routes from DHCP.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Guest, ServingNode } from "#test/kit/serving-node.ts";

const BOUND = `#!/bin/sh -e
[ "$1" = bound ] || exit 0
ip address add "$ip/$mask" broadcast + dev eth0
ip route add default via "$router"
set -- $staticroutes
while [ $# -gt 1 ]; do ip route replace "$1" via "$2"; shift 2; done
`;

export type Shell = Pick<Guest, "namespace">;

export const sh = ({ namespace }: Shell, script: string): Promise<string> =>
  namespace.exec(["sh", "-ec", script]);

/** Whether a ping is answered within a second. */
export const answers = async ({ namespace }: Shell, ...to: string[]): Promise<boolean> =>
  (await namespace.attempt(["ping", "-c1", "-W1", ...to])).code === 0;

export const macOf = (host: number): string => `52:54:00:49:01:${host.toString().padStart(2, "0")}`;

/** The VM gets the address 10.94.0.`host`. */
export async function bootVm(node: ServingNode, host: number): Promise<Guest & { ip: string }> {
  const ip = `10.94.0.${host}`;
  const guest = await node.plugGuest(`vm${host}`, macOf(host));
  const script = join(node.folder, `bound-${host}`);
  await writeFile(script, BOUND, { mode: 0o755 });
  await sh(guest, `busybox udhcpc -i eth0 -fnq -t 60 -T 1 -O 121 -r ${ip} -s ${script}`);
  return { ...guest, ip };
}
