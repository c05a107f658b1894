// Reads a client's DHCPv6 message and validates it (RFC 8415 8 and 16).

import type { Ip } from "#core/address/address.ts";
import { readWireName } from "#broker/dhcp/domain-names.ts";
import { type Option, SERVER_ID, SERVER_PORT, UDP_HEADER, code, readOptions } from "./options.ts";
import { ADDRESS_BYTES, readAddress } from "./packet.ts";

const MESSAGES = [
  { number: 1, type: "solicit", namesServer: false },
  { number: 3, type: "request", namesServer: true },
  { number: 4, type: "confirm", namesServer: false },
  { number: 5, type: "renew", namesServer: true },
  { number: 6, type: "rebind", namesServer: false },
  { number: 8, type: "release", namesServer: true },
  { number: 9, type: "decline", namesServer: true },
  { number: 11, type: "information-request", namesServer: undefined },
] as const;
const RELAY_FORWARD = 12;
const MESSAGE_HEADER = 4;
const DUID_BYTES = { least: 3, most: 130 };
/** The bytes before the options of each kind of identity association. */
const ASSOCIATION_HEADERS = new Map<number, number>([
  [code.addresses, 12],
  [code.temporaryAddresses, 4],
  [code.prefixes, 12],
]);
/** An address and its two lifetimes. */
const ADDRESS_OPTION_BYTES = ADDRESS_BYTES + 8;
/** A reply repeats the associations and the addresses, and must fit into one packet. */
const MAX_ASSOCIATIONS = 8;
const MAX_ADDRESSES = 8;

/** An identity association: the client's request for addresses or prefixes. */
export interface Association {
  /** The option's code. */
  readonly kind: number;
  readonly id: number;
  readonly addresses: readonly Ip[];
}

export interface Dhcp6Request {
  readonly type: (typeof MESSAGES)[number]["type"];
  readonly transaction: Uint8Array;
  /** Replies repeat it. It identifies no VM: clones share it, and installers change it. */
  readonly clientId: Uint8Array | undefined;
  /** The first IA_NA, which gets the VM's address. */
  readonly association: Association | undefined;
  readonly otherAssociations: readonly Association[];
  readonly rapidCommit: boolean;
  readonly hostName: string | undefined;
}

export type NotDhcp6Request = "malformed" | "relay" | "server-id" | "other-server";

/** `datagram` starts at the UDP header. */
export function readRequest(datagram: Buffer): Dhcp6Request | NotDhcp6Request {
  if (datagram.length < UDP_HEADER + MESSAGE_HEADER) return "malformed";
  if (datagram.readUInt16BE(2) !== SERVER_PORT || datagram.readUInt16BE(4) !== datagram.length)
    return "malformed";
  const message = datagram.subarray(UDP_HEADER);
  if (message[0] === RELAY_FORWARD) return "relay";
  const kind = MESSAGES.find(({ number }) => number === message[0]);
  const options = readOptions(message.subarray(MESSAGE_HEADER));
  const associations = options && readAssociations(options);
  if (kind === undefined || options === undefined || associations === undefined) return "malformed";
  const valueOf = (wanted: number): Buffer | undefined =>
    options.find((option) => option.code === wanted)?.value;
  const [clientId, serverId, fqdn] = [code.clientId, code.serverId, code.clientFqdn].map(valueOf);
  const isStateless = kind.type === "information-request";
  if (clientId === undefined ? !isStateless : !isDuid(clientId)) return "malformed";
  if (isStateless && associations.length > 0) return "malformed";
  if (kind.namesServer === (serverId === undefined)) return "server-id";
  if (serverId?.equals(SERVER_ID) === false) return "other-server";
  const association = associations.find((one) => one.kind === code.addresses);
  return {
    type: kind.type,
    transaction: message.subarray(1, MESSAGE_HEADER),
    clientId,
    association,
    otherAssociations: associations.filter((one) => one !== association),
    rapidCommit: kind.type === "solicit" && valueOf(code.rapidCommit) !== undefined,
    hostName: fqdn && readWireName(fqdn.subarray(1)),
  };
}

const isDuid = ({ length }: Buffer): boolean =>
  length >= DUID_BYTES.least && length <= DUID_BYTES.most;

export function readAssociations(options: readonly Option[]): readonly Association[] | undefined {
  const associations: Association[] = [];
  for (const { code: kind, value } of options) {
    const header = ASSOCIATION_HEADERS.get(kind);
    if (header === undefined) continue;
    const inner = value.length < header ? undefined : readOptions(value.subarray(header));
    const listed = inner?.filter((option) => option.code === code.address);
    if (listed === undefined || listed.length > MAX_ADDRESSES) return undefined;
    if (listed.some((option) => option.value.length < ADDRESS_OPTION_BYTES)) return undefined;
    const addresses = listed.map((option) => readAddress(option.value, 0));
    associations.push({ kind, id: value.readUInt32BE(0), addresses });
  }
  return associations.length > MAX_ASSOCIATIONS ? undefined : associations;
}
