// A dead node of a fake cloud, its cluster, and a machine that takes its place as the command does.

import { join as joinPath } from "node:path";
import { expect } from "vitest";
import { remoteMachine } from "#cli/cluster/cloud-worker.ts";
import { join } from "#cluster/join.ts";
import { machineOf } from "#cluster/machine-record.ts";
import { inheritedPool } from "#cli/cluster/inherited-pool.ts";
import { readEstate } from "#cluster/takeover/estate.ts";
import type { Place } from "#cluster/takeover/place.ts";
import { takeOver, takenBefore } from "#cluster/takeover/take-over.ts";
import { systemClock } from "#service/system-clock.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import { type PoolFile } from "#state/pool-file.ts";
import { CONFIG, type TestCluster, testCluster } from "#test/kit/central-store.ts";
import { joinAs } from "#test/kit/join-as.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { prefix } from "#test/provision/gke/node.ts";
import { PROMPT } from "#test/provision/volcengine/node.ts";
import {
  type CloudSite,
  GUEST,
  LODGER,
  NEW,
  OLD,
  OTHER,
  SUBNET,
  type SiteOptions,
  clouds,
} from "./takeover-clouds.ts";

/** Longer than any run here. */
const SESSION_SECONDS = 30;

export interface Site extends CloudSite, AsyncDisposable {
  readonly cluster: TestCluster;
  /** Of the node that died, in the store. */
  readonly blocks: readonly string[];
  /** One run of the command. */
  run(): Promise<PoolFile>;
  killedRun(nth: number, when: "before" | "after"): Promise<void>;
}

export async function takeoverSite(
  cloud: keyof typeof clouds,
  given: SiteOptions = {},
): Promise<Site> {
  const options = { settings: PROMPT, ...given };
  await using stack = new AsyncDisposableStack();
  const site = await clouds[cloud](stack, options);
  const cluster = stack.use(await testCluster({ ...CONFIG, parentCIDRs: ["172.20.0.0/16"] }));
  const { pool, machine } = site;
  const { ips = [], blocks } = pool;
  const size = ips.length + blocks.reduce((sum, block) => sum + (block.ips?.length ?? 253), 0);
  const about = { ...machineOf(pool), eniIDs: [...pool.eniIDs], size };
  const { session, epoch } = await joinAs(cluster, { node: OLD, subnet: SUBNET, about });
  await session.close();
  await joinAs(cluster, { node: OTHER, subnet: "172.20.7.0/24" });
  const further = blocks.map(({ subnet, ips: single }) => (single ? GUEST : subnet));
  const owners = [
    ...further.map((text) => [text, OLD] as const),
    ...(options.variety === "movable" ? [[LODGER, OTHER] as const] : []),
  ];
  await cluster.store.transaction({
    id: "varieties",
    conditions: [],
    changes: owners.map(([text, node]) => ({
      key: cluster.keys.block(prefix(text)),
      value: JSON.stringify({ node, epoch }),
    })),
  });
  const { path } = stack.use(await temporaryFolder());
  const newcomer = { node: NEW, memberFile: joinPath(path, "member.json"), bootId: "boot" };
  const run = async (signal: AbortSignal): Promise<PoolFile> => {
    const { store } = cluster;
    const before = await takenBefore(cluster, OLD, newcomer);
    const estate = before === undefined ? await readEstate(cluster, OLD, true) : undefined;
    const place: Place = before ?? estate ?? expect.unreachable("nothing to take over");
    const live = await store.session(SESSION_SECONDS);
    if (estate === undefined)
      await join(cluster, live, { ...newcomer, subnet: place.subnet, about: {} });
    else {
      const { detaching } = machine.remote();
      const { subnetID = "", platform = "" } = place.machine;
      const identity = { ...(await machine.identity()), platform, subnetID };
      await takeOver({
        central: cluster,
        estate,
        session: live,
        clock: systemClock,
        signal,
        newcomer: { ...newcomer, about: { machine: identity } },
        hands: {
          look: (dead) => detaching.look(remoteMachine(dead), signal),
          take: (dead) => detaching.take(remoteMachine(dead), signal),
        },
        progress: () => undefined,
        keepLeases: async () => undefined,
      });
    }
    const instance = place.machine["instance"] ?? "";
    const settings = { dnsServers: [], dropInternalAccess: false, dropCIDRs: [] };
    const { platform } = pool;
    const identity = await machine.identity();
    const begun = inheritedPool(place, { platform, nodeName: NEW, identity, settings });
    const { poolSize, growing = false, movable = false } = provisioningOf(begun) ?? {};
    const made = await machine.init(begun, {
      subnet: place.subnet,
      growing,
      movable,
      ...(poolSize && { poolSize }),
      inherits: { node: OLD, instance },
    });
    // A process that was killed ends no session: that one is still there when the next run begins.
    await live.close();
    return made.pool;
  };
  const held = stack.move();
  return {
    ...site,
    cluster,
    blocks: [SUBNET, ...further].toSorted(),
    run: () => run(new AbortController().signal),
    async killedRun(nth, when) {
      const killed = new AbortController();
      site.killAt(nth, when, () => killed.abort(new Error("killed")));
      await run(killed.signal).catch(() => undefined);
      site.heal();
    },
    [Symbol.asyncDispose]: () => held.disposeAsync(),
  };
}
