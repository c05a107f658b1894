// A third node joins from behind the router, and leaves again.

import { expect } from "vitest";
import { ADDRESSES, type Lab } from "./lab.ts";
import { addressesOf, ask, podOn } from "./traffic.ts";

const STATUS = "curl -s --unix-socket /run/cocoon-net/broker.sock http://localhost/v1/status";
const eventually = <Value>(look: () => Promise<Value>) =>
  expect.poll(look, { interval: 1_000, timeout: 120_000 });

/** The routes that the nodes' status asks for make the pods reach each other, and end the problem. */
export async function joinBehindRouter(lab: Lab): Promise<void> {
  const names = ["one", "two", "three"] as const;
  async function requestedBy(name: (typeof names)[number]): Promise<string[]> {
    const { problems } = JSON.parse(await lab.node(name).sh(STATUS));
    const failing = problems.filter(({ severity }: { severity: string }) => severity === "problem");
    return (
      JSON.stringify(failing)
        .match(/[\d.]+\/\d+ via [\d.]*\d/g)
        ?.toSorted() ?? []
    );
  }
  await lab.control.sh("sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1");
  await lab.powerOn("three", "iptables");
  await lab.kubectl("apply -f -", podOn("three", "pod-three"));
  await lab.kubectl("wait --for=condition=Ready pod pod-three --timeout=170s");
  const routes: string[] = [];
  for (const name of names) routes.push(`${await lab.podCidr(name)} via ${ADDRESSES[name]}`);
  await eventually(() => requestedBy("three")).toEqual(routes.toSorted());

  for (const route of routes) await lab.control.sh(`ip route add ${route}`);
  const at = await addressesOf(lab);
  for (const [from, to] of [
    ["pod-three", "pod-one"],
    ["pod-two", "pod-three"],
  ] as const)
    await eventually(() => ask(lab, from, at[to] ?? "")).toBe(`${to} saw ${at[from]}`);
  await eventually(() => ask(lab, "pod-three", at["service/web-two"] ?? "")).toBe(
    `web-two saw ${at["pod-three"]}`,
  );
  for (const name of names) await eventually(() => requestedBy(name)).toEqual([]);

  await lab.kubectl("delete pod pod-three");
  await lab.powerOff("three");
  await lab.kubectl("delete node three");
  await lab.kubectl("-n kube-system delete pods --field-selector spec.nodeName=three --force");
  for (const route of routes) await lab.control.sh(`ip route flush ${route}`);
}
