// Writes the server's DHCPv6 messages: Advertise and Reply (RFC 8415 18.3).

import type { Ip } from "#core/address/address.ts";
import { domainList } from "#broker/dhcp/domain-names.ts";
import type { Association, Dhcp6Request } from "./message.ts";
import { CLIENT_PORT, SERVER_ID, SERVER_PORT, UDP_HEADER, code, writeOption } from "./options.ts";
import { addressBytes, uint16, uint32 } from "./packet.ts";

const ADVERTISE = 2;
const REPLY = 7;
const STATUS = { success: 0, "no-addresses": 2, "not-on-link": 4, "no-prefix": 6 } as const;
/** With the highest preference, a client does not wait for other servers. */
const PREFERENCE = 255;
const NTP_ADDRESS = 1;
/** The least MTU of IPv6, without the packet's header. */
const MAX_DATAGRAM = 1_240;
/**
 * Seconds until a client renews. DHCPv4 can change the lease's address, and a client learns the new twin only when it renews.
 * Such a change is most likely while the VM boots.
 */
const RENEWAL = { first: 30, later: 600 };

export interface Dhcp6Settings {
  readonly dns: readonly Ip[];
  readonly ntp: readonly Ip[];
  readonly search: readonly string[];
}

export type Dhcp6Answer =
  /** To Confirm, Release and Decline. */
  | { readonly kind: "status"; readonly status: "success" | "not-on-link" }
  /** To a request without an IA_NA. */
  | { readonly kind: "settings" }
  | { readonly kind: "address"; readonly ip: Ip; readonly seconds: number };

/** The UDP datagram, without its checksum. */
export function writeReply(
  request: Dhcp6Request,
  answer: Dhcp6Answer,
  settings: Dhcp6Settings,
): Buffer {
  const { type, transaction, clientId, rapidCommit, otherAssociations } = request;
  const isAdvertise = type === "solicit" && !rapidCommit;
  const parts = [
    Buffer.of(isAdvertise ? ADVERTISE : REPLY, ...transaction),
    writeOption(code.serverId, SERVER_ID),
  ];
  if (clientId !== undefined) parts.push(writeOption(code.clientId, clientId));
  if (isAdvertise) parts.push(writeOption(code.preference, Buffer.of(PREFERENCE)));
  if (rapidCommit) parts.push(writeOption(code.rapidCommit));
  if (type === "information-request")
    parts.push(writeOption(code.refreshTime, uint32(RENEWAL.later)));
  if (answer.kind === "address") parts.push(granted(request, answer.ip, answer.seconds));
  if (answer.kind === "status") parts.push(statusOption(answer.status));
  else parts.push(...otherAssociations.map(refused));
  let message = Buffer.concat(parts);
  for (const option of answer.kind === "status" ? [] : settingOptions(settings))
    if (UDP_HEADER + message.length + option.length <= MAX_DATAGRAM)
      message = Buffer.concat([message, option]);
  const header = [SERVER_PORT, CLIENT_PORT, UDP_HEADER + message.length, 0].map(uint16);
  return Buffer.concat([...header, message]);
}

/** A client that renews another address gets it back with no lifetime, and stops using it. */
function granted({ type, association }: Dhcp6Request, ip: Ip, seconds: number): Buffer {
  const isRenewal = type === "renew" || type === "rebind";
  const renewal = Math.min(Math.floor(seconds / 2), isRenewal ? RENEWAL.later : RENEWAL.first);
  const rebinding = Math.min(Math.floor((seconds * 7) / 8), 2 * renewal);
  const ended = isRenewal ? (association?.addresses.filter((other) => other !== ip) ?? []) : [];
  return writeOption(
    code.addresses,
    ...[association?.id ?? 0, renewal, rebinding].map(uint32),
    addressOption(ip, seconds),
    ...ended.map((other) => addressOption(other, 0)),
  );
}

/** A VM gets one address for each MAC, and no prefix. */
function refused({ kind, id }: Association): Buffer {
  const times = kind === code.temporaryAddresses ? [] : [0, 0];
  const status = statusOption(kind === code.prefixes ? "no-prefix" : "no-addresses");
  return writeOption(kind, ...[id, ...times].map(uint32), status);
}

function settingOptions({ dns, ntp, search }: Dhcp6Settings): readonly Buffer[] {
  // DHCPv6 forbids compression (RFC 8415 10), so each name is encoded alone.
  const names = search.map((name) => domainList.encode([name]));
  return [
    ...(dns.length > 0 ? [writeOption(code.dnsServers, ...dns.map(addressBytes))] : []),
    ...(names.length > 0 ? [writeOption(code.domainList, ...names)] : []),
    ...ntp.map((ip) => writeOption(code.ntpServer, writeOption(NTP_ADDRESS, addressBytes(ip)))),
  ];
}

const addressOption = (ip: Ip, seconds: number): Buffer =>
  writeOption(code.address, addressBytes(ip), uint32(seconds), uint32(seconds));

const statusOption = (status: keyof typeof STATUS): Buffer =>
  writeOption(code.status, uint16(STATUS[status]));
