// Wires the policy controller to the kernel, the settings and the ledger. A node without policies never loads this file.

import { type Ip, parseIp } from "#core/address/address.ts";
import { type Prefix, singlePrefix } from "#core/address/prefix.ts";
import { twinOf, twinPrefix } from "#core/address/twin.ts";
import { HOST_RESOLVERS } from "#core/dhcp-values.ts";
import { restrictingPolicies } from "#core/policy/policy.ts";
import { runCommand } from "#broker/linux/command.ts";
import { startDnsmasq } from "#broker/linux/dnsmasq.ts";
import { watchTables } from "#broker/linux/ports/table-watch.ts";
import { guardSets } from "#broker/node/guard-sets.ts";
import type { NodeMemoryFile } from "#broker/node/machine.ts";
import { oldPrefixes } from "#broker/node/old-prefixes.ts";
import { PolicyController } from "#broker/policy/controller.ts";
import { isAnswerSet } from "#broker/policy/domain-sets.ts";
import { refusalsIn } from "#broker/policy/refusals.ts";
import type { PolicyRules } from "#broker/policy/rule-parts.ts";
import { POLICY_TABLE } from "#broker/node/policy-sets.ts";
import { readHostResolvers } from "#broker/setup/host-resolvers.ts";
import { vpcCidrsOf } from "#broker/setup/recorded-uplinks.ts";
import { registerRefusals } from "#broker/telemetry/policy-metrics.ts";
import type { Host } from "./open.ts";
import { checksMacs, routesThroughVms } from "./policy-facts.ts";

/** `clusterRanges` gives the guests' ranges and the addresses of the other nodes. */
export function wirePolicyController(
  host: Host,
  memory: NodeMemoryFile,
  clusterRanges: () => readonly Prefix[],
): PolicyController {
  const { kernel, served, health, telemetry } = host;
  const { bridge, guards, leasing, onCommit, onDisagreement } = host.services;
  const watch = host.opened.use(watchTables(kernel.setsPort, isAnswerSet));
  const dnsServers = followDnsServers(host);
  const controller = new PolicyController({
    bridge,
    leasing,
    sets: { ...kernel.sets, writers: (tables) => watch.writers(tables) },
    onceInput: watch.onceInput,
    write: (text) => host.nft.write(text),
    rules: () => rulesOf(host, clusterRanges(), dnsServers()),
    routers: () => routesThroughVms(host).map(({ router }) => router),
    checksMacs: () => checksMacs(host),
    oldPrefixes: () => oldPrefixes(memory.load().ipv6Prefixes ?? []),
    hasBridgeFamily: () => kernel.sets.keys(guardSets.boot) !== undefined,
    hasCocoon: () => host.cocoonClient.exists(),
    isPartner: (port) => guards.grants.roleOf(port) === "partner",
    deleteFlows: host.deleteFlows,
    untracked() {
      if (kernel.filtersBridge()) return "nobody";
      return host.config.guestIsolation === false ? "all guests" : "pods";
    },
    startResolver: startDnsmasq,
    health,
    telemetry,
  });
  host.opened.use(controller);
  const { assignments } = controller;
  assignments.loadRecords();
  assignments.reload();
  onCommit((changes, inverses) => assignments.followCommit(changes, inverses));
  onDisagreement(() => {
    assignments.loadRecords();
    assignments.reload();
  });
  guards.ports.watch((mac) => assignments.followMac(mac));
  guards.grants.roleChanged = (port) => {
    for (const mac of bridge.table.macsOn(port)) assignments.followMac(mac);
  };
  bridge.links.watch((port) => {
    assignments.followPort(port);
    if (port === bridge.links.bridge?.index) controller.touch();
  });
  bridge.cniPorts.watch((port) => assignments.followPort(port));
  served.onChange(() => controller.touch());
  const counters = ["-j", "list", "counters", "table", POLICY_TABLE.family, POLICY_TABLE.table];
  // Without the table, a scrape still gets the other metrics. The controller reports the cause.
  registerRefusals(telemetry.metrics.registry, () =>
    runCommand("nft", counters).then(refusalsIn, () => new Map()),
  );
  return controller;
}

function rulesOf(
  host: Host,
  cluster: readonly Prefix[],
  dnsServers: readonly Ip[],
): Omit<PolicyRules, "resolverPorts"> {
  const { config, recorded } = host.served;
  const ipv6Prefix = host.ipv6Prefix?.();
  const blocks = host.blocks().map(({ subnet }) => subnet);
  const twins = blocks.flatMap((one) =>
    ipv6Prefix !== undefined && one.family === 4 ? twinPrefix(ipv6Prefix, one) : [],
  );
  const sources = host.services.guards.grants.vms.sources.flatMap(({ prefixes }) => prefixes);
  return {
    bridge: config.bridge,
    bridgeMac: host.services.bridge.links.bridge?.mac,
    policies: restrictingPolicies(config.policies),
    defaultPolicy: config.vmPolicy,
    subnets: [...blocks, ...twins],
    ipv6Prefix,
    internal: [
      ...blocks,
      ...(ipv6Prefix === undefined ? [] : [ipv6Prefix]),
      ...sources,
      ...cluster,
      ...vpcCidrsOf(recorded),
      ...host.metadataServer.map(singlePrefix),
    ],
    dnsServers,
    resolverAddresses: [
      recorded.gateway,
      ...(ipv6Prefix === undefined ? [] : [twinOf(ipv6Prefix, recorded.gateway)]),
    ],
    behindRouters: routesThroughVms(host).map(({ destination }) => destination),
  };
}

/** The last known resolvers stay while the host has none, as they do in DHCP's answers. */
function followDnsServers({ served }: Host): () => readonly Ip[] {
  let resolvers: readonly Ip[] = [];
  return () =>
    served.recorded.dnsServers.flatMap((text) => {
      if (text !== HOST_RESOLVERS) return parseIp(text) ?? [];
      const found = [...readHostResolvers("", 4), ...readHostResolvers("", 6)];
      if (found.length > 0) resolvers = found;
      return resolvers;
    });
}
