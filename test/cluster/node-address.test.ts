// A virtual address never becomes the next hop, in whatever order the addresses appear.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { prefixOf } from "#core/address/prefix.ts";
import { nextHopFirst } from "#broker/peers/node-address.ts";

/** Each state lists eth0's addresses. `!` marks a deprecated one. */
function nextHops(...states: string[]) {
  const order = nextHopFirst("eth0");
  return states.map((state) => {
    const addresses = state.split(" ").map((text) => {
      const [address = "", length = ""] = text.split("/");
      const network = prefixOf(ip(address), Number.parseInt(length));
      return { ip: ip(address), network, nic: "eth0", deprecated: text.endsWith("!") || undefined };
    });
    return order(addresses).find(({ nic }) => nic === "eth0")?.ip;
  });
}

const [OWN, VIP] = ["192.0.2.11", "192.0.2.100"];

test.each([
  ["a /32 that came first", [`${VIP}/32 ${OWN}/24`], [OWN]],
  ["a /32 of another network", [`203.0.113.5/32 ${OWN}/24`], [OWN]],
  ["a deprecated one beside a /32", [`${VIP}/32! ${OWN}/32`], [OWN]],
  [
    "one that outlasts the node's own",
    [`${OWN}/24 ${VIP}/32`, `${VIP}/32`, `${VIP}/32 ${OWN}/24`],
    [OWN, undefined, OWN],
  ],
  ["one that the kernel lists first later", [`${OWN}/24`, `${VIP}/24 ${OWN}/24`], [OWN, OWN]],
  ["none, when the prefix length changes", [`${OWN}/24 ${OWN}/32`, `${OWN}/32`], [OWN, OWN]],
  ["none, when the node is renumbered", [`${OWN}/24`, "192.0.2.12/24"], [OWN, "192.0.2.12"]],
])("the virtual address is %s", (_name, states, expected) => {
  expect(nextHops(...states)).toEqual(expected);
});
