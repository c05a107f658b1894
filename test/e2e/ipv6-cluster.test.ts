// A running cluster on platform local gets an IPv6 prefix. Its network has no IPv6 addresses.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { joinSite } from "#test/demo/site.ts";
import { centralServers } from "#test/kit/central-server.ts";
import { type LocalNode, asCocoonVm, localCluster } from "#test/kit/local-cluster.ts";
import { type NetworkNamespace, namespaces } from "#test/kit/namespaces.ts";
import { oneOf } from "#test/kit/sweep.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { callBridge, reaches, waitForIpv6 } from "./ipv6-pods.ts";
import { addPod } from "./runtime.ts";

const PREFIX = "fd00:94::/112";
const VM_ID = "ABCDEFGHIJKLMNOPQRSTUVWXYZ";

const routes = ({ namespace }: LocalNode) => namespace.exec(["ip", "-6", "route"]);
const routesShow = (node: LocalNode, text: string, wanted = true) =>
  waitFor(async () => (await routes(node)).includes(text) === wanted, {
    what: `the routes of ${node.name} to ${wanted ? "show" : "lack"} ${text}`,
  });

/** The twin of the node's nth address. */
async function twinsOn({ paths }: LocalNode): Promise<(nth: number) => string> {
  const { subnet } = JSON.parse(await readFile(join(paths.state, "pool.json"), "utf8"));
  return (nth) => ip(`fd00:94::${(Number(subnet.split(".")[2]) * 256 + nth).toString(16)}`);
}

test.each(oneOf(Object.keys(centralServers)))(
  "%s: the nodes route each other's twins, and a moved VM keeps both addresses",
  async (kind) => {
    await using cluster = await localCluster(kind, [[], []]);
    await using net = await namespaces("pod", "other", "before", "after", "third");
    const [one, two] = [cluster.nodes[0]!, cluster.nodes[1]!];
    const edit = (...flags: string[]) => one.tryCocoonNet("cluster", "edit", ...flags);
    for (const { namespace } of cluster.nodes)
      await namespace.exec(["ip6tables", "-P", "FORWARD", "DROP"]);

    expect((await edit("--ipv6-prefix", "fd00:94::/120")).stderr).toContain("too small");
    expect((await edit("--ipv6-prefix", PREFIX)).code).toBe(0);
    const [first, second] = [await twinsOn(one), await twinsOn(two)];
    await routesShow(one, `${second(0)}/120 via fe80:`);
    await routesShow(two, `${first(0)}/120 via fe80:`);
    const widened = await edit("--parent", "10.94.0.0/20,10.95.0.0/20");
    expect(widened.stderr).toContain("the same IPv6 addresses");

    for (const node of cluster.nodes) await waitForIpv6(node);
    await callBridge(one, "ADD", net.pod);
    await callBridge(two, "ADD", net.other);
    // Only the pod's own address gets an answer, so a masqueraded request would get none.
    const rule = `ip6tables -A INPUT ! -s ${first(2)} -p icmpv6 --icmpv6-type echo-request -j DROP`;
    await net.other.exec(rule.split(" "));
    await reaches(net.pod, second(2));

    const attach = async (node: LocalNode, namespace: NetworkNamespace) => {
      await addPod(node, { id: VM_ID, namespace: await asCocoonVm(node, namespace, VM_ID) });
      return namespace.exec(["ip", "-6", "address", "show", "scope", "global"]);
    };
    expect(await attach(one, net.before)).toContain(`${first(3)}/120`);
    await waitFor(
      async () =>
        (await two.cocoonNet("leases", "--cluster"))
          .split("\n")
          .some((line) => /^10\.94\.\d+\.3 /.test(line)),
      {
        what: "the lease in the store",
      },
    );
    await two.cocoonNet("move", VM_ID, "--to", "node-2");
    expect(await attach(two, net.after)).toContain(`${first(3)}/120`);
    await routesShow(one, `${first(3)} via fe80:`);
    await net.before.exec(["ip", "link", "del", "eth0"]);
    await reaches(net.pod, first(3));
    for (const node of cluster.nodes)
      await waitFor(async () => !/ipv6/i.test(JSON.stringify(await problemsOf(node))), {
        what: `${node.name} to have no IPv6 problem`,
      });

    // A new node has the prefix before its broker starts.
    const folder = join(cluster.folder, "n3");
    const { site, store } = cluster;
    const three = await joinSite({
      site,
      namespace: net.third,
      folder,
      index: 3,
      store: store.url,
    });
    const adopt = ["adopt", "--platform", "local", "--dry-run", "-o", "json"];
    expect(JSON.parse(await three.cocoonNet(...adopt)).pool.ipv6Prefix).toBe(PREFIX);
    const refused = await three.tryCocoonNet(...adopt, "--ipv6-prefix", "fd00:95::/64");
    expect(refused.stderr).toContain(`the cluster's IPv6 prefix is ${PREFIX}`);

    await edit("--ipv6-prefix", "none");
    for (const node of cluster.nodes) await routesShow(node, "fd00:94:", false);
  },
);

const problemsOf = async ({ broker }: LocalNode): Promise<unknown> =>
  Reflect.get(Object((await broker.ask("GET", "/v1/status")).body), "problems");
