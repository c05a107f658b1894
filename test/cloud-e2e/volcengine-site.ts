// Two machines of a fake Volcengine and one beside it on one network: interfaces come and go as links of their namespaces.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { addRouter, joinByVeth, type NetworkNamespace } from "#test/kit/namespaces.ts";
import { type CloudNode, makeCloudNode } from "./cloud-node.ts";
import { type FakeCloud, startFakeCloud } from "./fake-cloud.ts";
import { follow } from "./follow.ts";
import {
  ACCESS_KEY,
  AT_ONCE,
  HOSTS_ROUTER,
  INSTANCE,
  OTHER_INSTANCE,
  SECRET_KEY,
  volcengineScenario,
} from "./volcengine-scenario.ts";
import { plugInterface, routeAddresses, unplugInterface } from "./vpc.ts";
import { cloudMain } from "./world.ts";

/** By number: the scenario's instances, and a machine that is none. */
const INSTANCES = [INSTANCE, OTHER_INSTANCE, undefined];
/** Of the first metadata server. */
const METADATA_PORT = 8090;
const HOST = 10;

const changeSchema = z.object({
  kind: z.enum(["attach", "detach", "addresses"]),
  eni: z.string(),
  mac: z.string(),
  instance: z.string(),
  secondaryIps: z.array(z.string()),
});

export type VolcengineSite = AsyncDisposable & {
  readonly fake: FakeCloud;
  /** The machine of that number as a node that knows where the store is. */
  node(index: number, store: string): Promise<CloudNode>;
  powerOff(index: number): Promise<void>;
};

/** `machines`: two instances, and one that is none. */
export async function makeVolcengineSite(
  site: NetworkNamespace,
  folder: string,
  machines: readonly NetworkNamespace[],
): Promise<VolcengineSite> {
  await addRouter(site, "lan0", `${HOSTS_ROUTER}/20`);
  for (const [index, namespace] of machines.entries()) {
    const mac = `00:16:3e:a0:00:0${index + 1}`;
    await joinByVeth(
      { namespace: site, link: `port${index}`, bridge: "lan0" },
      { namespace, link: "eth0", mac },
    );
    await namespace.exec(["ip", "address", "add", `10.204.0.${HOST + index}/20`, "dev", "eth0"]);
    await namespace.exec(["ip", "route", "add", "default", "via", HOSTS_ROUTER]);
  }
  const state = join(folder, "scenario.json");
  await writeFile(state, JSON.stringify(volcengineScenario(AT_ONCE)));
  const metadata = INSTANCES.flatMap((instance, index) =>
    instance === undefined
      ? []
      : ["--metadata", `${instance}=${HOSTS_ROUTER}:${METADATA_PORT + index}`],
  );
  const listen = ["--listen", `${HOSTS_ROUTER}:8080`, ...metadata];
  const command = [cloudMain("volcengine"), "--state", state, ...listen];
  const fake = await startFakeCloud({ namespace: site, folder, command });
  let plugged = 0;
  const follower = follow(fake, async (change) => {
    const { kind, eni, mac, instance, secondaryIps } = changeSchema.parse(change);
    if (kind === "detach") return unplugInterface({ mac }, site);
    const nic = { id: eni, mac, ips: secondaryIps };
    const machine = machines[INSTANCES.indexOf(instance)];
    if (kind === "addresses" || machine === undefined) return routeAddresses(nic, site);
    return plugInterface(nic, `ens${++plugged}`, machine, site);
  });
  return {
    fake,
    node(index, store) {
      const [namespace] = machines.slice(index);
      if (namespace === undefined) throw new Error(`there is no machine ${index}`);
      const env = {
        COCOON_NET_STORE: store,
        COCOON_NET_NODE_NAME: `node-${index}`,
        COCOON_NET_VOLCENGINE_METADATA: `http://${HOSTS_ROUTER}:${METADATA_PORT + index}`,
        VOLCENGINE_ENDPOINT: `http://${HOSTS_ROUTER}:8080`,
        VOLCENGINE_ACCESS_KEY_ID: ACCESS_KEY,
        VOLCENGINE_SECRET_ACCESS_KEY: SECRET_KEY,
      };
      return makeCloudNode({ namespace, folder: join(folder, `node-${index}`), env });
    },
    async powerOff(index) {
      await site.exec(["ip", "link", "set", `port${index}`, "down"]);
      await fake.change({ kind: "instance-status", id: INSTANCES[index], status: "STOPPED" });
    },
    async [Symbol.asyncDispose]() {
      const followed = follower[Symbol.asyncDispose]();
      await fake[Symbol.asyncDispose]();
      await followed;
      follower.check();
    },
  };
}
