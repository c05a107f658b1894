// A migrated VM sends to its old gateway's MAC before it learns the new one. The bridge floods those frames, and conntrack records them.

import { expect, test } from "vitest";
import { macFromBytes } from "#core/address/address.ts";
import { mac } from "#test/core/lease-fixtures.ts";
import { ROUTER } from "#test/demo/site.ts";
import { localCluster } from "#test/kit/local-cluster.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { announce, runVm } from "#test/kit/running-vm.ts";
import { openTap } from "#test/kit/tap.ts";
import { addPod } from "./runtime.ts";

test("a VM that has sent to its old gateway, or missed the new one, gets its way out", async () => {
  await using undo = new AsyncDisposableStack();
  const { nodes } = undo.use(await localCluster("etcd", [[], ["--follow"]]));
  const [one, two] = [nodes[0]!, nodes[1]!];
  const net = undo.use(await namespaces("pod"));
  await addPod(two, { id: "pod", namespace: net.pod });
  const [first, second] = [undo.use(await runVm(one, mac(1))), undo.use(await runVm(one, mac(2)))];
  for (const vm of [first, second]) expect(await vm.reaches(ROUTER)).toBe(true);
  // The subnet has its NAT rule on node-2 from now on. The router has no route to it.
  first[Symbol.dispose]();
  await two.cocoonNet("move", first.ip, "--to", "node-2");

  process.kill(two.broker.pid(), "SIGSTOP");
  undo.defer(() => void process.kill(two.broker.pid(), "SIGCONT"));
  const old = second.resumeOn(two);
  const flows = () => two.namespace.exec(["cat", "/proc/net/nf_conntrack"]);
  await expect
    .poll(() => second.reaches(ROUTER, 20).then(flows))
    .toContain(`src=${ROUTER} dst=${second.ip} `);
  process.kill(two.broker.pid(), "SIGCONT");
  old[Symbol.dispose]();
  expect(await second.reaches(ROUTER)).toBe(true);

  // The announcements go to a tap that the VM leaves without reading them.
  {
    using left = openTap(two);
    const nextDestination = () => {
      const frame = left.receive();
      if (frame === undefined) announce(left, mac(1));
      return frame && macFromBytes(frame.subarray(0, 6));
    };
    await expect.poll(nextDestination, { interval: 50 }).toBe(mac(1));
  }
  first.resumeOn(two);
  expect(await first.reaches(ROUTER)).toBe(true);
});
