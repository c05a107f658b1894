// A real node in the middle of an incident: a pod that is gone, a pod and VMs that run, and a pool that has been filling for days.

import { join } from "node:path";
import { SegmentWriter } from "#broker/history/segments.ts";
import { DAY, HOUR } from "#core/time.ts";
import { COCOON_IPAM } from "#test/kit/broker-process.ts";
import { client } from "#test/kit/client-packet.ts";
import { type NetworkNamespace, joinByVeth, namespaces } from "#test/kit/namespaces.ts";
import type { Node } from "#test/kit/node.ts";
import { addressOf, callEnvironment, confText } from "#test/kit/plugin-call.ts";
import { runPlugin } from "#test/kit/plugin-process.ts";
import { type ServingSetting, startNode } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";

/** The VM that finds the pool full. */
export const LATE_VM = { mac: client(99), port: "tap-late", name: "late-vm" };

/** Named pods, each with a namespace and a port on the bridge. Otherwise the broker would release them during a slow run. */
export async function openPods(node: Node) {
  const undo = new AsyncDisposableStack();
  const pods = new Map<string, NetworkNamespace>();
  const [{ mtu }] = JSON.parse(await node.namespace.exec(["ip", "-j", "link", "show", "cni0"]));
  let ports = 0;
  function callFor(verb: "ADD" | "DEL", name: string) {
    const call = { verb, id: Buffer.from(name).toString("hex").padEnd(64, "0").slice(0, 64) };
    const CNI_ARGS = `IgnoreUnknown=1;K8S_POD_NAMESPACE=shop;K8S_POD_NAME=${name}`;
    return runPlugin(COCOON_IPAM, {
      env: { ...callEnvironment(pods.get(name)!.path, call), CNI_ARGS },
      stdin: confText(node, call),
    });
  }
  return {
    async add(name: string) {
      const { pod } = undo.use(await namespaces("pod"));
      pods.set(name, pod);
      const port = `veth-pod${ports++}`;
      await joinByVeth(
        { namespace: node.namespace, link: port, bridge: "cni0" },
        { namespace: pod, link: "eth0" },
      );
      // The bridge plugin gives both ends the network's MTU.
      await node.namespace.exec(["ip", "link", "set", port, "mtu", String(mtu)]);
      await pod.exec(["ip", "link", "set", "eth0", "mtu", String(mtu)]);
      const ip = addressOf(await callFor("ADD", name));
      await pod.exec(["ip", "address", "add", ip, "dev", "eth0"]);
      return ip;
    },
    async remove(name: string, ip: string) {
      await pods.get(name)!.exec(["ip", "address", "del", `${ip}/32`, "dev", "eth0"]);
      await callFor("DEL", name);
      await pods.get(name)!.exec(["ip", "link", "del", "eth0"]);
    },
    [Symbol.asyncDispose]: () => undo.disposeAsync(),
  };
}

/** No test can wait for days, so the earlier samples are written beforehand: one more address every twelve hours. */
async function writeEarlierUse({ paths }: Node) {
  const retention = { folder: join(paths.state, "history"), maxBytes: 2 ** 26, maxAge: 30 * DAY };
  const now = Date.now();
  const samples = Array.from({ length: 9 }, (_, used) => ({
    at: now - (9 - used) * 12 * HOUR,
    used,
    size: 13,
  }));
  await new SegmentWriter(retention, "use").append(samples, now);
}

/** Of the 13 addresses of 172.20.7.0/28, shop/db-0 and eight VMs hold nine. shop/backup-7 held `past.ip` at `past.at`. */
export async function stageNode(setting: ServingSetting = {}) {
  await using undo = new AsyncDisposableStack();
  const node = undo.use(
    await startNode({ subnet: "172.20.7.0/28", prepare: writeEarlierUse, ...setting }),
  );
  const pods = undo.use(await openPods(node));
  const ip = await pods.add("backup-7");
  const past = { ip, at: (await node.lease(ip))?.since ?? 0 };
  const db = await pods.add("db-0");
  for (let vm = 1; vm <= 8; vm++) await node.vms.boot(client(vm));
  await pods.remove("backup-7", ip);
  const held = undo.move();
  return {
    node,
    pods,
    past,
    db,
    /** Takes the last addresses, including `past.ip`, and has LATE_VM refused. */
    async fill() {
      for (let vm = 9; vm <= 12; vm++) await node.vms.boot(client(vm));
      const { mac, port, name } = LATE_VM;
      node.vms.plug(mac, port);
      await node.vms.send({ type: "discover", mac, more: { 12: [...Buffer.from(name)] } });
      await waitFor(async () => (await node.status()).problems?.some((one) => one.mac === mac), {
        what: "the refusal",
      });
    },
    [Symbol.asyncDispose]: () => held.disposeAsync(),
  };
}
