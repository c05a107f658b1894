// Real brokers add and remove a block, move an address and drain a node. Their files, transactions, events and answers are recorded.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { preloading } from "#test/cloud-e2e/preloading.ts";
import { openVms } from "#test/kit/guest-wire.ts";
import { client } from "#test/kit/client-packet.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { recordText } from "#test/kit/record.ts";

const command = [...preloading(join(import.meta.dirname, "../kit/state-hooks.ts")), "daemon"];
const [BLOCK, OTHER] = ["10.94.207.0/24", "10.94.208.0/24"];

async function versions({ paths }: LocalNode, file: string) {
  const text = await readFile(join(paths.state, `${file}.versions`), "utf8");
  return text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
}

test("pool add, pool remove, a move and a drain go as recorded", async () => {
  await using cluster = await localCluster("etcd", [[], []], { parent: "10.94.0.0/16", command });
  const [one, two] = [cluster.nodes[0]!, cluster.nodes[1]!];
  await using vms = openVms(one);
  const answers: unknown[] = [];
  async function ask(node: LocalNode, method: string, path: string, body?: object) {
    answers.push([node.name, method, path, body, await node.broker.ask(method, path, body)]);
  }
  const add = (node: LocalNode, subnet: string) => ask(node, "POST", "/v1/pool/blocks", { subnet });
  const remove = (subnet: string) => ask(one, "POST", "/v1/pool/blocks/remove", { subnet });
  const isClosed = async () =>
    JSON.stringify(await one.broker.ask("GET", "/v1/status")).includes('"closed"');

  await add(one, BLOCK);
  await add(one, BLOCK);
  await expect.poll(() => two.via(BLOCK)).toBeDefined();
  await add(two, BLOCK);
  await add(one, OTHER);
  await remove(OTHER);
  await remove(OTHER);
  const ip = "10.94.207.9";
  await one.cocoonNet("reserve", ip, "--mac", client(1));
  await vms.boot(client(1));
  await remove(BLOCK);
  await one.cocoonNet("reserve", "--remove", ip);
  await remove(BLOCK);
  await add(one, BLOCK);
  await expect.poll(() => two.cocoonNet("leases", "--cluster")).toContain(ip);
  await two.cocoonNet("move", ip, "--to", "node-2");
  // A move's first record has the store's copy of the lease, which is a second behind.
  await expect.poll(() => two.cocoonNet("why", "--cluster", ip)).toMatch(/^mac /m);
  await two.cocoonNet("move", ip, "--to", "node-1");
  // The command waits until the VM has gone.
  await using drain = two.startCocoonNet("node", "drain", "node-1");
  await expect.poll(isClosed).toBe(true);
  await add(one, OTHER);
  await ask(one, "GET", "/readyz");
  await drain.stop();
  await two.cocoonNet("node", "drain", "node-1", "--undo");
  await expect.poll(isClosed).toBe(false);

  const transactions: unknown[] = [];
  const etcdctl = [
    "env",
    "ETCDCTL_API=3",
    "etcdctl",
    "--endpoints",
    new URL(cluster.store.url).host,
  ];
  await cluster.site.exec([...etcdctl, "put", "/cocoon-net/end", "end"]);
  await using watch = cluster.site.spawn(
    etcdctl.concat("watch --prefix /cocoon-net/ --rev 1 -w json".split(" ")),
  );
  await expect.poll(() => watch.stdout()).toMatch(new RegExp(`${btoa("/cocoon-net/end")}.*\n`));
  const changes = watch
    .stdout()
    .split("\n")
    .slice(0, -1)
    .flatMap((line) => JSON.parse(line).Events)
    .map(({ kv }) => ({ at: kv.mod_revision, key: atob(kv.key), value: atob(kv.value ?? "") }))
    .filter(({ key }) => /\/(cidrs|moves|subnets|operator)\//.test(key));
  for (const together of Map.groupBy(changes, ({ at }) => at).values())
    transactions.push(
      together.map(({ key, value }) => [key, value.startsWith("{") ? JSON.parse(value) : value]),
    );
  const sections: Record<string, unknown[]> = { answers, transactions };
  for (const node of [one, two]) {
    sections[`pool.json of ${node.name}`] = (await versions(node, "pool.json")).map(
      ({ ips, blocks, away }) => ({ ips: ips?.length, blocks, away }),
    );
    sections[`member.json of ${node.name}`] = await versions(node, "member.json");
    sections[`events of ${node.name}`] =
      node.broker.logs().match(/(?<="event":")(pool|address|node)\.\w+/g) ?? [];
  }
  await expect(recordText(sections)).toMatchFileSnapshot("recorded-runs.txt");
});
