// Every write of the keys that a node publishes: its name, address, set-up and departed VMs.

import { expect, test } from "vitest";
import { mac } from "#test/core/lease-fixtures.ts";
import { localCluster } from "#test/kit/local-cluster.ts";
import { runVm } from "#test/kit/running-vm.ts";
import { oneOf } from "#test/kit/sweep.ts";
import type { Printed } from "./store-observer.ts";

const OBSERVER = new URL("store-observer.ts", import.meta.url).pathname;

/** Without random IDs and settings. */
function summary([key, value]: Printed): string {
  if (value === undefined) return "deleted";
  if (key.includes("names/")) return Object.keys(JSON.parse(value)).join();
  if (!key.includes("setups/")) return value;
  return `part ${key.split("/").at(-1)}: ${value.split('"holder"').length - 1} records`;
}

test.each(oneOf(["etcd", "redis"]))(
  "a node on %s writes each key only when it must",
  async (kind) => {
    await using cluster = await localCluster(kind, [[]]);
    const node = cluster.nodes[0]!;
    await using observer = cluster.site.spawn([process.execPath, OBSERVER, cluster.store.url]);
    const expected: Record<string, string[]> = { names: [], peers: [], setups: [], departures: [] };
    function written() {
      const lines = observer.stdout().split("\n").slice(0, -1);
      const changes = lines.map((line): Printed => JSON.parse(line));
      const under = (name: string) => changes.filter(([key]) => key.startsWith(`guards/${name}/`));
      return Object.fromEntries(
        Object.keys(expected).map((name) => [name, under(name).map(summary).toSorted()]),
      );
    }
    /** The whole history is compared, so a needless write fails the next step. */
    async function writes(more: Record<string, string | string[]>) {
      for (const [name, value] of Object.entries(more)) expected[name]!.push(...[value].flat());
      for (const values of Object.values(expected)) values.sort();
      await expect.poll(written).toEqual(expected);
    }
    const names = "instance,bootId";
    const closing = "part 11: 0 records";
    const peer = (networks: string[]) =>
      JSON.stringify({ epoch: 1, address: "192.0.2.11", networks });

    await writes({ names, peers: peer([]), setups: ["part 0: 0 records", closing] });
    await node.cocoonNet("reserve", "--mac", mac(9));
    await writes({ setups: "part 1: 1 records" });

    using vm = await runVm(node, mac(1));
    vm[Symbol.dispose]();
    await writes({ departures: JSON.stringify({ vms: { [mac(1)]: vm.ip } }) });
    vm.resumeOn(node);
    await writes({ departures: "deleted" });

    await node.namespace.exec(["ip", "address", "add", "10.94.15.7/24", "dev", "eth0"]);
    await writes({ peers: peer(["10.94.15.0/24"]) });
    observer.write("guards/peers/node-1\n");
    expected["peers"]!.push("deleted");
    await writes({ peers: peer(["10.94.15.0/24"]) });

    // The node registers again.
    observer.write("sessions/node-1\n");
    await writes({ names, setups: ["part 0: 0 records", "part 1: 1 records", closing] });
    await node.broker.stop();
    await node.broker.start();
    await writes({ names, setups: ["part 0: 1 records", "deleted", closing] });
    await node.cocoonNet("reserve", "--mac", mac(8));
    await writes({ setups: "part 1: 1 records" });
  },
);
