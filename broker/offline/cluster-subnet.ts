// The subnet of a node that is being set up, from its cluster: what the broker does later, done by a command.

import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { Ip } from "#core/address/address.ts";
import {
  type Prefix,
  containsIp,
  formatPrefix,
  overlaps,
  parsePrefix,
} from "#core/address/prefix.ts";
import { isSame } from "#core/cluster/move.ts";
import { BrokerError } from "#core/errors.ts";
import { isCloud } from "#core/platforms.ts";
import { readCluster } from "#cluster/cluster-settings.ts";
import { clusterPrefixOf } from "#cluster/ipv6-prefix.ts";
import type { ClusterConfig } from "#cluster/records.ts";
import { freeBlocks } from "#cluster/growth/further-blocks.ts";
import { machineOf } from "#cluster/machine-record.ts";
import { readOrphans } from "#cluster/moves/orphans.ts";
import { sendHome, straysOf } from "#cluster/moves/send-home.ts";
import { type Single, singlesIn } from "#cluster/moves/singles.ts";
import { readSetup } from "#cluster/takeover/stored-setup.ts";
import { settle } from "#cluster/settle.ts";
import { foreseeSubnet, identify, returnSubnet, takeSubnet } from "#cluster/join.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { readBlocks } from "#cluster/registration.ts";
import type { Config } from "#config/load.ts";
import { readBootId } from "#broker/linux/boot.ts";
import type { LinkChoice } from "#broker/linux/evidence/link-question.ts";
import { servedOnLink } from "#broker/linux/evidence/served-blocks.ts";
import { openNetlink } from "#broker/linux/netlink/netlink.ts";
import { hostAddresses } from "#broker/linux/peer-routes.ts";
import { lockProvisioning } from "#state/instance-lock.ts";
import { MEMBER_FILE } from "#state/member-file.ts";
import { type PoolFile, readPoolFile } from "#state/pool-file.ts";
import { isUntouched } from "#state/provisioning-journal.ts";

export interface ClusterSubnetOptions<Plan> {
  readonly open: () => Promise<CentralStore>;
  readonly dryRun: boolean;
  /** Where to ask whether another machine serves the subnet. Undefined in a cloud. */
  readonly link?: Pick<LinkChoice, "nic" | "warn"> | undefined;
  /** Gets the subnet's addresses that wait for a forgotten node's VMs, if there are any. Taking the subnet ends their wait. */
  readonly onWaiting: (ips: readonly Ip[]) => void;
  /** What is to be done with a subnet; throws when it cannot be. `ipv6Prefix`: the cluster's, if it has one. */
  readonly plan: (subnet: string, ipv6Prefix?: string) => Plan;
  /** Takes the subnet's addresses that live on other nodes out of the plan. Without it, such a subnet is refused. */
  readonly leaveOut?: ((plan: Plan, moved: readonly Single[]) => Plan) | undefined;
}

const newcomerOf = (config: Pick<Config, "nodeName" | "stateDir">) => ({
  node: config.nodeName,
  memberFile: join(config.stateDir, MEMBER_FILE),
});

/**
 * Frees the subnet of an init that has failed, with its pool.json, unless the cloud may have something of it; answers whether it did.
 * Throws where another run has begun, and what the store throws.
 */
export async function leaveCluster(
  config: Config,
  open: () => Promise<CentralStore>,
): Promise<boolean> {
  using _held = lockProvisioning(config);
  if (!isUntouched(await readPoolFile(config.poolFile))) return false;
  const central = await open();
  await using _store = central.store;
  await rm(config.poolFile, { force: true });
  await returnSubnet(central, newcomerOf(config));
  return true;
}

/**
 * Frees the blocks beside the subnet, which the cloud has not on this machine any more, and sends addresses of other nodes home. Throws
 * what the store throws.
 */
export async function freeFurther(
  config: Pick<Config, "nodeName" | "stateDir">,
  pool: PoolFile,
  open: () => Promise<CentralStore>,
): Promise<void> {
  const central = await open();
  await using _store = central.store;
  const { nodeName: node } = pool;
  const { identity } = await identify(central, { ...newcomerOf(config), node });
  const subnet = parsePrefix(pool.subnet);
  if (subnet === undefined) return;
  const fence = { key: central.keys.sessions(node), is: "absent" } as const;
  const member = { node, epoch: identity.epoch, subnet, fence };
  const all = () => readBlocks(central.store, central.keys);
  for (const stray of straysOf(member, await all())) {
    const setup = await readSetup(central, node);
    const [conditions, changes] = await sendHome(central, stray, machineOf(pool).machine, setup);
    // One that somebody else has moved meanwhile is not ours to send.
    await settle(central.store, [fence, ...conditions], changes);
  }
  const own = (await all()).filter((one) => isSame(one, member) && !overlaps(one.prefix, subnet));
  await freeBlocks(
    central,
    member,
    own.map(({ prefix }) => prefix),
  );
}

/** Makes the plan with the subnet that the node has from now on; with `dryRun`, with the one that it would get. */
export async function planWithSubnet<Plan>(
  config: Config,
  { open, dryRun, link, onWaiting, plan, leaveOut }: ClusterSubnetOptions<Plan>,
): Promise<Plan> {
  const central = await open();
  await using _store = central.store;
  await using netlink = openNetlink();
  const newcomer = {
    networks: (await hostAddresses(netlink, config.bridge)).map(({ network }) => network),
    sharesSubnet: leaveOut !== undefined,
    isServed: link && servedOnLink(netlink, link),
    ...newcomerOf(config),
    bootId: readBootId(),
    subnet: config.subnet === undefined ? undefined : parsePrefix(config.subnet),
    about: {},
  };
  // First without taking anything: flags that make no sense must not cost the cluster a block.
  const likely = await foreseeSubnet(central, newcomer);
  const ipv6Prefix = sharedPrefix((await readCluster(central)).config, config.ipv6Prefix);
  async function planFor(subnet: Prefix): Promise<Plan> {
    const whole = plan(formatPrefix(subnet), ipv6Prefix);
    return leaveOut === undefined ? whole : leaveOut(whole, await singlesIn(central, subnet));
  }
  const foreseen = await planFor(likely);
  const waiting = [...(await readOrphans(central)).keys()].filter((ip) => containsIp(likely, ip));
  if (waiting.length > 0) onWaiting(waiting);
  if (dryRun) return foreseen;
  using _held = lockProvisioning(config);
  // Once the subnet is taken, no further address can leave it without this node.
  return await planFor(await takeSubnet(central, newcomer));
}

/** Throws `invalid-config` where the node is given another prefix than that of its local cluster. */
function sharedPrefix(cluster: ClusterConfig, given: string | undefined): string | undefined {
  const [shared, own] = [clusterPrefixOf(cluster), parsePrefix(given ?? "")].map(
    (prefix) => prefix && formatPrefix(prefix),
  );
  if (own === undefined || own === shared || isCloud(cluster.platform)) return shared;
  throw new BrokerError(
    "invalid-config",
    `the cluster's IPv6 prefix is ${shared ?? "none"}, not ${own}: all its nodes have the same one`,
    { hint: `leave ipv6-prefix out here, and run cocoon-net cluster edit --ipv6-prefix ${own}` },
  );
}
