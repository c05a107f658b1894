// The operator's commands: the functions that the command line calls, each in a process of its own.

import { attach } from "#broker/addresses/attach.ts";
import { beginWork } from "#broker/addresses/block-node.ts";
import { withoutMoved } from "#cli/new-pool.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { createCluster } from "#cluster/cluster-settings.ts";
import { forgetNode, planForgetting } from "#cluster/forget-node.ts";
import { reserveBlocks } from "#cluster/growth/further-blocks.ts";
import { takeSubnet } from "#cluster/join.ts";
import { moveAddress } from "#cluster/moves/make-move.ts";
import { singlesIn } from "#cluster/moves/singles.ts";
import type { CloudHands } from "#cluster/reclaim/cloud-hands.ts";
import { type Ip, ipFromNumber } from "#core/address/address.ts";
import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import { USUAL_RULES } from "#core/cluster/reclaim-rules.ts";
import { BrokerError } from "#core/errors.ts";
import { MEMBER_FILE } from "#state/member-file.ts";
import { parsePoolFile, writePoolFile } from "#state/pool-file.ts";
import type { Machine } from "./machine.ts";
import { connect } from "./store.ts";
import { Process, sleep } from "./time.ts";
import { BLOCK_LENGTH, RANGE, type World } from "./world.ts";

const NEVER = new AbortController().signal;
/** Nodes without a cloud never use it. */
const NO_CLOUD = {} as CloudHands;

/** Resolves to whether the command succeeded. With `writes`, it is killed after so many. */
export async function command(
  world: World,
  name: string,
  work: (central: CentralStore) => Promise<unknown>,
  writes = Infinity,
): Promise<boolean> {
  const process = new Process(name);
  process.writesLeft = writes;
  let succeeded: boolean | undefined;
  const central = connect(world.store, { isCut: false, delay: 3, answersToLose: 0 });
  process
    .run(() => work(central))
    .then(
      () => (succeeded = true),
      (thrown: Error) => (succeeded = refused(world, name, thrown)),
    );
  const hasEnded = () => succeeded !== undefined || process.isDead;
  for (let wait = 10; !hasEnded(); wait = Math.min(2 * wait, 1_000)) await sleep(wait);
  process.isDead = true;
  if (succeeded === true) world.count(`${name} succeeded`);
  return succeeded === true;
}

function refused(world: World, name: string, thrown: Error): false {
  if (!(thrown instanceof BrokerError) || thrown.code === "internal")
    world.fail(`${name} ended with ${thrown.stack}`);
  world.note(`${name} failed: ${thrown.message}`);
  return false;
}

export const clusterInit = (world: World) =>
  command(world, "cluster init", (central) =>
    createCluster(central, {
      ...USUAL_RULES,
      id: "simulated",
      parents: [RANGE],
      prefixLength: BLOCK_LENGTH,
      reserved: [],
      platform: "local",
      routes: true,
    }),
  );

const gatewayOf = ({ base }: Prefix) => ipFromNumber(4, base + 1n);
const askLink = (machine: Machine) => async (block: Prefix) =>
  (await machine.link().holderOf([gatewayOf(block)])) !== undefined;

export const adopt = (world: World, machine: Machine, named?: Prefix) =>
  command(world, "adopt", async (central) => {
    const { name: node, bootId, config } = machine;
    const subnet = await takeSubnet(central, {
      node,
      bootId,
      memberFile: `${config.stateDir}/${MEMBER_FILE}`,
      subnet: named,
      sharesSubnet: true,
      isServed: askLink(machine),
      about: {},
    });
    const pool = {
      platform: "local",
      nodeName: node,
      subnet: formatPrefix(subnet),
      gateway: gatewayOf(subnet),
    };
    const whole = {
      pool: parsePoolFile(JSON.stringify(pool), config.poolFile),
      size: 0,
      warnings: [],
    };
    await writePoolFile(
      config.poolFile,
      withoutMoved(whole, await singlesIn(central, subnet)).pool,
    );
    world.changed();
  });

/** `pool add`, which the broker carries out. */
export function addBlock(world: World, machine: Machine): void {
  const { serving: broker, process } = machine;
  if (broker === undefined) return;
  process
    .run(async () => {
      using work = beginWork({ ...broker, membership: broker.member, signal: NEVER });
      const { central, member } = work.store!;
      const blocks = await reserveBlocks(central, member, 1, { isServed: askLink(machine) });
      await attach(work, blocks, true);
      world.count("pool add succeeded");
    })
    .catch((thrown: Error) => refused(world, "pool add", thrown));
}

export function move(world: World, ip: Ip, to: string, writes: number) {
  const options = { hands: NO_CLOUD, period: 250, began: () => undefined, signal: NEVER };
  const now = () => performance.now();
  const work = (central: CentralStore) => moveAddress({ ...options, central, now }, { ip, to });
  return command(world, "move", work, writes);
}

export const forget = (world: World, node: string, epoch?: number) =>
  command(world, "node forget", async (central) =>
    forgetNode(central, await planForgetting(central, node, epoch)),
  );
