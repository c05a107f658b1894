// Task: keeps the node's routes to VMs' source prefixes, and the VMs' ARP entries for the routers of `dhcp.routes`.

import { macFromBytes } from "#core/address/address.ts";
import { containsIp, formatPrefix } from "#core/address/prefix.ts";
import {
  type SourceRoutePlan,
  type SourceRoutePort,
  planSourceRoutes,
  sourceRoutesOf,
  withTwinSources,
} from "#core/bridge/source-routes.ts";
import { problemOf } from "#core/problems/table.ts";
import { SECOND } from "#core/time.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { PortKernel } from "#broker/node/port-kernel.ts";
import type { Health, ProblemReport } from "#broker/telemetry/health.ts";
import type { Grants } from "./grants.ts";

const PERIOD = 10 * SECOND;
const BROADCAST = macFromBytes(new Uint8Array(6).fill(0xff));

export interface RouterVmsOptions {
  readonly bridge: Bridge;
  readonly grants: Grants;
  readonly routes: SourceRoutePort;
  readonly kernel: Pick<PortKernel, "sendArpReply">;
  readonly health: Pick<Health, "warn">;
}

export function createRouterVms(options: RouterVmsOptions): Keeper {
  const { bridge, grants, routes, kernel, health } = options;
  /** An earlier broker may have left some. */
  let mayHaveRoutes = true;
  let yielded: SourceRoutePlan["yielded"] = [];
  let failures: readonly ProblemReport[] = [];

  /** A VM that learned the node's MAC for the router keeps that entry as long as its traffic flows. */
  function announceRouters(): void {
    const link = bridge.links.bridge;
    for (const { ip } of grants.vms.routers) {
      const mac = bridge.leases.macOf(ip);
      if (link !== undefined && mac !== undefined && bridge.isPresent(mac))
        kernel.sendArpReply(link.index, { mac, ip }, { mac: BROADCAST, ip });
    }
  }

  const absentRouters = (): ProblemReport[] =>
    grants.vms.routers
      .filter(({ stations }) => stations.length === 0)
      .filter(({ ip }) => bridge.options.pool.sets.flat().some((one) => containsIp(one.subnet, ip)))
      .map(({ ip, isLocal }) => ({
        ...problemOf(isLocal ? "router VMs/off" : "router VMs/elsewhere", { ip }),
        ip,
      }));

  const divertedPrefixes = (): ProblemReport[] =>
    yielded.flatMap(([wanted, { destination, gateway }]) => {
      const { sources, floating } = grants.vms;
      const known = [...sources.flatMap(({ ips }) => ips), ...floating.map(({ ip }) => ip)];
      if (known.some((ip) => ip === gateway)) return [];
      return problemOf("router VMs/diverted", {
        prefix: formatPrefix(wanted.destination),
        ip: wanted.gateway ?? "",
        destination: formatPrefix(destination),
      });
    });

  const keeper = createKeeper({
    name: "router VMs",
    period: PERIOD,
    settle: 20,
    async look() {
      const prefix = grants.ipv6Prefix;
      const wanted = withTwinSources(sourceRoutesOf(grants.vms), prefix);
      announceRouters();
      if (wanted.length === 0 && !mayHaveRoutes) return;
      mayHaveRoutes = true;
      const plan = planSourceRoutes(wanted, await routes.observe(prefix !== undefined));
      ({ yielded } = plan);
      const refusal = await routes.apply(plan);
      if (refusal !== undefined) throw refusal;
      mayHaveRoutes = wanted.length > 0;
    },
    trouble: ({ message: why }) => (failures = [problemOf("router VMs/failed", { why })]),
    recovered: () => (failures = []),
  });
  grants.changed = () => keeper.touch();
  health.warn("router VMs", () => [...absentRouters(), ...divertedPrefixes(), ...failures]);
  return keeper;
}
