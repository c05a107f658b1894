// Which flows of a migrated VM must start anew once its subnet has a NAT rule.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { parsePrefix } from "#core/address/prefix.ts";
import { returnsViaHome } from "#broker/node/nat-rules.ts";

const [ICMP, TCP, UDP] = [1, 6, 17];
const [MOVED, OUTSIDE] = ["10.94.1.7", "198.51.100.2"];
const NETWORK = {
  bridge: "cni0",
  gateway: ip("10.94.2.1"),
  subnet: parsePrefix("10.94.2.0/24")!,
  blocks: [{ gateway: ip("10.94.1.1"), subnet: parsePrefix("10.94.1.0/24")!, isShared: true }],
  secondaryNics: [],
  masquerade: true,
  noMasqueradeCidrs: [parsePrefix("10.94.0.0/16")!],
};

function flow(protocol: number, source: string, destination: string, server = destination) {
  const common = { protocol, sourcePort: 0, destinationPort: 0 };
  return {
    original: { ...common, source: ip(source), destination: ip(destination) },
    reply: { ...common, source: ip(server), destination: ip(source) },
  };
}

test.each([
  ["a ping to an outside host", true, flow(ICMP, MOVED, OUTSIDE)],
  ["UDP to an outside host", true, flow(UDP, MOVED, OUTSIDE)],
  ["UDP of an address that is still arriving", true, flow(UDP, "10.94.1.8", OUTSIDE)],
  ["TCP", false, flow(TCP, MOVED, OUTSIDE)],
  ["UDP inside the cluster", false, flow(UDP, MOVED, "10.94.3.3")],
  ["UDP to a service's address", false, flow(UDP, MOVED, "10.96.0.10", "10.94.3.3")],
  ["UDP of a VM at home", false, flow(UDP, "10.94.2.7", OUTSIDE)],
])("%s: %s", (_, expected, one) => {
  expect(returnsViaHome(NETWORK, one)).toBe(expected);
  expect(returnsViaHome({ ...NETWORK, masquerade: false }, one)).toBe(false);
});
