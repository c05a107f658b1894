// Guests on the nodes of a cluster, and real TCP and UDP between them.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "vitest";
import { addPod, addressOf } from "#test/e2e/runtime.ts";
import type { LocalNode } from "#test/kit/local-cluster.ts";
import { type NetworkNamespace, namespaces } from "#test/kit/namespaces.ts";
import { type Tap, openTap } from "#test/kit/tap.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { shell } from "./guests.ts";
import { type Station, openStation, startProbe } from "./probes.ts";
import { type End, PORT, PROTOCOLS } from "./table.ts";
import { runUdhcpc } from "./udhcpc.ts";

type Guest = { readonly end: End; readonly station: Station };

/** The VM's own link never changes, so it keeps its ARP cache. Entries do not age, so only the broker can correct them. */
export async function startVm(undo: AsyncDisposableStack, node: LocalNode, mac: string) {
  const { vm } = undo.use(await namespaces("vm"));
  await shell(
    vm,
    `ip link add eth0 address ${mac} type bridge; ip link set eth0 gso_max_segs 1 up
    sysctl -qw net.ipv4.neigh.eth0.base_reachable_time_ms=36000000`,
  );
  const inner = undo.use(openTap({ namespace: vm, bridge: "eth0" }));
  let outer = openTap(node);
  const copy = (from: Tap, to: Tap): void => {
    for (let frame = from.receive(); frame !== undefined; frame = from.receive()) to.send(frame);
  };
  const relay = setInterval(() => {
    copy(inner, outer);
    copy(outer, inner);
  }, 2);
  undo.defer(() => {
    clearInterval(relay);
    outer[Symbol.dispose]();
  });
  const script = join(node.folder, `udhcpc-${mac}`);
  const bound = 'ip address add "$ip/$mask" dev eth0; ip route add default via "$router"';
  await writeFile(script, `#!/bin/sh -e\n[ "$1" = bound ] || exit 0\n${bound}\n`, { mode: 0o755 });
  await runUdhcpc(node.namespace, vm, `-i eth0 -s ${script}`);
  const [address = ""] = (await vm.addresses("eth0")).join().split("/");
  return {
    ...(await answering(undo, vm, { name: `VM ${address}`, kind: "tap", address })),
    namespace: vm,
    migrate(to: LocalNode): void {
      using _old = outer;
      outer = openTap(to);
    },
  };
}

export async function startPod(undo: AsyncDisposableStack, node: LocalNode): Promise<Guest> {
  const { pod } = undo.use(await namespaces("pod"));
  const address = addressOf(await addPod(node, { id: "pod", namespace: pod }));
  await shell(
    pod,
    "ip link set eth0 gso_max_segs 1; sysctl -qw net.ipv4.neigh.eth0.base_reachable_time_ms=36000000",
  );
  return answering(undo, pod, { name: `pod of ${node.name}`, kind: "pod", address });
}

const answering = async (undo: AsyncDisposableStack, namespace: NetworkNamespace, end: End) => ({
  end,
  station: undo.use(await openStation(end, namespace, 1_500)),
});

export async function expectAllPaths(guests: readonly Guest[], when: string): Promise<void> {
  const probes = guests.flatMap((from) =>
    guests
      .filter((to) => to !== from)
      .flatMap((to) =>
        PROTOCOLS.map((protocol) => {
          const { address } = to.end;
          const path = {
            from: from.end,
            to: to.end,
            way: "direct",
            protocol,
            address,
            port: PORT,
            family: 4,
          } as const;
          const name = `${when}: ${from.end.name} to ${to.end.name} by ${protocol}`;
          return {
            name,
            source: from.end.address,
            probe: startProbe(path, from.station, to.station),
          };
        }),
      ),
  );
  const unanswered = () => probes.flatMap(({ name, probe }) => (probe.isAnswered() ? [] : name));
  // expect.poll does not work in concurrent tests. The assertion below names what is missing.
  await waitFor(() => unanswered().length === 0, { what: "every answer" }).catch(() => undefined);
  expect(unanswered()).toEqual([]);
  for (const { name, source, probe } of probes) expect(probe.end(), name).toBe(`from ${source}`);
}
