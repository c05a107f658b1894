// The life of a two-node cluster, with the commands of docs/kubernetes.md as printed. Each test builds on the one before.

import { readFileSync } from "node:fs";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { packageVersion } from "#packaging/package.ts";
import { wrongIpv6Paths } from "./dual-stack.ts";
import { ADDRESSES, type Lab, type NodeName, openLab } from "./lab.ts";
import { joinBehindRouter } from "./routed-node.ts";
import {
  IPV6_PORTS,
  addressesOf,
  ask,
  podOn,
  startOutsideServer,
  startPods,
  startVm,
  wrongPaths,
} from "./traffic.ts";
import { startKubelet } from "./worker.ts";

const PAGE = readFileSync(new URL("../../../docs/kubernetes.md", import.meta.url), "utf8");
const BROKERS = "-n kube-system -l app.kubernetes.io/name=cocoon-net";
const STATUS = "curl -s --unix-socket /run/cocoon-net/broker.sock http://localhost/v1/status";
const COCOON_DAEMON = `const { startCocoonDaemon } = await import("${new URL("../../kit/cocoon-daemon.ts", import.meta.url).href}");
  (await startCocoonDaemon("/var/lib/cocoon/run/cocoond.sock")).add("db1", "database")`;

/** The first shell block under a heading. */
function commandsOf(heading: string): string {
  const block = new RegExp(`^## ${heading}\\n.*?^\`\`\`sh\\n(.*?)^\`\`\``, "ms").exec(PAGE)?.[1];
  if (block === undefined) throw new Error(`docs/kubernetes.md has no commands under ${heading}`);
  return block;
}

const eventually = <Value>(look: () => Promise<Value>) =>
  expect.poll(look, { interval: 1_000, timeout: 120_000 });

/** `runtime` gives a folder of test/setup/containerd.sh, whose containerd asks the plugins for STATUS. */
export function testClusterLife(runtime?: () => Promise<string>, hasIpv6 = false): void {
  let lab: Lab;
  let failed = "";
  const vms: Record<string, string> = {};

  const field = (object: string, path: string) =>
    lab.kubectl(`get ${object} -o 'jsonpath={${path}}'`);
  const readiness = (node: NodeName) =>
    field(`node ${node}`, '.status.conditions[?(@.type=="Ready")].status');
  const rangeOf = (node: NodeName) => lab.podCidr(node);
  const brokerOn = (node: NodeName) =>
    field(`pods ${BROKERS} --field-selector spec.nodeName=${node}`, ".items[*].metadata.name");
  const serves = async (node: NodeName) =>
    (await lab.node(node).trySh("curl -sf http://127.0.0.1:9092/readyz")).code === 0;
  const cocoonNet = async (node: NodeName, command: string) =>
    (
      await lab.control.trySh(
        `kubectl -n kube-system exec ${await brokerOn(node)} -c broker -- cocoon-net ${command}`,
      )
    ).stdout;
  const podsRun = () => lab.kubectl("wait --for=condition=Ready pods --all --timeout=170s");
  const startVms = async () => {
    for (const node of ["one", "two"] as const)
      vms[`vm-${node}`] = await startVm(lab, node, `vm-${node}`);
  };
  const brokenPaths = async () => [
    ...(await wrongPaths(lab, vms)),
    ...(hasIpv6 ? await wrongIpv6Paths(lab) : []),
  ];
  const disable = async (node: NodeName) => {
    await lab.kubectl(`label node ${node} cocoon-net/disabled=true`);
    await eventually(() => brokerOn(node)).toBe("");
  };

  beforeAll(async () => {
    lab = await openLab(await runtime?.(), hasIpv6);
    await startOutsideServer(lab);
  });
  afterAll(() => lab?.[Symbol.asyncDispose]());
  beforeEach(({ task, onTestFailed }) => {
    if (failed !== "") throw new Error(`not run, because this failed: ${failed}`);
    onTestFailed(async () => {
      failed = task.name;
      process.stderr.write(await lab.describe());
    });
  });

  test("one command makes a bare node Ready, with read rights only", async () => {
    await lab.powerOn("one", "iptables");
    await eventually(() => readiness("one")).toBe("False");
    await lab.control.sh(commandsOf("Install"));
    await eventually(() => readiness("one")).toBe("True");
    const pool = JSON.parse(await lab.node("one").sh("cat /var/lib/cocoon/net/pool.json"));
    expect(pool.subnet).toBe(await rangeOf("one"));
    expect(pool.ipv6Prefix ?? "").toBe(await lab.podCidr("one", 6));
    const rights = await lab.kubectl(
      "auth can-i --list --as system:serviceaccount:kube-system:cocoon-net",
    );
    expect(rights).toMatch(/^nodes .*\[list watch\]$/m);
    expect(rights).not.toMatch(/update|patch|delete|secrets/);
  });

  test("a late node needs nothing, and all traffic keeps its source address", async () => {
    await lab.powerOn("two", "nftables");
    await eventually(() => readiness("two")).toBe("True");
    await startPods(lab);
    await startVms();
    await podsRun();
    await eventually(brokenPaths).toEqual([]);
    expect(await lab.control.sh(commandsOf("Check a node"))).not.toMatch(/^problem|systemctl/m);
  });

  test("a third node behind a router names the routes that it needs, and works with them", () =>
    joinBehindRouter(lab));

  test("the pod reads VM names from Cocoon's socket, and its hints name kubectl", async () => {
    await lab.node("one").service("cocoon", `$LAB_NODE --input-type=module -e '${COCOON_DAEMON}'`);
    await startVm(lab, "one", "cocoon-db1");
    await eventually(() => cocoonNet("one", "leases")).toContain("database");
    await lab.node("one").sh("ip link delete cocoon-db1");

    const one = lab.node("one");
    const pool = "/var/lib/cocoon/net/pool.json";
    await one.sh(`cp ${pool} /run/pool.json; sed -i 's/10\\.88\\./10.89./' ${pool}`);
    await eventually(() => one.sh(STATUS)).toContain(`delete pod ${await brokerOn("one")}`);
    await one.sh(`cp /run/pool.json ${pool}`);
  });

  test("a broker starts and is ready while a pod's hostPort takes the metrics port", async () => {
    await lab.kubectl("apply -f -", podOn("two", "kafka", [{ containerPort: 80, hostPort: 9092 }]));
    await eventually(() => ask(lab, "two", "127.0.0.1:9092")).toContain("kafka saw");
    await lab.kubectl(`delete pod -n kube-system ${await brokerOn("two")}`);
    await eventually(() =>
      field(`pods ${BROKERS}`, ".items[*].status.containerStatuses[0].ready"),
    ).toBe("true true");
    await lab.kubectl("delete pod kafka");
  });

  test("a rolling upgrade loses no packet and no address", async () => {
    const image = `docker.io/library/cocoon-net`;
    for (const node of ["one", "two"] as const)
      await lab.node(node).sh(`ctr -n k8s.io image tag ${image}:${packageVersion()} ${image}:next`);
    const before = await addressesOf(lab);
    await lab.node("one").service("ping", `ip netns exec vm-one ping -i 0.2 ${before["pod-two"]}`);
    await lab.control.sh(
      "sed -i 's/newTag: [^ ]*/newTag: next/' deploy/node/local/kustomization.yaml",
    );
    await lab.control.sh(`OVERLAY=local; ${commandsOf("Upgrade")}`);
    await lab.node("one").signal("ping", "KILL");
    const answered =
      (await lab.node("one").sh("cat /var/log/ping.log")).match(/(?<=icmp_seq=)\d+(?= ttl)/g) ?? [];
    expect(answered.length).toBeGreaterThan(10);
    expect(answered.map(Number)).toEqual(answered.map((_, index) => index + 1));
    expect(await field(`pods ${BROKERS}`, ".items[*].spec.containers[0].image")).toBe(
      `${image}:next ${image}:next`,
    );
    expect(await addressesOf(lab)).toEqual(before);
    expect(await cocoonNet("two", "leases")).toContain(`${before["pod-two"]} `);
  });

  test("without the API server, a broker restarts, allocates and keeps its routes", async () => {
    const { processId } = JSON.parse(await cocoonNet("one", "status -o json"));
    await lab.control.signal("api-server", "STOP");
    try {
      await lab.node("one").sh(`kill -KILL ${processId}`);
      const ip = await startVm(lab, "one", "vm-new-0ne", 170);
      expect(await ask(lab, "vm-two", ip)).toBe(`vm-new-0ne saw ${vms["vm-two"]}`);
    } finally {
      await lab.control.signal("api-server", "CONT");
    }
  });

  test("a node stays Ready while its broker is stopped", async () => {
    await disable("one");
    const status = await lab.node("one").trySh(`export CNI_COMMAND=STATUS CNI_PATH=/opt/cni/bin
      $LAB_NODE -p 'JSON.stringify({ ...JSON.parse(fs.readFileSync(0)).plugins[0], name: "n", cniVersion: "1.1.0" })' \
        </etc/cni/net.d/29-cocoon-net.conflist | /opt/cni/bin/cocoon-ipam`);
    expect(status).toMatchObject({ code: 0, stdout: "" });
    if (runtime === undefined) return;
    // The kubelet asks the runtime every 5 s, and renews its lease every 10 s.
    for (let renewals = 0; renewals < 3; renewals++) {
      const renewed = () => field("lease one -n kube-node-lease", ".spec.renewTime");
      await eventually(renewed).not.toBe(await renewed());
      expect(await readiness("one")).toBe("True");
    }
  });

  test("after a reboot in either order, and with the other proxy mode, all traffic flows", async () => {
    const before = { ...vms };
    await lab.kubectl("delete pod web-two pod-two");
    await disable("two");
    await Promise.all([lab.powerOn("one", "nftables"), lab.powerOn("two", "iptables")]);
    // The boot gate holds node two back with every runtime.
    await eventually(() => field("node two", ".status.conditions[*].message")).toContain(
      "cni plugin not initialized",
    );
    await lab.kubectl("label node two cocoon-net/disabled-");
    await eventually(() => readiness("two")).toBe("True");
    expect(await serves("two")).toBe(true);
    // Node one has Cocoon and so no gate. It has pods and no broker. STATUS holds the pods back; without it they create the bridge.
    if (runtime === undefined)
      await eventually(() => lab.node("one").sh("ip link show master cni0")).toContain("veth");
    else
      await eventually(() => field("node one", ".status.conditions[*].message")).toContain(
        "network not ready",
      );
    await lab.kubectl("label node one cocoon-net/disabled-");
    // Node two has its broker and no pods.
    await startPods(lab);
    await eventually(() => serves("one")).toBe(true);
    await startVms();
    expect(vms).toEqual(before);
    await eventually(brokenPaths).toEqual([]);
  });

  test("a deleted Node stops allocating, loses its route, and returns with its new range", async () => {
    const old = await rangeOf("two");
    const routes = () => lab.node("one").sh(`ip route show via ${ADDRESSES.two}`);
    expect(await routes()).toContain(old);
    await lab.kubectl("delete pod web-two pod-two");
    await lab.kubectl("delete node two");
    await eventually(routes).toBe("");
    await eventually(() => lab.node("two").sh(STATUS)).toContain("the Node two does not exist");
    expect(await startVm(lab, "two", "vm-new-tw0", 3)).toBe("");

    await lab.node("two").signal("kubelet", "KILL");
    await startKubelet(lab.node("two"), ADDRESSES.two, hasIpv6);
    await eventually(() => cocoonNet("two", "status")).toContain(`but the pool is ${old}`);
    await lab.node("two").sh("ip link delete vm-two; ip link delete vm-new-tw0");
    await cocoonNet("two", `leases --force --forget ${vms["vm-two"]}`);
    const range = await rangeOf("two");
    await eventually(() => lab.node("two").sh("ip address show cni0")).toContain(
      range.replace(".0/", ".1/"),
    );
    await lab.kubectl("apply -f -", podOn("two", "pod-two"));
    await podsRun();
    const at = await addressesOf(lab);
    await eventually(() => ask(lab, "pod-two", at["pod-one"] ?? "")).toBe(
      `pod-one saw ${at["pod-two"]}`,
    );
    if (!hasIpv6) return;
    const at6 = await addressesOf(lab, 6);
    await eventually(() => ask(lab, "pod-two", `[${at6["pod-one"]}]:${IPV6_PORTS.server}`)).toBe(
      `pod-one saw [${at6["pod-two"]}]`,
    );
  });

  test("removal leaves only the standard plugins", async () => {
    await lab.kubectl("delete pods --all");
    await lab.node("one").sh("ip link delete vm-one; rm /var/lib/cocoon/run/cocoond.sock");
    for (const node of ["one", "two"] as const)
      await eventually(() => lab.node(node).sh("ip link show master cni0")).toBe("");
    await lab.control.sh(commandsOf("Remove"));
    for (const node of ["one", "two"] as const) {
      const machine = lab.node(node);
      const files = await machine.sh(
        "find /etc/cni /opt/cni /var/lib/cocoon /run/cocoon-net ! -type d",
      );
      expect(files.trim().split("\n").toSorted()).toEqual(
        ["bandwidth", "bridge", "loopback", "portmap"].map((name) => `/opt/cni/bin/${name}`),
      );
      expect(
        await machine.sh("ip -4 address; ip route; iptables-save; ip6tables-save; nft list tables"),
      ).not.toMatch(/cni0|cocoon|via 192\.0\.2\.1\d/i);
      expect(await machine.sh("ip -6 address; ip -6 route")).not.toContain("fd00:88");
    }
    // teardown deletes only a bridge that the broker made. On node one, the waiting pods may have made it.
    expect(await lab.node("two").sh("ip link")).not.toContain("cni0");
    expect(
      await lab.kubectl(
        "get daemonsets,serviceaccounts,clusterroles,clusterrolebindings -A -o name",
      ),
    ).not.toContain("cocoon");
  });
}
