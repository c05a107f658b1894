// DHCPv6 options (RFC 8415 21): their codes, and lists of them on the wire.

import { uint16 } from "./packet.ts";

export const code = {
  clientId: 1,
  serverId: 2,
  addresses: 3,
  temporaryAddresses: 4,
  address: 5,
  preference: 7,
  status: 13,
  rapidCommit: 14,
  /** RFC 3646. */
  dnsServers: 23,
  domainList: 24,
  prefixes: 25,
  refreshTime: 32,
  /** RFC 4704. */
  clientFqdn: 39,
  /** RFC 5908. */
  ntpServer: 56,
} as const;

export const SERVER_PORT = 547;
export const CLIENT_PORT = 546;
export const UDP_HEADER = 8;
const OPTION_HEADER = 4;

/** A DUID-UUID (RFC 6355). It is the same on every node, so that the new node of a migrated VM answers its Renew. */
export const SERVER_ID: Buffer = Buffer.from("0004c0c0091e76b64d0f9a3e5d1c8b27f4a6", "hex");

export interface Option {
  readonly code: number;
  readonly value: Buffer;
}

/** Undefined unless whole options fill the bytes. */
export function readOptions(bytes: Buffer): readonly Option[] | undefined {
  const options: Option[] = [];
  for (let at = 0; at < bytes.length;) {
    const start = at + OPTION_HEADER;
    if (start > bytes.length) return undefined;
    const end = start + bytes.readUInt16BE(at + 2);
    if (end > bytes.length) return undefined;
    options.push({ code: bytes.readUInt16BE(at), value: bytes.subarray(start, end) });
    at = end;
  }
  return options;
}

export function writeOption(number: number, ...parts: readonly Uint8Array[]): Buffer {
  const value = Buffer.concat(parts);
  return Buffer.concat([uint16(number), uint16(value.length), value]);
}
