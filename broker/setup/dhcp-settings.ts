// Keeps the DHCP server's settings current: after a reload, a change of the MTU, and a change of the host's resolvers.

import type { Ip } from "#core/address/address.ts";
import { formatPrefix } from "#core/address/prefix.ts";
import { HOST_RESOLVERS } from "#core/dhcp-values.ts";
import { SECOND } from "#core/time.ts";
import { problemOf } from "#core/problems/table.ts";
import { isOnLink } from "#broker/dhcp/classless-routes.ts";
import type { DhcpSettings } from "#broker/dhcp/settings.ts";
import type { Health, ProblemReport } from "#broker/telemetry/health.ts";
import type { BridgeMtu } from "./bridge-mtu.ts";
import { readHostResolvers } from "./host-resolvers.ts";
import { dhcpSettingsOf } from "./node-pool.ts";
import type { Served } from "./served.ts";

const RESOLVER_PERIOD = 5 * SECOND;

export interface DhcpSettingsOptions {
  readonly served: Pick<Served, "recorded" | "config" | "onChange">;
  readonly mtu: Pick<BridgeMtu, "value" | "onChange">;
  readonly health: Pick<Health, "warn">;
}

export interface FollowedDhcpSettings extends Disposable {
  current(): DhcpSettings;
  onChange(action: (settings: DhcpSettings) => void): void;
}

export function followDhcpSettings(options: DhcpSettingsOptions): FollowedDhcpSettings {
  const { served, mtu, health } = options;
  const actions: ((settings: DhcpSettings) => void)[] = [];
  const usesHost = (): boolean => served.recorded.dnsServers.includes(HOST_RESOLVERS);
  let resolvers: readonly Ip[] = [];
  let timer: NodeJS.Timeout | undefined;
  const current = (): DhcpSettings => ({
    ...dhcpSettingsOf(served.recorded, served.config, mtu.value, resolvers),
    bootFiles: {
      bios: served.config.dhcpBootBios,
      uefi: served.config.dhcpBootUefi,
      uefiHttp: served.config.dhcpBootUefiHttp,
      ipxe: served.config.dhcpBootIpxe,
    },
  });

  /** The last known resolvers stay while the host has none, as during a restart of its network. */
  function update(isChanged: boolean): void {
    clearTimeout(timer);
    const found = usesHost() ? readHostResolvers() : [];
    if (usesHost()) timer = setTimeout(() => update(false), RESOLVER_PERIOD).unref();
    const isNew = found.length > 0 && found.join() !== resolvers.join();
    if (isNew) resolvers = found;
    if (isChanged || isNew) for (const action of actions) action(current());
  }

  update(false);
  for (const source of [mtu, served]) source.onChange(() => update(true));
  health.warn("dhcp settings", () => [
    ...(usesHost() && resolvers.length === 0 ? [problemOf("dhcp settings/no-resolver")] : []),
    ...(served.config.dhcpRoutes.length > 0 ? unsentRoutes(current()) : []),
  ]);
  return {
    current,
    onChange: (action) => void actions.push(action),
    [Symbol.dispose]: () => clearTimeout(timer),
  };
}

const unsentRoutes = (settings: DhcpSettings): ProblemReport[] =>
  settings.routes
    .filter(
      (route) => ![settings, ...settings.others].some(({ subnet }) => isOnLink(route, subnet)),
    )
    .map(({ destination, router }) =>
      problemOf("dhcp settings/route", {
        destination: formatPrefix(destination),
        router: router ?? "",
      }),
    );
