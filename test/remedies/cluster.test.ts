// The remedies of nodes in a cluster, of store check, and of the cluster's page.

import { join } from "node:path";
import { expect } from "vitest";
import { Health } from "#broker/telemetry/health.ts";
import { listProblems } from "#broker/telemetry/problems.ts";
import { OPERATOR_TOKEN_FILE } from "#api/server-files.ts";
import { datagram } from "#test/e2e/vm-frames.ts";
import { deleteKey } from "#test/kit/central-server.ts";
import { client } from "#test/kit/client-packet.ts";
import { openVms } from "#test/kit/guest-wire.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { followRemedy } from "#test/kit/remedies.ts";
import { COCOON_NET } from "#test/kit/broker-process.ts";
import { startEtcd } from "#test/kit/etcd-server.ts";
import { DOCTOR, scenarios, sh, stagedNode } from "./stage.ts";

const statusOf = async (node: LocalNode) =>
  JSON.parse((await node.tryCocoonNet("status", "-o", "json")).stdout);

async function twoNodes(flags: readonly string[] = []) {
  const cluster = await localCluster("etcd", [[], flags]);
  const [one, two] = [cluster.nodes[0]!, cluster.nodes[1]!];
  const env = ["env", "ETCDCTL_API=3", `ETCDCTL_ENDPOINTS=${new URL(cluster.store.url).host}`];
  const etcdctl = (...words: string[]) => cluster.site.exec([...env, "etcdctl", ...words]);
  const copied = (ip: string) =>
    expect.poll(() => etcdctl("get", `/cocoon-net/pool/${ip}`)).toContain("node-1");
  return { ...cluster, one, two, etcdctl, copied };
}

scenarios({
  async "a VM sends from another node's address"() {
    await using cluster = await twoNodes();
    const { one, two, etcdctl } = cluster;
    await using old = openVms(one);
    await using vms = openVms(two);
    await one.cocoonNet("vm", "set", "db-1", "--mac", client(1));
    const ip = await old.boot(client(1));
    await cluster.copied(ip);
    const sending = (mac: ReturnType<typeof client>, source: string) => async () => {
      vms.plug(mac).send(datagram(mac, source));
      return (await statusOf(two)).problems;
    };
    // Another VM gets no command, because each would be refused.
    await expect
      .poll(sending(client(2), ip))
      .toMatchObject([{ why: expect.stringContaining("the cluster's range"), commands: [] }]);
    old.unplug(client(1));
    // The name moves all of the VM's addresses.
    await expect
      .poll(async () => JSON.stringify(await sending(client(1), ip)()))
      .toContain("cocoon-net move db-1 --to");
    await followRemedy(two, "follow/stranded", { from: sending(client(1), ip) });
    expect(await two.leaseOf(ip)).toMatchObject({ mac: client(1) });

    const config = JSON.parse(await etcdctl("get", "--print-value-only", "/cocoon-net/config"));
    await etcdctl("put", "/cocoon-net/config", JSON.stringify({ ...config, routes: false }));
    await followRemedy(two, "unrouted-addresses");

    // The new node is lost, and so is the store's record of the moved address.
    await two.broker.stop();
    await two.plug("down");
    await one.broker.stop();
    for (const key of (await etcdctl("get", "--prefix", "--keys-only", "/cocoon-net/")).split("\n"))
      if (key.includes(ip) || key.endsWith("-32"))
        await deleteKey(cluster.site, cluster.store, key);
    await one.broker.start();
    await followRemedy(one, "missing-addresses");
  },

  async "a move is stuck, because the old node is down"() {
    await using cluster = await twoNodes();
    const { one, two, etcdctl } = cluster;
    await using vms = openVms(one);
    const ip = await vms.boot(client(1));
    await cluster.copied(ip);
    process.kill(one.broker.pid(), "SIGSTOP");
    const key = `/cocoon-net/moves/${ip}`;
    const record = () => etcdctl("get", "--print-value-only", key);
    {
      await using _move = two.startCocoonNet("move", ip, "--to", "node-2");
      await expect.poll(record).toContain("releasing");
    }
    const late = { ...JSON.parse(await record()), since: "2026-01-01T00:00:00Z" };
    await etcdctl("put", key, JSON.stringify(late));
    const first = async () => process.kill(one.broker.pid(), "SIGCONT");
    await followRemedy(two, "moves", { first });
    expect(await two.leaseOf(ip)).toMatchObject({ mac: client(1) });
  },

  async "an interrupted move waits for a silent node after a pause"() {
    await using cluster = await twoNodes();
    const { one, two } = cluster;
    await using vms = openVms(one);
    const ip = await vms.boot(client(1));
    await cluster.copied(ip);
    process.kill(two.broker.pid(), "SIGSTOP");
    {
      await using _move = one.startCocoonNet("move", ip, "--to", "node-2");
      await expect.poll(() => one.broker.logs()).toContain(`${ip} went to node node-2`);
    }
    await one.broker.stop();
    await one.cocoonNet("reclaim", "pause");
    process.kill(two.broker.pid(), "SIGCONT");
    await followRemedy(two, "restored-store");
    await expect.poll(() => two.leaseOf(ip)).toMatchObject({ mac: client(1) });
  },

  async "the store is down, and a VM's address cannot be fetched"() {
    await using cluster = await twoNodes(["--follow"]);
    const { one, two, store } = cluster;
    const reserved = await one.cocoonNet("reserve", "--vm", "web", "--cluster", "-o", "json");
    await two.cocoonNet("vm", "set", "web", "--mac", client(1));
    await expect.poll(() => two.cocoonNet("reserve", "--list")).toContain("elsewhere");
    await store.kill();
    await using vms = openVms(two);
    await vms.boot(client(1));
    const shows = "no store answers";
    await one.broker.stop();
    await one.broker.start();
    await followRemedy(one, "cluster", { shows });
    await followRemedy(one, "cluster/no-member", { from: DOCTOR, shows });
    // No test waits five minutes, so the real status is listed again with a longer lag.
    const { pool, forecast, cluster: member } = await statusOf(two);
    const sources = { pool, forecast, health: new Health(), cluster: { ...member, lag: 301 } };
    const rest = { isGrowing: true, refused: [], changed: [], history: undefined, disk: undefined };
    const enlarge = { next: "", commands: [] };
    const from = async () => listProblems({ ...sources, ...rest, enlarge, now: 0 });
    await followRemedy(two, "store-behind", { from, shows });

    async function first() {
      await store.start();
      for (const node of [one, two])
        await expect.poll(async () => (await statusOf(node)).cluster.member).toBe(true);
    }
    expect(await followRemedy(two, "follow/failed", { first })).toContain(JSON.parse(reserved).ip);
  },

  async "a drained node, a foreign route, two reservations and a full pool"() {
    await using cluster = await twoNodes();
    const { one, two, etcdctl } = cluster;
    const { subnet } = (await statusOf(two)).pool;
    await sh(one, `ip route replace ${subnet} via 192.0.2.1`);
    await followRemedy(one, "peer-routes/foreign-route", { shows: "via 192.0.2.1 " });

    await one.cocoonNet("reserve", "--vm", "db", "--cluster");
    await one.broker.stop();
    for (const key of (await etcdctl("get", "--prefix", "--keys-only", "/cocoon-net/")).split("\n"))
      if (key.endsWith("/db")) await deleteKey(cluster.site, cluster.store, key);
    await two.cocoonNet("reserve", "--vm", "db", "--cluster");
    await one.broker.start();
    await followRemedy(one, "cluster-reservations");

    await two.cocoonNet("node", "drain", "node-2");
    await followRemedy(two, "node-closed", { shows: /node-2 +Drain/ });
  },

  async "the cluster's page"() {
    await using cluster = await twoNodes();
    const { one, two, store } = cluster;
    await one.cocoonNet("adopt", "--pool-size", "1");
    await using vms = openVms(one);
    await vms.boot(client(1));
    const env = { ...one.env, COCOON_NET_SERVER: join(one.folder, "serve.sock") };
    const node = { ...one, env };
    const flags = ["--serve-socket", env.COCOON_NET_SERVER, "--web-addr", "127.0.0.1:8080"];
    await using server = one.startCocoonNet("serve", ...flags);
    await expect.poll(() => server.stderr()).toContain("web page:");
    const token = `Authorization: Bearer $(cat ${join(one.paths.state, "serve", OPERATOR_TOKEN_FILE)})`;
    const from = async () =>
      JSON.parse(await sh(one, `curl -s -H "${token}" http://127.0.0.1:8080/view`)).problems ?? [];
    await followRemedy(node, "page/node-full", { from, shows: "cocoon-net adopt --pool-size" });
    const pool = { kind: "IPPool", metadata: { name: "small" }, spec: { cidr: "10.7.0.0/24" } };
    const input = JSON.stringify({ apiVersion: "ipam.cocoonstack.io/v1alpha1", ...pool });
    await one.namespace.exec([COCOON_NET, "apply", "-f", "-"], { env, input });
    await one.namespace.exec([COCOON_NET, "claim", "small", "--length", "24"], { env });
    await followRemedy(node, "page/pool-full", { from, shows: /small.*100/ });
    await two.broker.stop();
    await followRemedy(node, "page/node-down", { from, shows: /Stopped|Suspect|Silent/ });
    await one.broker.stop();
    await followRemedy(node, "page/nodes-down", { from, shows: /node-1 +(?!Ready)\w/ });
    await store.kill();
    await followRemedy(node, "page/store", { from, shows: "no store answers" });
  },

  async "store check, and a node that joins a cluster"() {
    await using node = await stagedNode({ subnet: "10.94.0.0/30" });
    const at = [{ namespace: node.namespace, ip: "127.0.0.1" }];
    await using etcd = await startEtcd({ at, flags: ["--quota-backend-bytes", "400000"] });
    const { address } = etcd.members[0];
    await node.configure(`store: etcd://${address}`);
    const from = "store check";
    const blanks = { "<name>": "local", "<cidr>": "10.94.0.0/24", "<length>": "30" };
    await followRemedy(node, "cluster/missing", { from, blanks });
    await followRemedy(node, "cluster/no-store", { from: DOCTOR });
    await expect.poll(async () => (await node.status()).cluster?.member).toBe(true);
    await sh(node, `ETCDCTL_API=3 etcdctl --endpoints ${address} del /cocoon-net/recovery`);
    await followRemedy(node, "enlarge/cluster", { code: "pool-full" });

    const shell = (command: string) =>
      sh(node, `export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=${address}; ${command}`);
    await shell("while head -c 60000 /dev/zero | tr '\\0' x | etcdctl put /big; do :; done");
    const first = () =>
      shell(`etcdctl compact $(etcdctl endpoint status -w fields | sed -n 's/"Revision" : //p')
        etcdctl defrag`);
    await followRemedy(node, "alarms", { from, first, shell });
    await node.expectUndisturbed();
  },
});
