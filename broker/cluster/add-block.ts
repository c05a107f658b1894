// Enlarges a serving node's pool by one block: first in the store, then in the cloud, and only then for clients.
// Repeating a request finishes an interrupted one.

import { readFile } from "node:fs/promises";
import type { BlockAnswer, BlockRequest } from "#api/blocks.ts";
import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { capabilitiesOf, isCloud } from "#core/platforms.ts";
import { poolSize } from "#core/space/pool.ts";
import { addBlocks, forgetBlocks, keepBlock, openBlocks } from "#core/holdings/changes.ts";
import {
  furtherBlock,
  furtherPrefixes,
  isInService,
  isSamePrefix,
} from "#core/holdings/holdings.ts";
import { takenIn } from "#core/holdings/use.ts";
import { furtherBlocks, reserveBlocks, reserveNamed } from "#cluster/growth/further-blocks.ts";
import { type PoolRecord, join } from "#cluster/growth/growth-saga.ts";
import { readCluster } from "#cluster/cluster-settings.ts";
import { machineOf } from "#cluster/machine-record.ts";
import { type CloudHands, type NodeMachine, openCloudHands } from "#cluster/reclaim/cloud-hands.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import { MOST_BLOCKS } from "./block-supply.ts";
import type { Exclusively } from "#core/one-at-a-time.ts";
import type { ClusterPart } from "./join-cluster.ts";
import type { Joined } from "./joined.ts";
import { howToEnlarge, isPodCidrPool, parseBlock, refuseOverlap } from "./new-block.ts";
import type { GrowingNode } from "./node-grower.ts";

type Node = GrowingNode & {
  readonly config: { readonly kubernetes: boolean };
  readonly signal: AbortSignal;
  /** In CIDR notation, also of links that are down or have no carrier. */
  readonly hostAddresses: () => Promise<readonly string[]>;
};
type Membership = Pick<ClusterPart, "joined" | "view">;
export type AddBlock = (request: BlockRequest) => Promise<BlockAnswer>;

export function blockAdder(
  node: Node,
  membership: Membership | undefined,
  exclusively: Exclusively,
): AddBlock {
  let isBusy = false;
  return async (request) => {
    if (isBusy)
      throw new BrokerError("already-running", "another block is being added", {
        hint: "wait until cocoon-net status shows it",
      });
    isBusy = true;
    return exclusively(() => addBlock(node, membership, request)).finally(() => (isBusy = false));
  };
}

async function addBlock(
  node: Node,
  membership: Membership | undefined,
  request: BlockRequest,
): Promise<BlockAnswer> {
  const { dryRun = false } = request;
  const named = request.subnet === undefined ? undefined : parseBlock(request.subnet);
  const joined = membership && joinedNow(membership);
  const signal = AbortSignal.any([node.signal, joined?.ended ?? node.signal]);
  const { space } = node.services.ledger;
  const record = node.owner;
  const file = await record.read();
  const answer = (block: Prefix | undefined, steps: string[]): BlockAnswer => ({
    subnet: block && formatPrefix(block),
    dryRun,
    steps,
    size: Number(poolSize(node.pool.sets.flat())),
  });
  if (named !== undefined && isOpen(file, named)) {
    if (furtherBlock(holdingsOf(file), named)?.state === "open") return answer(named, []);
    if (!dryRun) await record.change((before) => keepBlock(before, named));
    return answer(named, ["pool.json"]);
  }
  refuseImpossible(file, request, joined !== undefined, node.config.kubernetes);
  if (named !== undefined) refuseOverlap(named, file, await hostNetworks(node));
  const { machine } = machineOf(file);
  if (named !== undefined && machine !== undefined) await refuseForeignAlias(file, named, signal);
  const steps = [...(joined ? ["store"] : []), ...(machine ? ["cloud"] : []), "pool.json"];
  const routedByNodes =
    joined !== undefined &&
    !isCloud(file.platform) &&
    (await readCluster(joined.central)).config.routes === true;
  const block = joined === undefined || dryRun ? named : await claim(joined, file, named);
  if (dryRun || block === undefined) return answer(block, steps);

  const subnet = formatPrefix(block);
  await record.change((before) =>
    keepBlock((machine === undefined ? openBlocks : addBlocks)(before, [block]), block),
  );
  if (machine !== undefined) {
    using hands = openCloudHands();
    const work = { record, hands, signal };
    if (joined === undefined) await attachAlone(work, block);
    else
      await join(
        {
          ...work,
          central: joined.central,
          member: { ...joined.member, node: file.nodeName },
          isUnused: (one) => takenIn(space, one) === 0,
        },
        [block],
      );
  }
  node.telemetry.record({ event: "pool.grown", blocks: [subnet] });
  return { ...answer(block, steps), ...(routedByNodes && { routedByNodes }) };
}

const isOpen = (file: PoolFile, block: Prefix): boolean =>
  furtherPrefixes(holdingsOf(file), isInService).some((one) => isSamePrefix(one, block));

export function joinedNow(membership: Membership): Joined {
  const joined = membership.joined();
  const { reason = "it is still registering", closed } = membership.view();
  if (joined !== undefined && closed === undefined) return joined;
  throw new BrokerError(
    "store-unavailable",
    `the node cannot change its blocks in the cluster: ${closed ?? reason}`,
    { hint: "see cocoon-net status and cocoon-net store check, then try again" },
  );
}

function refuseImpossible(
  file: PoolFile,
  { subnet, attached = false }: BlockRequest,
  hasStore: boolean,
  isPod: boolean,
): void {
  const hint = howToEnlarge(file, hasStore, isPod);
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

export const cloudMachine = (file: PoolFile, block: Prefix): NodeMachine => ({
  node: file.nodeName,
  machine: machineOf(file).machine ?? {},
  eniIDs: [],
  blocks: [formatPrefix(block)],
});

/** The machine may have the range for another purpose, such as GKE's own pods. Teardown would then remove it. */
async function refuseForeignAlias(
  file: PoolFile,
  block: Prefix,
  signal: AbortSignal,
): Promise<void> {
  if (file.blocks.some(({ subnet }) => subnet === formatPrefix(block))) return;
  using hands = openCloudHands();
  const { holds } = await hands.look(cloudMachine(file, block), signal);
  if (holds.length > 0)
    throw new BrokerError(
      "cloud-conflict",
      `this machine already has ${holds.join(" ")} in the cloud, and cocoon-net did not attach it`,
      { hint: "choose another range" },
    );
}

/** A block that an interrupted attempt claimed is used first. */
async function claim(
  { central, member: joined }: Joined,
  file: PoolFile,
  named: Prefix | undefined,
): Promise<Prefix | undefined> {
  const member = { ...joined, node: file.nodeName };
  const claimed = (await furtherBlocks(central, member)).find(
    ({ prefix, leaving }) =>
      !leaving && !isOpen(file, prefix) && formatPrefix(named ?? prefix) === formatPrefix(prefix),
  );
  if (claimed !== undefined) return claimed.prefix;
  const [block] = await (named === undefined
    ? reserveBlocks(central, member, 1)
    : reserveNamed(central, member, named));
  return block;
}

/** Without a store, the cloud refuses a block that another machine has. While the outcome is unknown, pool.json keeps the block for teardown. */
async function attachAlone(
  {
    record,
    hands,
    signal,
  }: { readonly record: PoolRecord; readonly hands: CloudHands; readonly signal: AbortSignal },
  block: Prefix,
): Promise<void> {
  const file = await record.read();
  const subnet = formatPrefix(block);
  const machine = cloudMachine(file, block);
  const refusal = await hands.give(machine, signal).catch((thrown: unknown) => {
    if (
      thrown instanceof BrokerError &&
      ["cloud-conflict", "cloud-limit", "cloud-denied"].includes(thrown.code)
    )
      return thrown;
    throw thrown;
  });
  const isAttached = (await hands.look(machine, signal)).holds.includes(subnet);
  if (isAttached) return void (await record.change((before) => openBlocks(before, [block])));
  if (refusal) await record.change((before) => forgetBlocks(before, [block]));
  throw (
    refusal ??
    new BrokerError("cloud-unavailable", `the cloud does not show ${subnet} on this machine`, {
      hint: "run the same command again",
    })
  );
}
