// Nodes of a fake GKE between which single addresses move: their real part in a move, a store, and a cloud that knows who has what.

import { type Ip, type Mac, ip } from "#core/address/address.ts";
import { putLease } from "#core/ledger/record.ts";
import type { Millis } from "#core/time.ts";
import { remoteMachine } from "#cli/cluster/cloud-worker.ts";
import { type MoveOptions, moveAddress } from "#cluster/moves/make-move.ts";
import type { CloudHands } from "#cluster/reclaim/cloud-hands.ts";
import { openGke } from "#provision/gke/open-gke.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { FakeGce } from "#test/clouds/gce/fake-gce.ts";
import { gkeNode, gkeScenario, type Options } from "#test/clouds/gce/scenario.ts";
import { guestAt } from "#test/stores/lease-at.ts";
import { hangingAlarm } from "#test/provision/hanging-alarm.ts";
import { type TestCluster, testCluster } from "./central-store.ts";
import { type Death, LOOK_MS, type MovingNode, startMovingNode } from "./moving-node.ts";

const RANGE = "cocoon-pods";
const PROJECT = { project: "demo-project", zone: "us-central1-a" };
const never = new AbortController().signal;

export interface MovingWorld extends TestCluster {
  readonly fake: FakeGce;
  readonly hands: CloudHands;
  readonly nodes: readonly MovingNode[];
  /** What a node serves of an address, and what the cloud routes to it: each at most one node. */
  holders(address: Ip): { readonly served: readonly string[]; readonly routed: readonly string[] };
  /** The node that does the thing of this number from now on dies after it, and begins anew; with `stays` when it is started. */
  strikeAfter(effects: number, stays?: boolean): void;
  strikes(): number;
  move(address: string, to: string, hands?: CloudHands, more?: Partial<MoveOptions>): Promise<void>;
  guest(node: MovingNode, address: string, mac: Mac, until: Millis): void;
}

const nameOf = (number: number): string => `gke-demo-pool-${number}`;

/** Node number N has 10.1.N.2 and 10.1.N.3, each an alias range of its own. */
export async function movingWorld(
  count = 3,
  options: Partial<Options> = {},
  store?: string,
): Promise<MovingWorld> {
  await using undo = new AsyncDisposableStack();
  const cluster = undo.use(await testCluster({ ...CONFIG, platform: "gke" }, store));
  const base = gkeScenario();
  const [subnetwork] = base.subnetworks;
  if (subnetwork === undefined) throw new Error("a scenario without a subnetwork");
  const own = { rangeName: RANGE, ipCidrRange: "10.1.0.0/16" };
  const ranges = [...(subnetwork.secondaryIpRanges ?? []), own];
  const numbers = Array.from({ length: count }, (_, index) => index + 1);
  const fake = undo.use(
    new FakeGce({
      ...base,
      now: Date.now(),
      instances: numbers.map(gkeNode),
      subnetworks: [{ ...subnetwork, secondaryIpRanges: ranges }],
      options: { tokenSeconds: 1_000_000, requestsPerMinute: 1_000_000, ...options },
    }),
  );
  const hands = handsOn(fake, (await fake.startAll()).url);
  const nodes: MovingNode[] = [];
  const death: Death = { left: Infinity, strikes: 0, stays: false };
  for (const number of numbers) {
    const node = await startMovingNode(cluster, death, {
      name: nameOf(number),
      number,
      machine: machineOf(fake, number),
      hands,
    });
    undo.defer(() => node.kill());
    nodes.push(node);
    const machine = machineOf(fake, number);
    const blocks = (node.pool().ips ?? []).map((one) => `${one}/32`);
    await hands.give({ node: node.name, machine, eniIDs: [], blocks }, never);
  }
  const cleanUp = undo.move();
  return {
    ...cluster,
    fake,
    hands,
    nodes,
    holders: (address) => ({
      served: nodes.flatMap((node) => (isListed(node.pool(), address) ? node.name : [])),
      routed: [...fake.state.resources.interfaces()].flatMap(({ instance, nic }) =>
        nic.aliases.some(({ ipCidrRange }) => ipCidrRange === `${address}/32`) ? instance.name : [],
      ),
    }),
    strikeAfter: (effects, stays = false) => {
      [death.left, death.stays] = [effects, stays];
    },
    strikes: () => death.strikes,
    move: (address, to, by = hands, more = {}) =>
      moveAddress(
        {
          central: cluster,
          hands: by,
          now: () => performance.now(),
          period: LOOK_MS,
          began: () => undefined,
          signal: never,
          ...more,
        },
        { ip: ip(address), to },
      ),
    guest({ ledger }, address, mac, until) {
      ledger.apply([putLease(guestAt(ip(address), mac, until))]);
    },
    [Symbol.asyncDispose]: () => cleanUp.disposeAsync(),
  };
}
const CONFIG = {
  id: "c1",
  parentCIDRs: ["10.1.0.0/16"],
  prefixLength: 24,
  thresholds: { session: 2 },
};

const isListed = ({ ips, blocks }: PoolFile, address: Ip): boolean =>
  [ips, ...blocks.map((block) => block.ips)].some((list) => list?.includes(address));

const machineOf = (fake: FakeGce, number: number): Record<string, string> => ({
  ...PROJECT,
  platform: "gke",
  name: nameOf(number),
  instance: fake.state.resources.instanceNamed(nameOf(number)).id,
  aliasRangeName: RANGE,
});

/** As the cloud worker does it, without a process of its own; waiting moves the fake's time. */
function handsOn(fake: FakeGce, url: string): CloudHands {
  const { remote } = openGke({
    environment: {
      CLOUDSDK_API_ENDPOINT_OVERRIDES_COMPUTE: url,
      GCE_METADATA_HOST: url.replace("http://", ""),
    },
    timing: {
      now: () => fake.state.clock.now(),
      random: () => 0.5,
      sleep: async (milliseconds) => fake.state.clock.move(milliseconds),
      alarm: hangingAlarm(fake.log),
    },
  });
  return {
    look: (about, signal) => remote.look(remoteMachine(about), signal),
    take: (about, signal) => remote.take(remoteMachine(about), signal),
    give: (about, signal) => remote.give(remoteMachine(about), signal),
  };
}
