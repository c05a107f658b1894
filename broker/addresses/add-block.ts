// Enlarges a serving node's pool by one block: first in the store, then in the cloud, and only then for clients.
// Repeating a request finishes an interrupted one.

import { readFile } from "node:fs/promises";
import type { BlockAnswer, BlockRequest } from "#api/blocks.ts";
import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { capabilitiesOf, isCloud } from "#core/platforms.ts";
import { poolSize } from "#core/space/pool.ts";
import { keepBlock } from "#core/holdings/changes.ts";
import {
  furtherBlock,
  furtherPrefixes,
  isInService,
  isSamePrefix,
} from "#core/holdings/holdings.ts";
import type { Exclusively } from "#core/one-at-a-time.ts";
import type { IsServed } from "#core/ports.ts";
import {
  type Reserving,
  furtherBlocks,
  reserveBlocks,
  reserveNamed,
} from "#cluster/growth/further-blocks.ts";
import { readCluster } from "#cluster/cluster-settings.ts";
import { refuseCollision } from "#cluster/ipv6-prefix.ts";
import { machineOf } from "#cluster/machine-record.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import { type BlockWork, type StoreMember, attach, machineWith } from "./attach.ts";
import { type BlockNode, beginWork } from "./block-node.ts";
import { MOST_BLOCKS } from "./block-supply.ts";
import { howToEnlarge, isPodCidrPool, parseBlock, refuseOverlap } from "./new-block.ts";

interface Node extends BlockNode {
  readonly isPod: boolean;
  /** In CIDR notation, also of links that are down or have no carrier. */
  readonly hostAddresses: () => Promise<readonly string[]>;
  /** Undefined in a cloud, which itself refuses another machine's block. */
  readonly askLink: (() => IsServed) | undefined;
}
export type AddBlock = (request: BlockRequest) => Promise<BlockAnswer>;

export function blockAdder(node: Node, exclusively: Exclusively): AddBlock {
  let isBusy = false;
  return async (request) => {
    if (isBusy)
      throw new BrokerError("already-running", "another block is being added", {
        hint: "wait until cocoon-net status shows it",
      });
    isBusy = true;
    return exclusively(() => addBlock(node, request)).finally(() => (isBusy = false));
  };
}

async function addBlock(node: Node, request: BlockRequest): Promise<BlockAnswer> {
  const { dryRun = false } = request;
  const named = request.subnet === undefined ? undefined : parseBlock(request.subnet);
  using work = beginWork(node);
  const { owner, store } = work;
  const file = await owner.read();
  const answer = (block: Prefix | undefined, steps: string[]): BlockAnswer => ({
    subnet: block && formatPrefix(block),
    dryRun,
    steps,
    size: Number(poolSize(node.addresses.pool.sets.flat())),
  });
  if (named !== undefined && isOpen(file, named)) {
    if (furtherBlock(holdingsOf(file), named)?.state === "open") return answer(named, []);
    if (!dryRun) await owner.change((before) => keepBlock(before, named));
    return { ...answer(named, ["pool.json"]), kept: true };
  }
  refuseImpossible(file, request, store !== undefined, node.isPod);
  if (named !== undefined) {
    refuseOverlap(named, file, await hostNetworks(node));
    await refuseForeignAlias(work, file, named);
  }
  if (file.ipv6Prefix !== undefined) {
    const { first, further } = holdingsOf(file);
    const candidates = named ?? (store && (await readCluster(store.central)).config.parents) ?? [];
    refuseCollision(
      file.ipv6Prefix,
      [first, ...further].map(({ subnet }) => subnet).concat(candidates),
    );
  }
  const { machine } = machineOf(file);
  const steps = [...(store ? ["store"] : []), ...(machine ? ["cloud"] : []), "pool.json"];
  const routedByNodes =
    store !== undefined &&
    !isCloud(file.platform) &&
    (await readCluster(store.central)).config.routes === true;
  const how = { dryRun, isServed: node.askLink?.() };
  const block = store === undefined ? named : await claim(store, file, named, how);
  // The cluster chooses at random, so the real run may get another block.
  if (dryRun || block === undefined) return answer(named, steps);
  await attach(work, [block], true);
  node.telemetry.record({ event: "pool.grown", blocks: [formatPrefix(block)] });
  return { ...answer(block, steps), ...(routedByNodes && { routedByNodes }) };
}

const isOpen = (file: PoolFile, block: Prefix): boolean =>
  furtherPrefixes(holdingsOf(file), isInService).some((one) => isSamePrefix(one, block));

function refuseImpossible(
  file: PoolFile,
  { subnet, attached = false }: BlockRequest,
  hasStore: boolean,
  isPod: boolean,
): void {
  const hint = howToEnlarge(file, hasStore, isPod).next;
  if (isPodCidrPool(file, hasStore, isPod))
    throw new BrokerError(
      "unsupported",
      "this node's pool is its podCIDR, and Kubernetes could give a further block to another Node",
      { hint },
    );
  const { machine, movable } = machineOf(file);
  const isAdopted = isCloud(file.platform) && machine === undefined;
  if (capabilitiesOf(file.platform).growth === "interfaces")
    throw new BrokerError(
      "unsupported",
      `${file.platform} assigns single addresses of the node's own subnet, so no block can be added`,
      { hint },
    );
  if (movable === true)
    throw new BrokerError(
      "unsupported",
      "this node was set up with --movable, and the addresses of a block cannot move",
      { hint },
    );
  if (isAdopted && !attached)
    throw new BrokerError(
      "unsupported",
      "this node was adopted, so cocoon-net does not change its cloud resources",
      { hint },
    );
  if (attached && !isAdopted)
    throw new BrokerError("invalid-request", "--attached is only for adopted nodes in a cloud", {
      hint: "leave it out",
    });
  if (subnet === undefined && (!hasStore || isAdopted))
    throw new BrokerError(
      "invalid-request",
      "no block is named, and this node cannot tell which ranges are free",
      { hint },
    );
  if (file.blocks.length >= MOST_BLOCKS)
    throw new BrokerError(
      "unsupported",
      `the limit of ${MOST_BLOCKS} blocks for one node is reached`,
      { hint: "add a node" },
    );
}

const hostNetworks = async (node: Node): Promise<Parameters<typeof refuseOverlap>[2]> => ({
  addresses: await node.hostAddresses(),
  routes: await readFile("/proc/self/net/route", "utf8"),
});

/** The machine may have the range for another purpose, such as GKE's own pods. Teardown would then remove it. */
async function refuseForeignAlias(
  { hands, signal }: BlockWork,
  file: PoolFile,
  block: Prefix,
): Promise<void> {
  const machine = machineWith(file, [block]);
  if (machine === undefined || furtherBlock(holdingsOf(file), block) !== undefined) return;
  const { holds } = await hands.look(machine, signal);
  if (holds.length > 0)
    throw new BrokerError(
      "cloud-conflict",
      `this machine already has ${holds.join(" ")} in the cloud, and cocoon-net did not attach it`,
      { hint: "choose another range" },
    );
}

/** A block that an interrupted attempt claimed is used first. */
async function claim(
  { central, member }: StoreMember,
  file: PoolFile,
  named: Prefix | undefined,
  how: Reserving,
): Promise<Prefix | undefined> {
  const claimed = (await furtherBlocks(central, member)).find(
    ({ prefix, leaving }) =>
      !leaving && !isOpen(file, prefix) && formatPrefix(named ?? prefix) === formatPrefix(prefix),
  );
  if (claimed !== undefined) return claimed.prefix;
  const [block] = await (named === undefined
    ? reserveBlocks(central, member, 1, how)
    : reserveNamed(central, member, named, how));
  return block;
}
