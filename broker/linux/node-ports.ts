// The machine as node set-up needs it: links, sysctls, iptables and what must outlive the broker.

import type { Family } from "#core/address/address.ts";
import type { NodeFirewall, NodePorts } from "#broker/node/machine.ts";
import { readBootId } from "./boot.ts";
import { legacyTableSizes, nftChainSizes } from "./chain-sizes.ts";
import { legacyTables, openFirewall } from "./firewall.ts";
import { deleteFlows } from "#broker/linux/conntrack/delete-flows.ts";
import { signalInput } from "./input-signal.ts";
import { openLinks } from "./links.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";
import { openTables } from "./nftables.ts";
import { type Warnings, openNodeMemory } from "./node-memory.ts";
import { protocol } from "#broker/linux/netlink/netlink-calls.ts";
import { type ChangeCount, countChanges, untilChanged } from "#broker/linux/netlink/unchanged.ts";
import { openRouting } from "./routing.ts";
import { openSysctls, sysctls } from "./sysctl.ts";

/** RTNLGRP_LINK, IPV4_IFADDR, IPV6_IFADDR (rtnetlink.h). */
const LINKS = [1, 5, 9];
/** NFNLGRP_NFTABLES (nfnetlink.h). */
const NFTABLES = [7];
/** A firewall script makes many changes. Its result is read once it has made none for this long. */
const QUIET_MS = 500;

export function openNodePorts(netlink: Netlink, memoryPath: string, health?: Warnings): NodePorts {
  return {
    links: openLinks(netlink),
    sysctls,
    firewall: openFirewall(),
    routing: openRouting(netlink),
    ipv6: { firewall: openFirewall(6), routing: openRouting(netlink, 6) },
    deleteFlows,
    tables: openTables(),
    memory: openNodeMemory(memoryPath, readBootId(), health),
  };
}

/** Changes of the guards' set elements, which come from `setsPort`, do not count. */
export const countRuleChanges = (setsPort?: number): ChangeCount =>
  countChanges({ protocol: protocol.netfilter, groups: NFTABLES }, setsPort);

/** The same for whoever looks again and again: what the kernel tells of is read again only when it did. */
export function rememberNodePorts(ports: NodePorts, setsPort?: number): NodePorts & Disposable {
  using undo = new DisposableStack();
  const links = undo.use(countChanges({ protocol: protocol.route, groups: LINKS }));
  const rules = undo.use(countRuleChanges(setsPort));
  const settings = undo.use(openSysctls());
  const held = undo.move();
  const remembered = (firewall: NodeFirewall, family: Family): NodeFirewall => ({
    ...firewall,
    watch: (changed) => watchChanges(rules, changed),
    sizes: rememberSizes(rules, family),
    // Nobody tells of the legacy tables.
    observe: untilChanged(
      () => (legacyTables(family) === "" ? rules.count() : undefined),
      () => firewall.observe(),
    ),
  });
  return {
    ...ports,
    sysctls: settings,
    links: { ...ports.links, observe: untilChanged(links.count, () => ports.links.observe()) },
    firewall: remembered(ports.firewall, 4),
    ipv6: { ...ports.ipv6, firewall: remembered(ports.ipv6.firewall, 6) },
    [Symbol.dispose]: () => held.dispose(),
  };
}

/** The sizes of nftables chains are read again only after a notification. */
function rememberSizes(rules: ChangeCount, family: Family): NonNullable<NodeFirewall["sizes"]> {
  let known: { count: number | undefined; names: string; sizes: string } | undefined;
  return (backend, chains) => {
    if (backend === "legacy") return legacyTableSizes(family);
    const count = rules.count();
    const names = JSON.stringify(chains);
    if (count === undefined || known?.count !== count || known.names !== names)
      known = { count, names, sizes: nftChainSizes(chains, family) };
    return known.sizes;
  };
}

function watchChanges({ socket, count }: ChangeCount, changed: () => void): Disposable {
  if (socket === undefined) return new DisposableStack();
  let seen = count();
  // Undefined at first, so that one call covers what changed before the watch began.
  let reported: number | undefined;
  let timer: NodeJS.Timeout | undefined;
  const wait = (): void => void (timer ??= setTimeout(check, QUIET_MS).unref());
  const input = signalInput(socket, wait);
  const check = (): void => {
    timer = undefined;
    input.arm();
    const before = seen;
    seen = count();
    if (seen !== before) return wait();
    if (seen !== reported) changed();
    reported = seen;
  };
  wait();
  return {
    [Symbol.dispose]() {
      input[Symbol.dispose]();
      clearTimeout(timer);
    },
  };
}
