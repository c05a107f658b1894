// Pods as a kubelet has them made, through containerd's CRI and the networks that it finds: one suite for every kubelet.

import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { type Runtime, makeRuntime } from "./cri-runtime.ts";
import type { Kubelet, Pod } from "./kubelet.ts";
import { type Machine, makeMachine } from "./machine.ts";
import { type BrokerProcess, startBroker } from "#test/kit/broker-process.ts";
import { kernelDifferences, leasesOf } from "#test/kit/contradictions.ts";
import { joinByVeth, namespaces } from "#test/kit/namespaces.ts";
import { WAIT_LIMIT_MS, waitFor } from "#test/kit/wait-for.ts";

const CROWD = 50;
/** Of its test; a machine that has other work, too, takes minutes. */
const CROWD_LIMIT_MS = 900_000;
/** So many have an address when the crowd's containerd and broker are killed. */
const BEFORE_THE_KILL = 5;

export function podTests(startKubelet: (runtime: Runtime, machine: Machine) => Promise<Kubelet>) {
  const held = new AsyncDisposableStack();
  let machine: Machine;
  let broker: BrokerProcess;
  let runtime: Runtime;
  let kubelet: Kubelet;

  beforeAll(async () => {
    machine = held.use(await makeMachine("10.133.0.0/24"));
    broker = held.use(await startBroker({ ...machine.node, namespace: machine.place }));
    runtime = held.use(await makeRuntime(machine));
    await runtime.start();
    kubelet = held.use(await startKubelet(runtime, machine));
  });
  afterAll(() => held.disposeAsync());

  const runAll = async (pods: readonly Pod[]): Promise<readonly string[]> =>
    (await Promise.all(pods.map((pod) => kubelet.run(pod)))).flat();
  const removeAll = (pods: readonly Pod[]): Promise<unknown> =>
    Promise.all(pods.map((pod) => kubelet.remove(pod)));
  const ping = (ip = "nobody"): Promise<string> =>
    // A new bridge answers nobody on IPv6 while the kernel looks for a double of its address.
    machine.place.exec(["ping", "-c", "1", "-w", "30", ip]);

  /** Waits until the ledger has leases, and the kernel routes, for living pods alone; gives their addresses. */
  async function addressesInUse(): Promise<readonly string[]> {
    let live: readonly string[] = [];
    const compare = async (): Promise<void> => {
      const leases = await leasesOf(broker);
      live = [...(await machine.pods()).values()].flat().toSorted();
      // An ADD whose answer the kill swallowed keeps its address for two minutes more.
      const leased = leases.filter(
        ({ state, provisional, ip }) => state === "leased" && (!provisional || live.includes(ip)),
      );
      expect(leased.map(({ ip }) => ip).toSorted()).toEqual(live);
      expect(await kernelDifferences(machine.place, leases)).toEqual([]);
    };
    await vi.waitFor(compare, { timeout: WAIT_LIMIT_MS });
    return live;
  }

  test("a pod whose annotation asks for it gets its address again", async () => {
    const db = { name: "db", annotations: { "cocoon-net/sticky": "true" } };
    const [first, second] = [
      { ...db, uid: "db-1" },
      { ...db, uid: "db-2" },
    ];
    const others = crowd("web", 2);
    const addresses = await kubelet.run(first);
    await kubelet.remove(first);
    expect(await runAll(others)).not.toContain(addresses[0]);
    expect(await kubelet.run(second)).toEqual(addresses);
    await ping(addresses[0]);
    await removeAll([...others, second]);
    expect(await addressesInUse()).toEqual([]);
  });

  test("a hostPort is reached from another host and from the node, until its pod ends", async () => {
    const { place, node } = machine;
    await using net = await namespaces("client");
    await joinByVeth(
      { namespace: node.namespace, link: "client" },
      { namespace: net.client, link: "eth0" },
    );
    await place.exec(["ip", "address", "add", "198.51.100.1/24", "dev", "client"]);
    await net.client.exec(["ip", "address", "add", "198.51.100.2/24", "dev", "eth0"]);
    const pod = { name: "web", uid: "web", portMappings: [{ hostPort: 8080, containerPort: 80 }] };
    await kubelet.run(pod);
    {
      const [namespace] = (await machine.pods()).keys();
      await writeFile(join(node.folder, "index.html"), "from the pod");
      const serve = ["busybox", "httpd", "-f", "-h", node.folder];
      await using _server = place.spawn(["nsenter", `--net=/run/netns/${namespace}`, ...serve]);
      const get = ["curl", "-s", "--noproxy", "*", "--max-time", "5", "198.51.100.1:8080"];
      for (const client of [net.client, place])
        await expect.poll(async () => (await client.attempt(get)).stdout).toBe("from the pod");
    }
    await kubelet.remove(pod);
    expect(await place.exec(["iptables-save"])).not.toContain("8080");
  });

  test("a network with ranges of both families gives a pod one address of each", async () => {
    const { socket, state, conflists } = machine.node.paths;
    const ranges = [[{ subnet: "10.134.0.0/24" }], [{ subnet: "2001:db8:134::/64" }]];
    const ipam = { type: "cocoon-ipam", socket, spool: join(state, "spool"), ranges };
    const plugins = [{ type: "bridge", bridge: "dual0", isGateway: true, ipam }];
    const conflist = { cniVersion: "1.0.0", name: "dual", plugins };
    const path = join(conflists, "10-dual.conflist");
    const pod = { name: "dual", uid: "dual" };
    await writeFile(path, JSON.stringify(conflist));
    try {
      await runtime.untilNetwork("dual");
      const addresses = await kubelet.run(pod);
      expect(addresses).toEqual([
        expect.stringMatching(/^10\.134\.0\./),
        expect.stringMatching(/^2001:db8:134::/),
      ]);
      for (const ip of addresses) await ping(ip);
      await kubelet.remove(pod);
    } finally {
      await rm(path);
      await runtime.untilNetwork("cocoon-net");
    }
    expect(await addressesInUse()).toEqual([]);
  });

  test("pods end while no broker runs, and new ones wait for it", async () => {
    const [ending, coming] = [crowd("ending", 4), crowd("coming", 4)];
    await runAll(ending);
    await broker.kill();
    await removeAll(ending);
    const [addresses] = await Promise.all([runAll(coming), broker.start()]);
    expect(await addressesInUse()).toEqual(addresses.toSorted());
    await removeAll(coming);
  });

  const many = `${CROWD} at once, with containerd and the broker killed among them`;
  test(many, { timeout: CROWD_LIMIT_MS }, async () => {
    const pods = crowd("one-of-many", CROWD);
    const [addresses] = await Promise.all([runAll(pods), killBoth()]);
    expect(new Set(addresses).size).toBe(CROWD);
    // What a killed containerd has left keeps its address, too.
    expect(await addressesInUse()).toEqual(expect.arrayContaining([...addresses]));
    await removeAll(pods);
    const left = await addressesInUse();
    expect(addresses.filter((ip) => left.includes(ip))).toEqual([]);
  });

  async function killBoth(): Promise<void> {
    await waitFor(async () => (await machine.pods()).size >= BEFORE_THE_KILL, {
      what: "the first pods",
    });
    await Promise.all([broker.kill(), runtime.kill()]);
    await broker.start();
    await runtime.start();
  }
}

const crowd = (name: string, count: number): readonly Pod[] =>
  Array.from({ length: count }, (_, number) => `${name}-${number}`).map((each) => ({
    name: each,
    uid: each,
  }));
