// A VM with a real IP stack behind a tap. This process copies its frames, as a hypervisor does.

import { namespaces } from "#test/kit/namespaces.ts";
import type { ServingNode } from "#test/kit/serving-node.ts";
import { openTap } from "#test/kit/tap.ts";
import type { Guest } from "./cut-off.ts";
import { bindGuest } from "./dhcp-clients.ts";

export async function startTapGuest(node: ServingNode, name: string, mac: string) {
  await using undo = new AsyncDisposableStack();
  const { vm: namespace } = undo.use(await namespaces("vm"));
  await node.cocoonNet("vm", "set", name, "--mac", mac);
  await namespace.exec(["ip", "link", "add", "eth0", "address", mac, "up", "type", "bridge"]);
  const outer = undo.use(openTap(node, `tap-${name}`));
  const inner = undo.use(openTap({ namespace, bridge: "eth0" }));
  const hypervisor = { isPaused: false };
  const copy = (from: typeof outer, to: typeof outer) => {
    for (let frame = from.receive(); frame !== undefined; frame = from.receive()) to.send(frame);
  };
  const timer = setInterval(
    () => hypervisor.isPaused || (copy(outer, inner), copy(inner, outer)),
    4,
  );
  undo.defer(() => clearInterval(timer));
  const client = undo.use(await bindGuest("udhcpc", { namespace, mac }, node.folder));
  const guest: Guest = { name, mac, namespace, port: outer.name, ip: await client.address() };
  const kept = undo.move();
  return { ...guest, hypervisor, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}
