// Warns that a node which is being retired still has addresses on other nodes.

import { containsPrefix, isSingle, prefixAddress } from "#core/address/prefix.ts";
import { isCloud } from "#core/platforms.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { readNodes } from "#cluster/read-nodes.ts";
import { readAddress } from "#cluster/records.ts";
import { MAX_PAGE } from "#cluster/store.ts";
import type { Terminal } from "#cli/terminal.ts";
import { formatTable } from "#cli/text-table.ts";

/** Returns the number of those addresses. Without an epoch, every machine of that name counts. */
export async function warnOfMovedVms(
  terminal: Terminal,
  central: CentralStore,
  node: string,
  epoch?: number,
): Promise<number> {
  const { nodes } = await readNodes(central);
  const homes = nodes.filter((one) => one.node === node && (epoch ?? one.epoch) === one.epoch);
  const subnets = homes.flatMap(({ blocks }) => blocks.filter((block) => !isSingle(block)));
  const moved = nodes
    .filter((host) => !homes.includes(host))
    .flatMap((host) =>
      host.blocks
        .filter((block) => isSingle(block) && subnets.some((one) => containsPrefix(one, block)))
        .map((block) => ({ ip: prefixAddress(block), host })),
    );
  if (moved.length === 0) return 0;
  const rows: string[][] = [];
  for (let first = 0; first < moved.length; first += MAX_PAGE) {
    const page = moved.slice(first, first + MAX_PAGE);
    const entries = await central.store.get(page.map(({ ip }) => central.keys.pool(ip)));
    for (const [at, { ip, host }] of page.entries())
      rows.push([ip, holderIn(entries[at]?.value), host.node, host.address ?? "-"]);
  }
  const inCloud = homes.some(({ record }) => isCloud(record?.machine?.["platform"]));
  terminal.err(
    `warning: ${node} has addresses on other nodes, so its subnet cannot be reassigned\n`,
  );
  terminal.err(formatTable(["ADDRESS", "VM", "NODE", "NEXT HOP"], rows));
  if (!inCloud)
    terminal.err(
      `warning: without BGP, outside hosts reach these VMs only through ${node}\nnext: on your router, route each address to its next hop\n`,
    );
  return moved.length;
}

function holderIn(text = ""): string {
  const read = readAddress(text);
  if ("fault" in read || read.value.state !== "leased") return "-";
  return read.value.name || read.value.mac || "-";
}
