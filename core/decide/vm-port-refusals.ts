// Why a VM's port cannot be attached.

import type { Ip, Mac } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";
import { shellWord } from "#core/shell-word.ts";
import { AddressRefused } from "./attach-refusals.ts";

const conflict = (message: string, hint: string): BrokerError =>
  new BrokerError("address-unavailable", message, { hint });

const detach = (vm: string, port?: string): string =>
  `cocoon-net vm detach ${shellWord(vm)}${port === undefined ? "" : ` --port ${shellWord(port)}`}`;

export const portOfOtherVm = (port: string, vm: string): BrokerError =>
  conflict(
    `the port ${port} belongs to the VM ${JSON.stringify(vm)}`,
    `give each VM its own port, or free this one: ${detach(vm, port)}`,
  );

export const portOfOtherManager = (port: string, user: string): BrokerError =>
  conflict(`the port ${port} belongs to ${user}`, "give each VM its own port");

export const portInUse = (port: string, mac: Mac): BrokerError =>
  conflict(
    `a VM with the MAC ${mac} already runs on the port ${port}`,
    `give each VM its own port; if this is the same VM, attach it with --mac ${mac}`,
  );

/** `has` is the port's MAC or address. */
export const attachedOtherwise = (vm: string, port: string, has: Mac | Ip): BrokerError =>
  conflict(
    `the port ${port} of the VM ${JSON.stringify(vm)} is already attached with ${has}`,
    `to change that, detach it first: ${detach(vm, port)}`,
  );

export const macOnPort = (mac: Mac, port: string): BrokerError =>
  conflict(
    `the MAC ${mac} is in use on ${port}`,
    "give each interface its own MAC, or leave the MAC out to get a new one",
  );

export const macOfOtherHolder = (mac: Mac, holder: string): BrokerError =>
  conflict(
    `the MAC ${mac} belongs to ${holder}`,
    `leave the MAC out to get a new one; to see its holder: cocoon-net why ${mac}`,
  );

const otherAddress = (ip: Ip): string =>
  `leave the address out to get another; to see its state: cocoon-net why ${ip}`;

export const hasOtherReservation = (ip: Ip, reserved: Ip): BrokerError =>
  conflict(`cannot give ${ip} to the VM: ${reserved} is reserved for it`, otherAddress(reserved));

export const cannotGive = (ip: Ip, why: string): BrokerError =>
  new AddressRefused(ip, `cannot give ${ip} to the VM: ${why}`, { hint: otherAddress(ip) });

export const incomingWithoutMac = (): BrokerError =>
  new BrokerError("invalid-request", "an incoming VM needs the MAC that it has on its old node", {
    hint: "give it with --mac",
  });
