// Wires `vm attach` and `vm detach`: their handlers, and the task that ends the records of VMs that nobody detached.

import type { VmPortHandlers } from "#api/vm-ports.ts";
import type { Ip } from "#core/address/address.ts";
import { containsIp } from "#core/address/prefix.ts";
import { twinsOf } from "#state/pool-ipv6.ts";
import { type GuestNetwork, createVmPortHandlers } from "#broker/api/vm-port-handlers.ts";
import { defaultRouter } from "#broker/dhcp/classless-routes.ts";
import { endAbandonedVms } from "#broker/leasing/abandoned-vms.ts";
import { PortAttacher } from "#broker/leasing/port-attacher.ts";
import type { Gate } from "#broker/leasing/gate.ts";
import type { Vms } from "#broker/leasing/vms.ts";
import type { FollowedDhcpSettings } from "#broker/setup/dhcp-settings.ts";
import { openPortPlugs } from "#broker/linux/ports/port-plugs.ts";
import { ipv6Resolvers } from "#broker/setup/ipv6-resolvers.ts";
import type { Task } from "#broker/task.ts";
import type { Network } from "./network.ts";
import type { Host } from "./open.ts";

export interface AttachedVms {
  readonly handlers: VmPortHandlers;
  readonly task: Task;
}

export function wireVmPorts(
  { services, served, pool, telemetry, opened }: Host,
  { holders, policies }: Network,
  { gate, vms, settings }: { gate: Gate; vms: Vms; settings: FollowedDhcpSettings },
): AttachedVms {
  const { ledger, leasing, bridge, guards, effects } = services;
  const plugs = opened.use(openPortPlugs());
  const seconds = (): number => served.config.dhcpLeaseSeconds;
  const ports = new PortAttacher({
    leasing,
    pool,
    bridge,
    guards,
    vms,
    gate,
    plugs,
    holders,
    seconds,
    policies,
    warn: (message) => telemetry.log.warn(message),
  });
  let dhcp = settings.current();
  settings.onChange((changed) => (dhcp = changed));
  const twins = () => twinsOf(served.recorded);

  function networkOf(ip: Ip): GuestNetwork {
    const { subnet, serverId } = dhcp.others.find((one) => containsIp(one.subnet, ip)) ?? dhcp;
    const gateway = defaultRouter(
      dhcp.routes.filter(({ router }) => router !== ip),
      subnet,
      serverId,
    );
    return { subnet, gateway, dns: [...dhcp.dns, ...(twins() ? ipv6Resolvers(served) : [])] };
  }

  const trouble = ({ message }: Error): void =>
    telemetry.log.warn(`the record of a deleted VM is not removed yet: ${message}`);
  const bridgeMtu = (): number => dhcp.mtu;
  return {
    handlers: createVmPortHandlers({
      ledger,
      ports,
      effects,
      networkOf,
      bridgeMtu,
      twins,
      policies,
    }),
    task: endAbandonedVms({ leasing, bridge, ports: guards.ports, trouble }),
  };
}
