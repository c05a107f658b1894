// What the node tells a VM that has appeared on a port.

import { expect, test } from "vitest";
import { Tally } from "#broker/dhcp/counters.ts";
import { Router, type RouterOptions } from "#broker/dhcp6/router.ts";
import { mac } from "#test/core/lease-fixtures.ts";
import { prefix } from "#test/system/node-fixture.ts";

const [BRIDGE, VM, PORT] = [mac(1), mac(2), 7];
/** The start of an ICMPv6 message in a frame. */
const ICMP = 54;

async function greeted(link: object): Promise<Buffer[]> {
  const sent: Buffer[] = [];
  const bridge = {
    links: { bridge: { mac: BRIDGE }, get: () => link, all: () => [] },
    table: { presentOn: () => PORT, facts: () => ({ epoch: 1 }) },
    containerAt: async () => undefined,
  } as unknown as RouterOptions["bridge"];
  const router = new Router({
    bridge,
    isPluginHairpin: () => true,
    portMtu: () => undefined,
    send: (_port, frame) => void sent.push(frame),
    tally: new Tally(() => undefined),
    now: () => 0,
  });
  await router.update({ prefix: prefix("2001:db8::/64"), mtu: 1500, hasDefaultRoute: true });
  await router.greet(VM);
  await router.greet(VM);
  return sent;
}

test("a VM gets the router's MAC once by both kinds of advertisement", async () => {
  const sent = await greeted({});
  expect(sent.map((frame) => frame[ICMP])).toEqual([134, 136]);
  // The flags R and O, the target fe80::1, and the option with its MAC (RFC 4861 4.4).
  expect(sent[1]?.toString("hex", ICMP + 4)).toBe(
    `a0000000fe80${"0".repeat(27)}10201${BRIDGE.replaceAll(":", "")}`,
  );
});

test("a pod gets neither", async () => {
  expect(await greeted({ peer: {} })).toEqual([]);
});
