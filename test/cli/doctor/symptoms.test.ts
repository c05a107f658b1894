// doctor's checks of this node: for each cause the symptom that people know and the remedy that helps.

import { expect, test } from "vitest";
import { checkBroker } from "#cli/doctor/broker-checks.ts";
import { PROVISIONING_KEY } from "#state/provisioning-journal.ts";
import { checkDhcpPort, checkOtherFirewalls, checkOtherServers } from "#cli/doctor/guest-checks.ts";
import { checkBridge, checkProvisioning, checkServedPool } from "#cli/doctor/pool-checks.ts";
import { checkGuestAgent, checkSecondaryNics } from "#cli/doctor/uplink-checks.ts";
import type { Finding } from "#core/problems/finding.ts";
import { config, troublesIn, poolOf, sound } from "./sound-machine.ts";

const gke = poolOf("gke", "complete");
const uplinks = sound.uplinks;
const agent = { units: ["google-guest-agent.service"], routesOff: true };
const dnsmasq = { program: "dnsmasq", process: 7, device: undefined };
const nic = { nic: "eth1", state: "up" as const, addresses: [], managers: [] };
const dropped = {
  what: "packets",
  where: "hook input, table inet guard, chain in: drop",
  remedy: { next: "let them pass", commands: [] },
};
const withNic = (change: object) => ({
  uplinks: { ...uplinks, secondary: [{ ...nic, ...change }] },
});
/** What is wrong, who finds it, and the words that must be there. */
const rows: readonly (readonly [
  trouble: string,
  found: () => Finding | readonly Finding[],
  state: string,
  cause: string,
  symptom: string,
  remedy: string,
])[] = [
  [
    "the broker is not running",
    () => checkBroker({ ...sound, brokerState: "absent" }, config),
    "problem",
    "is not running",
    "no DHCP lease",
    "systemctl enable --now cocoon-net",
  ],
  [
    "the broker died",
    () => checkBroker({ ...sound, brokerState: "stale" }, config),
    "problem",
    "died",
    "no DHCP lease",
    "systemctl restart cocoon-net",
  ],
  [
    "a firewall drops DHCP",
    () => checkOtherFirewalls({ ...sound, firewallDrops: [{ kind: "dhcp", ...dropped }] }),
    "problem",
    "chain in: drop",
    "no DHCP lease",
    "let them pass",
  ],
  [
    "a firewall drops what is forwarded",
    () => checkOtherFirewalls({ ...sound, firewallDrops: [{ kind: "outbound", ...dropped }] }),
    "warning",
    "chain in: drop",
    "not from other hosts",
    "let them pass",
  ],
  [
    "UDP 67 is taken",
    () =>
      checkDhcpPort(
        { ...sound, dhcpListeners: [dnsmasq], brokerState: "absent", brokerProcess: undefined },
        config,
      ),
    "problem",
    "dnsmasq (process 7) listens",
    "no DHCP lease",
    "bind-interfaces",
  ],
  [
    "UDP 67 is shared",
    () => checkDhcpPort({ ...sound, dhcpListeners: [...sound.dhcpListeners, dnsmasq] }, config),
    "warning",
    "dnsmasq (process 7) listens",
    "wrong subnet",
    "stop it",
  ],
  [
    "a second DHCP server",
    () =>
      checkOtherServers({
        ...sound,
        rogueServers: [{ mac: "02:00:00:00:00:09", server: "10.0.0.9", port: "veth9" }],
      }),
    "warning",
    "10.0.0.9",
    "wrong subnet",
    "take its port off",
  ],
  [
    "the bridge has another length",
    () => checkBridge({ ...sound, bridgeAddresses: ["10.88.100.1/16"] }, config),
    "problem",
    "10.88.100.1/16, and pool.json says 10.88.100.1/24",
    "wrong subnet",
    "restart the broker",
  ],
  [
    "the bridge has another subnet",
    () => checkBridge({ ...sound, bridgeAddresses: ["10.99.0.1/24"] }, config),
    "problem",
    "10.99.0.1/24",
    "no DHCP lease",
    "right --subnet",
  ],
  [
    "pool.json is of another subnet than is served",
    () => checkServedPool({ ...sound, served: { subnet: "10.99.0.0/24", gateway: "10.99.0.1" } }),
    "problem",
    "the broker serves 10.99.0.0/24",
    "wrong subnet",
    "right --subnet",
  ],
  [
    "init was interrupted",
    () => checkProvisioning({ ...sound, pool: poolOf("gke", "provisioning") }),
    "problem",
    "cocoon-net init was interrupted",
    "no DHCP lease",
    ": cocoon-net init",
  ],
  [
    "teardown was interrupted",
    () => checkProvisioning({ ...sound, pool: poolOf("gke", "removing") }),
    "problem",
    "cocoon-net teardown was interrupted",
    "no DHCP lease",
    ": cocoon-net teardown",
  ],
  [
    "ethX is down",
    () => checkSecondaryNics(withNic({ state: "down" })),
    "problem",
    "is down",
    "cannot be reached",
    "ip link set eth1 up",
  ],
  [
    "ethX is missing",
    () => checkSecondaryNics(withNic({ state: "absent" })),
    "problem",
    "no such link",
    "cannot be reached",
    "init again",
  ],
  [
    "ethX has an address",
    () => checkSecondaryNics(withNic({ addresses: ["172.20.100.9"] })),
    "problem",
    "172.20.100.9",
    "cannot be reached",
    "ip -4 address flush dev eth1",
  ],
  [
    "ethX has another DHCP client",
    () => checkSecondaryNics(withNic({ managers: ["dhclient"] })),
    "warning",
    "dhclient",
    "cannot be reached",
    "unmanaged",
  ],
  [
    "the guest agent's local route",
    () =>
      checkGuestAgent({
        ...sound,
        pool: gke,
        uplinks: { ...uplinks, agentRoutes: ["172.20.100.0/24"], agent },
      }),
    "problem",
    "swallows",
    "cannot be reached",
    "ip route del local 172.20.100.0/24 table local proto 66",
  ],
  [
    "the guest agent's switch",
    () =>
      checkGuestAgent({
        ...sound,
        pool: gke,
        uplinks: { ...uplinks, agent: { ...agent, routesOff: false } },
      }),
    "warning",
    "ip_aliases is not off",
    "cannot be reached",
    "ip_aliases = false",
  ],
  [
    "no way to see local routes",
    () => checkGuestAgent({ ...sound, pool: gke, uplinks: { ...uplinks, agentRoutes: undefined } }),
    "warning",
    "could not be read",
    "cannot be reached",
    "apt-get install iproute2",
  ],
];

test.each(rows)("%s", (_, found, state, cause, symptom, remedy) => {
  expect(troublesIn(found())).toMatchObject([
    {
      check: expect.any(String),
      state,
      detail: expect.stringContaining(cause),
      symptom: expect.stringContaining(symptom),
      remedy: expect.stringContaining(remedy),
    },
  ]);
});

test("a node as it should be has no such finding", () => {
  expect(troublesIn(checkSecondaryNics(withNic({})))).toEqual([]);
  expect(
    troublesIn(checkGuestAgent({ ...sound, pool: gke, uplinks: { ...uplinks, agent } })),
  ).toEqual([]);
  expect(checkGuestAgent(sound)).toEqual([]);
  expect(troublesIn(checkProvisioning({ ...sound, pool: gke }))).toEqual([]);
  const elsewhere = { ...dnsmasq, device: "virbr0" };
  const listeners = [...sound.dhcpListeners, elsewhere];
  expect(troublesIn(checkDhcpPort({ ...sound, dhcpListeners: listeners }, config))).toEqual([]);
  // Our own server is in nobody's way while the broker is not ready.
  expect(troublesIn(checkDhcpPort({ ...sound, brokerState: "not-serving" }, config))).toEqual([]);
  expect(
    troublesIn(
      checkDhcpPort({ ...sound, dhcpListeners: [elsewhere], brokerState: "absent" }, config),
    ),
  ).toEqual([]);
});

test("less than asked for is told with its reason", () => {
  expect(
    troublesIn(checkProvisioning({ ...sound, pool: poolOf("volcengine", "degraded") })),
  ).toMatchObject([{ state: "warning", detail: expect.stringContaining("20 of 140 addresses") }]);
});

test.each([
  ["damaged", 1, "backup"],
  ["later", 9, "the version of cocoon-net that wrote it"],
])("a %s journal is told, not thrown", (_what, version, remedy) => {
  const pool = { ...gke, extra: { [PROVISIONING_KEY]: { version } } };
  expect(troublesIn(checkProvisioning({ ...sound, pool }))).toMatchObject([
    { state: "problem", remedy: expect.stringContaining(remedy) },
  ]);
});
