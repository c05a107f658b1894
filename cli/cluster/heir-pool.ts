// The pool of a machine that takes a node's place: from its cloud, as init makes it, or without one, as adopt does.

import { type CloudPlatform, isCloud } from "#core/platforms.ts";
import type { CloudHands, NodeMachine } from "#cluster/reclaim/cloud-hands.ts";
import type { NodeRecord } from "#cluster/records.ts";
import type { Place } from "#cluster/takeover/place.ts";
import { type Config, cloudEnvironment } from "#config/load.ts";
import { type Ip, ipv4FromUint } from "#core/address/address.ts";
import { containsIp, formatPrefix, guestAddresses } from "#core/address/prefix.ts";
import { planAdoption } from "#provision/adoption.ts";
import { requireIdentity, withCloud } from "#provision/clouds.ts";
import { directInit } from "#provision/direct-init.ts";
import { settingsOf } from "#provision/goal.ts";
import { readLocalFacts } from "#provision/local-facts.ts";
import { LISTED_LIMIT } from "#provision/node-subnet.ts";
import type { Step } from "#provision/plan.ts";
import type { RemoteHands } from "#provision/remote-machine.ts";
import { formatPoolFile, parsePoolFile, readPoolFile, writePoolFile } from "#state/pool-file.ts";
import type { Context } from "#cli/context.ts";
import { planNetworks } from "#cli/node-networks.ts";
import { reportTo } from "#cli/progress-text.ts";
import { rfc3339 } from "#cli/time-text.ts";
import { remoteMachine } from "./cloud-worker.ts";
import { inheritedPool } from "./inherited-pool.ts";

export interface HeirPool {
  /** By which the machine before loses what it has in its cloud. */
  readonly hands: Pick<CloudHands, "look" | "take">;
  /** What the cluster is told of this machine until its broker does. */
  readonly about: Partial<NodeRecord>;
  /** Changes nothing; throws where this machine cannot take the place. */
  preview(): Promise<{ readonly steps: readonly Step[]; readonly warnings: readonly string[] }>;
  /** Resolves with why there are fewer addresses than before. The caller holds the lock of provisioning. */
  make(): Promise<readonly string[]>;
}

export async function heirPool(context: Context, config: Config, place: Place): Promise<HeirPool> {
  const { platform = "local" } = place.machine;
  return isCloud(platform)
    ? cloudPool(context, config, place, platform)
    : localPool(context, config, place);
}

async function cloudPool(
  context: Context,
  config: Config,
  place: Place,
  platform: CloudPlatform,
): Promise<HeirPool> {
  const environment = cloudEnvironment();
  const signal = context.interrupted();
  const { node, subnet, machine } = place;
  const { remote, identity } = await withCloud(platform, { environment }, async (cloud) => ({
    remote: cloud.remote.detaching,
    identity: await requireIdentity(cloud, signal),
  }));
  const run = async (dryRun: boolean) => {
    const { makeDefault } = await planNetworks(config, await readPoolFile(config.poolFile));
    let steps: readonly Step[] = [];
    let warnings: readonly string[] = [];
    const request = {
      ...config,
      platform,
      subnet: formatPrefix(subnet),
      // As they were: what the pool begins with says it.
      gateway: undefined,
      poolSize: undefined,
      movable: false,
      makeDefault,
      inherits: { node, instance: machine["instance"] ?? "" },
      dryRun,
    };
    const settings = settingsOf(request);
    const begun = inheritedPool(place, { ...config, platform, identity, settings });
    const result = await directInit(
      request,
      {
        environment,
        read: async () => (await readPoolFile(config.poolFile)) ?? begun,
        save: (pool) => writePoolFile(config.poolFile, pool),
        lock: async () => ({ [Symbol.dispose]: () => undefined }),
        now: context.now,
        signal,
      },
      {
        progress: (text, work) => context.terminal.progress(text, work),
        planned: (plan) => void ({ steps, warnings } = plan),
        report: reportTo(context.terminal),
      },
    );
    return { steps, warnings, degraded: result?.degraded ?? [] };
  };
  const { subnetID = "", aliasRangeName = "" } = machine;
  return {
    hands: handsOf(remote),
    about: { machine: { ...identity, platform, subnetID, aliasRangeName } },
    preview: () => run(true),
    async make() {
      const { degraded } = await run(false);
      // init has no such choice, but the node's pool.json may have had one.
      const pool =
        config.sources.manageIptables === "default"
          ? undefined
          : await readPoolFile(config.poolFile);
      if (pool !== undefined)
        await writePoolFile(config.poolFile, { ...pool, manageIptables: config.manageIptables });
      return degraded;
    },
  };
}

const handsOf = (remote: RemoteHands): HeirPool["hands"] => ({
  async look(machine: NodeMachine, signal) {
    const { state, holds } = await remote.look(remoteMachine(machine), signal);
    return { state, holds };
  },
  take: (machine, signal) => remote.take(remoteMachine(machine), signal),
});

const addressesOfRun = ([first, last]: readonly [number, number]): readonly Ip[] =>
  Array.from({ length: Math.min(last - first + 1, LISTED_LIMIT) }, (_, at) =>
    ipv4FromUint(first + at),
  );

/** The operator's word is all there is: nothing reaches the machine before, he says. */
async function localPool(context: Context, config: Config, place: Place): Promise<HeirPool> {
  const { subnet, record, setup, further, away } = place;
  const { gateway, size: total = 0 } = record ?? {};
  const beside = further.reduce((sum, { prefix }) => sum + guestAddresses(prefix), 0);
  const size = setup === undefined ? Math.max(0, total - beside) : (setup.subnetSize ?? 0);
  // The store says which blocks it has, and the node's own record says how it served them.
  const blocks = place.blocks.map((block) => ({
    ...block,
    ...setup?.blocks.find((recorded) => recorded.subnet === block.subnet),
  }));
  const gone = away.filter((ip) => containsIp(subnet, ip));
  // An older release recorded only the size. The pool is then the subnet's lowest addresses.
  const listed = setup?.subnetRuns?.length
    ? [...setup.subnetRuns.flatMap(addressesOfRun), ...gone].filter((ip) => ip !== gateway)
    : undefined;
  const { platform = "local" } = config;
  const plan = async () => {
    const existing = await readPoolFile(config.poolFile);
    const { makeDefault, warnings } = await planNetworks(config, existing);
    const asked = { ...config, platform, makeDefault, subnet: formatPrefix(subnet), gateway };
    const facts = { ...readLocalFacts(), existing };
    const poolSize = size === 0 ? undefined : size + gone.length;
    const made = planAdoption(
      { ...asked, poolSize: listed === undefined ? poolSize : undefined },
      { ...facts, listed },
      rfc3339(context.now()),
    );
    const text = formatPoolFile({ ...made.pool, blocks, away });
    const pool = parsePoolFile(text, `the recorded blocks of ${place.node}`);
    return { ...made, pool, warnings: [...made.warnings, ...warnings] };
  };
  return {
    hands: {
      look: async () => ({ state: "stopped", holds: [] }),
      take: async () => undefined,
    },
    about: {},
    async preview() {
      const { size: count, warnings } = await plan();
      const detail = `${count} addresses of ${formatPrefix(subnet)}`;
      return { steps: [{ action: "write", target: config.poolFile, detail }], warnings };
    },
    async make() {
      await writePoolFile(config.poolFile, (await plan()).pool);
      return [];
    },
  };
}
