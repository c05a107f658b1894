// Takes away exactly what is ours: chains, routes, addresses, the bridge if we made it, and the sysctls' new values.

import { toBrokerError } from "#core/errors.ts";
import type { RouteTable } from "#core/ports.ts";
import {
  BRIDGE_ALIAS,
  FORWARDING_KEY,
  type NodeNetwork,
  advertisementsKey,
  forwardingKey,
} from "./desired.ts";
import { observeRules, readChain, removalText } from "./firewall-text.ts";
import type { NodeProblem } from "./forward-problems.ts";
import { desiredDualStack, ipv6ForwardingKey, ipv6OffKey, proxySysctls } from "./ipv6.ts";
import { type NodeLink, type NodePorts, iptablesOf, portsOf } from "./machine.ts";
import { OLD_PREFIX_TABLE } from "./old-prefixes.ts";
import { describeRule, isOwnRule } from "./policy-rules.ts";
import { GUARD_TABLES, REQUEST_TABLE, guardSets } from "./guard-sets.ts";
import { POLICY_TABLES } from "./policy-sets.ts";
import type { SetName } from "./port-kernel.ts";

export interface TeardownReport {
  readonly removed: readonly string[];
  readonly problems: readonly NodeProblem[];
}
interface Removal {
  readonly item: string;
  readonly make: () => Promise<void> | void;
}

const SHOWN_USERS = 3;

/** `rules`: only what would go on judging packets with nobody behind it; whoever has an address keeps the way to it. */
export type Extent = "all" | "rules";

/** May be repeated. A bridge that someone's ports are still on, or that we did not make, stays. */
export async function teardownNode(
  network: NodeNetwork,
  ports: NodePorts,
  routes: RouteTable,
  extent: Extent = "all",
): Promise<TeardownReport> {
  const removals = await planTeardown(network, ports, routes, extent);
  const removed: string[] = [];
  const problems: NodeProblem[] = [];
  for (const { item, make } of removals) {
    try {
      await make();
      removed.push(item);
    } catch (thrown) {
      problems.push({ item, error: toBrokerError(thrown) });
    }
  }
  if (problems.length === 0 && extent === "all")
    ports.memory.save({ bootId: ports.memory.load().bootId, sysctls: {} });
  return { removed, problems };
}

/** In words what {@link teardownNode} would do. */
export async function planNodeTeardown(
  network: NodeNetwork,
  ports: NodePorts,
  routes: RouteTable,
  extent: Extent = "all",
): Promise<readonly string[]> {
  return (await planTeardown(network, ports, routes, extent)).map((removal) => removal.item);
}

async function planTeardown(
  network: NodeNetwork,
  ports: NodePorts,
  routes: RouteTable,
  extent: Extent,
): Promise<readonly Removal[]> {
  const rules = [
    ...(await ruleRemovals(network, ports, extent)),
    ...(await hairpinRemovals(network, ports)),
    ...(await tableRemovals(ports)),
    ...(await policyRemovals(ports)),
  ];
  if (extent === "rules") return rules;
  const links = await ports.links.observe();
  const bridge = links.find((link) => link.name === network.bridge);
  return [
    ...rules,
    ...(await routeRemovals(routes)),
    ...(bridge === undefined ? [] : bridgeRemovals(bridge, links, ports)),
    ...sysctlRemovals(network, ports, links),
  ];
}

/**
 * Also when iptables are no longer ours to manage: chains of ours may stand from before. A node that is handed over keeps the Go
 * version's rules, which serve it again.
 */
async function ruleRemovals(
  network: NodeNetwork,
  ports: NodePorts,
  extent: Extent,
): Promise<readonly Removal[]> {
  const { newTables = [], ipv6Tables } = ports.memory.load();
  const wasSetUp = ipv6Tables !== undefined;
  const { chains } = desiredDualStack({ ...network, manageIptables: true }, { wasSetUp });
  if (chains.length === 0) return [];
  const rules = await observeRules(chains, ports);
  return chains.flatMap((desired) => {
    const { firewall } = portsOf(ports, desired.family);
    const unused = desired.family === 4 ? newTables : (ipv6Tables ?? []);
    const seen = readChain(rules, desired);
    const standing = extent === "rules" ? { ...seen, replaced: [] } : seen;
    const text = removalText(desired, standing);
    if (text === "") return [];
    const make = async (): Promise<void> => {
      await firewall.restore(text);
      if (unused.includes(desired.table)) await firewall.dropEmpty(desired.table);
    };
    const removed = [
      ...(standing.exists ? [`the chain ${desired.chain}`] : []),
      ...standing.replaced.map((rule) => `the Go version's rule ${desired.from} ${rule}`),
    ];
    return [
      {
        item: `remove ${removed.join(", ")} of ${iptablesOf(desired.family)}' ${desired.table} table`,
        make,
      },
    ];
  });
}

/** With br_netfilter, a rule isolates VM ports and stops their own frames from coming back. Without the rule, the flags must do that. */
async function hairpinRemovals(
  network: NodeNetwork,
  { tables, links }: NodePorts,
): Promise<readonly Removal[]> {
  const listing = await tables.list(REQUEST_TABLE);
  if (listing === undefined) return [];
  const hairpin = portsIn(listing, guardSets.hairpin);
  const shared = portsIn(listing, guardSets.shared);
  const all = await links.observe();
  const bridge = all.find(({ name }) => name === network.bridge);
  if (bridge === undefined) return [];
  const changed = all.filter(({ name, master }) => master === bridge.index && hairpin.has(name));
  if (changed.length === 0) return [];
  const make = async (): Promise<void> => {
    for (const { index, name } of changed)
      await links.setPortFlags(index, { isolated: !shared.has(name), hairpin: false });
  };
  return [{ item: `turn off hairpin mode on ${changed.length} VM ports`, make }];
}

interface TableListing {
  readonly nftables: readonly {
    readonly set?: {
      readonly name: string;
      readonly elem?: readonly (string | { readonly concat?: readonly string[] })[];
    };
  }[];
}

/** The port that each element of the set names first. `listing` is what `nft -j` prints. */
function portsIn(listing: string, wanted: SetName): ReadonlySet<string | undefined> {
  const { nftables } = JSON.parse(listing) as TableListing;
  const elements = nftables.find(({ set }) => set?.name === wanted.set)?.set?.elem ?? [];
  return new Set(elements.map((key) => (typeof key === "string" ? key : key.concat?.[0])));
}

async function tableRemovals({ tables }: NodePorts): Promise<readonly Removal[]> {
  const removals: Removal[] = [];
  for (const table of [...GUARD_TABLES, ...POLICY_TABLES, OLD_PREFIX_TABLE]) {
    if ((await tables.list(table)) === undefined) continue;
    const item = `remove the table ${table.table} of nftables' ${table.family} family`;
    removals.push({ item, make: () => tables.remove(table) });
  }
  return removals;
}

async function policyRemovals(ports: NodePorts): Promise<readonly Removal[]> {
  const ipv6 = ports.memory.load().ipv6Tables === undefined ? [] : await ports.ipv6.routing.rules();
  return [...(await ports.routing.rules()), ...ipv6].filter(isOwnRule).map((rule) => ({
    item: `remove the routing rule ${describeRule(rule)}`,
    make: () => portsOf(ports, rule.family).routing.changeRule("delete", rule),
  }));
}

async function routeRemovals(routes: RouteTable): Promise<readonly Removal[]> {
  const standing = await routes.list();
  if (standing.length === 0) return [];
  const make = async (): Promise<void> => {
    const answers = await routes.apply(standing.map(({ ip }) => ({ op: "delete", ip })));
    const failed = answers.find((answer) => answer !== undefined);
    if (failed !== undefined) throw failed;
  };
  return [{ item: `remove ${standing.length} host routes`, make }];
}

function bridgeRemovals(
  bridge: NodeLink,
  links: readonly NodeLink[],
  ports: NodePorts,
): readonly Removal[] {
  const members = links.some((link) => link.master === bridge.index);
  const { name } = bridge;
  if (bridge.alias === BRIDGE_ALIAS && !members) {
    return [{ item: `delete the bridge ${name}`, make: () => ports.links.deleteLink(name) }];
  }
  const { takenOver } = ports.memory.load();
  const { mtu } = takenOver?.index === bridge.index ? takenOver : bridge;
  const resize = {
    item: `set ${name} back to mtu ${mtu}`,
    make: () => ports.links.setLink(name, { mtu }),
  };
  const addresses = bridge.addresses
    .filter((address) => address.ours)
    .map(({ ip, length }) => ({
      item: `remove ${ip}/${length} from ${name}`,
      make: () => ports.links.changeAddress("delete", name, ip, length),
    }));
  return mtu === bridge.mtu ? addresses : [...addresses, resize];
}

/**
 * Docker, libvirt or a VPN that finds forwarding on leaves no record of needing it. So forwarding stays on while the host has
 * an interface, besides ours and the uplinks, to which it may forward.
 */
function forwardingUsers(network: NodeNetwork, links: readonly NodeLink[]): readonly string[] {
  const own = ["lo", network.bridge, network.primaryNic, ...network.secondaryNics];
  return links
    .filter(({ name, master }) => master === undefined && !own.includes(name))
    .filter(
      ({ addresses, peerNamespace }) =>
        peerNamespace !== undefined || addresses.some(({ global }) => global),
    )
    .map(({ name }) => name);
}

/** Only what still has the value we wrote: whoever changed it since wants it so. */
function sysctlRemovals(
  network: NodeNetwork,
  ports: NodePorts,
  links: readonly NodeLink[],
): readonly Removal[] {
  const before = ports.memory.load().sysctls;
  const closed = { key: forwardingKey(network.bridge), value: 0 };
  const { sysctls, bridgeSysctls } = desiredDualStack(network);
  // Earlier releases turned rp_filter off on more interfaces.
  const unchecked = Object.keys(before)
    .filter(
      (key) =>
        key.endsWith("/rp_filter") && !sysctls.some((one) => one.key === key && one.value === 0),
    )
    .map((key) => ({ key, value: 0 }));
  const users = forwardingUsers(network, links).slice(0, SHOWN_USERS).join(", ");
  // A host that forwards keeps its own IPv6 routes only with accept_ra 2.
  const keepsForwarding = users !== "" || !(ipv6ForwardingKey() in before);
  const raised = Object.keys(keepsForwarding ? {} : before)
    .filter((key) => key.endsWith("/accept_ra") && key !== advertisementsKey(network.bridge))
    .map((key) => ({ key, value: 2 }));
  const ipv6 = [ipv6ForwardingKey(), ipv6OffKey(network.bridge)].map((key) => ({ key, value: 1 }));
  const proxy = network.primaryNic === undefined ? [] : proxySysctls(network.primaryNic);
  const all = [...sysctls, ...bridgeSysctls, ...unchecked, closed, ...ipv6, ...raised, ...proxy];
  const once = new Map(all.map((one) => [`${one.key} ${one.value}`, one]));
  return [...once.values()].flatMap(({ key, value }) => {
    const old = before[key];
    if (old === undefined || ports.sysctls.read(key) !== String(value)) return [];
    const name = key.replaceAll("/", ".");
    if ([FORWARDING_KEY, ipv6ForwardingKey()].includes(key) && users !== "") {
      const item = `keep ${name} at 1, which ${users} may need; otherwise run sysctl -w ${name}=${old}`;
      return [{ item, make: () => undefined }];
    }
    const item = `set ${name} back to ${old}`;
    const make = (): void => {
      if (ports.sysctls.read(key) !== undefined) ports.sysctls.write(key, old);
    };
    return [{ item, make }];
  });
}
