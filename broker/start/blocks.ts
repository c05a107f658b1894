// Wires the owner of the node's addresses, and the parts that change its blocks: `pool add`, `pool remove` and growth.

import { oneAtATime } from "#core/one-at-a-time.ts";
import { isCloud } from "#core/platforms.ts";
import type { AddBlock } from "#broker/addresses/add-block.ts";
import type { BlockNode } from "#broker/addresses/block-node.ts";
import { nodeGrower } from "#broker/addresses/node-grower.ts";
import { type AddressOwner, createAddressOwner } from "#broker/addresses/owner.ts";
import { type BlockRemover, blockRemover } from "#broker/addresses/block-remover.ts";
import { watchFolders } from "#broker/linux/evidence/folder-watch.ts";
import { servedOnLink } from "#broker/linux/evidence/served-blocks.ts";
import { openLinks } from "#broker/linux/links.ts";
import type { Task } from "#broker/task.ts";
import type { Network } from "./network.ts";
import type { Host } from "./open.ts";

export const ownAddresses = (host: Host, { keeper, uplinks }: Network): AddressOwner & Task =>
  createAddressOwner({
    paths: host.config,
    addresses: host.addresses,
    async setUp() {
      await keeper.apply();
      // A guest agent's route would deliver to the node what is for its VMs.
      await uplinks?.begin(host.signal);
    },
    follow: host.opened.use(watchFolders()).follow,
    onCommit: host.services.onCommit,
    health: host.health,
    log: host.telemetry.log,
    trouble: host.services.trouble,
  });

export interface Blocks {
  readonly add: AddBlock;
  readonly remove: BlockRemover["remove"];
  readonly tasks: readonly Task[];
}

export async function wireBlocks(
  { config, addresses, admission, services, netlink, health, telemetry, signal }: Host,
  owner: AddressOwner,
  membership: BlockNode["membership"],
): Promise<Blocks> {
  const { ledger, onCommit } = services;
  const node = { addresses, owner, ledger, membership, health, telemetry, signal };
  const grower = await nodeGrower({
    ...node,
    admission,
    warmAddresses: config.warmAddresses,
    onCommit,
  });
  const exclusively = grower?.exclusively ?? oneAtATime();
  const remover = blockRemover(node, exclusively);
  const hostAddresses = async (): Promise<readonly string[]> =>
    (await openLinks(netlink).observe()).flatMap((link) =>
      link.addresses.map(({ ip, length }) => `${ip}/${length}`),
    );
  const { platform, primaryNIC: nic } = addresses.file;
  const askLink = isCloud(platform)
    ? undefined
    : () => servedOnLink(netlink, { nic, warn: (text) => telemetry.log.warn(text) });
  const adding = { ...node, isPod: config.kubernetes, hostAddresses, askLink };
  let add: AddBlock | undefined;
  return {
    async add(request) {
      const { blockAdder } = await import("#broker/addresses/add-block.ts");
      return (add ??= blockAdder(adding, exclusively))(request);
    },
    remove: remover.remove,
    tasks: grower === undefined ? [remover] : [grower, remover],
  };
}
