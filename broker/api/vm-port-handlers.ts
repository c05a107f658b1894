// Answers /v1/vms/{name}/ports: attaches a port, and tells the VM's manager how to configure the guest.

import * as z from "zod/mini";
import { type AttachAnswer, type VmPortHandlers, attachRequest } from "#api/vm-ports.ts";
import { type Ip, type Mac, ipFamily } from "#core/address/address.ts";
import { type Prefix, netmask } from "#core/address/prefix.ts";
import { LINK_LOCAL_ROUTER, type Twins, leaseAddress, twinOf } from "#core/address/twin.ts";
import type { Verb } from "#core/decide/effects.ts";
import type { NicRequest } from "#core/decide/vm-nic.ts";
import type { AttachedNic } from "#core/decide/vm-ports.ts";
import { findVm } from "#core/decide/vm-record.ts";
import { BrokerError } from "#core/errors.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { trustedHostName } from "#core/ledger/vm-hosts.ts";
import { readIp, readMac, readName } from "./vm-input.ts";
import { type VmPolicies, admitPolicy, policyView } from "./vm-policy.ts";

/** What DHCP would tell the holder of an address. */
export interface GuestNetwork {
  readonly subnet: Prefix;
  readonly gateway: Ip;
  /** Of both families. */
  readonly dns: readonly Ip[];
}

export interface VmPortHandlerOptions {
  readonly ledger: Ledger;
  readonly ports: {
    attach(
      request: Omit<NicRequest, "port"> & { readonly port: string },
    ): Promise<AttachedNic & { readonly portMtu: number }>;
    detach(name: string, port?: string): Promise<readonly Ip[]>;
  };
  readonly effects: { reply(cause: readonly Verb[], send: () => Promise<void>): Promise<void> };
  readonly networkOf: (ip: Ip) => GuestNetwork;
  readonly bridgeMtu: () => number;
  readonly twins: () => Twins | undefined;
  readonly policies: VmPolicies;
}

export function createVmPortHandlers(options: VmPortHandlerOptions): VmPortHandlers {
  const { ledger, ports, effects, bridgeMtu, twins, policies } = options;
  return {
    async attach(nameText, portText, body, send) {
      const { name, mac: named } = findVm(ledger, readName(nameText));
      const port = readPort(portText);
      const given = readWish(body, twins());
      // The MAC of a VM without a name becomes the name of its record.
      const wish = { ...given, mac: given.mac ?? named };
      if (wish.policy !== undefined) await admitPolicy(policies, wish.policy);
      const { mac, nic, ip, portMtu } = await ports.attach({ name, port, ...wish });
      const mtu = Math.min(bridgeMtu(), portMtu);
      const network = ip && networkView(options, mac, nic, ip);
      await policies.kept();
      const policy = policyView(policies, ledger, name);
      await effects.reply(["REQUEST"], () => send({ name, port, mac, ...network, mtu, ...policy }));
    },
    async detach(nameText, port, send) {
      const { name } = findVm(ledger, readName(nameText));
      const released = await ports.detach(name, port === undefined ? port : readPort(port));
      await effects.reply(["FORGET"], () => send({ name, released: [...released] }));
    },
  };
}

const invalid = (message: string, hint: string): BrokerError =>
  new BrokerError("invalid-request", message, { hint });

/** The kernel's rule for the name of an interface, without control characters. */
function readPort(text: string): string {
  if (/^[^\p{C}\s/:]+$/u.test(text) && Buffer.byteLength(text) <= 15) return text;
  throw invalid(
    `${JSON.stringify(text.slice(0, 100))} is not the name of a network interface`,
    "give one of at most 15 bytes, such as tap0",
  );
}

function readWish(body: unknown, twins: Twins | undefined): Omit<NicRequest, "name" | "port"> {
  const { data } = z.safeParse(attachRequest, body);
  if (data === undefined)
    throw invalid(
      "the body does not describe a port",
      'send {} or, for example, {"mac": "52:54:00:12:34:56", "ip": "10.77.100.7", "incoming": false}',
    );
  const { incoming, policy } = data;
  const mac = data.mac === undefined ? undefined : readMac(data.mac);
  if (data.ip === undefined) return { mac, incoming, policy };
  if (incoming === true)
    throw invalid("an incoming VM brings its address along", "leave the address out");
  const ip = twins === undefined ? readIp(data.ip) : leaseAddress(twins, readIp(data.ip));
  if (ipFamily(ip) === 4) return { mac, ip, policy };
  throw invalid(`${ip} is not the twin of one of the node's addresses`, "give an IPv4 address");
}

function networkView(
  { ledger, networkOf, twins }: VmPortHandlerOptions,
  mac: Mac,
  nic: number,
  ip: Ip,
): Partial<AttachAnswer> {
  const { subnet, gateway, dns: servers } = networkOf(ip);
  const dns = servers.filter((server) => ipFamily(server) === 4);
  const prefix = twins()?.prefix;
  // The fields are in the kernel's Documentation/admin-guide/nfs/nfsroot.rst.
  const device = [trustedHostName(ledger, mac) ?? "", `eth${nic}`, "off"];
  return {
    ip,
    prefixLength: subnet.length,
    gateway,
    dns,
    // As with DHCPv6, the guest sends everything through the router, which has the same address on every node.
    ...(prefix && {
      ipv6: twinOf(prefix, ip),
      ipv6PrefixLength: 128,
      ipv6Gateway: LINK_LOCAL_ROUTER,
      ipv6Dns: servers.filter((server) => ipFamily(server) === 6),
    }),
    kernelArgs: `ip=${[ip, "", gateway, netmask(subnet), ...device, ...dns.slice(0, 2)].join(":")}`,
  };
}
