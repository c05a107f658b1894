// Parses the names, MACs, addresses and prefixes in requests about reservations and VMs.

import {
  type Ip,
  type Mac,
  isStationMac,
  parseIp,
  parseMac,
  withoutLength,
} from "#core/address/address.ts";
import { type Prefix, hasHostBits, parsePrefix } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { FLOATING_NAME } from "#core/ledger/reservations.ts";
import { MAX_LIST, SHORTEST_SOURCE } from "#core/ledger/vm-records.ts";

export function readName(text: string): string {
  if (!/^\P{C}{1,253}$/u.test(text) || text.trim() !== text || FLOATING_NAME.test(text))
    throw invalid(text, "a VM name of 1 to 253 printable characters", "db-1");
  return text;
}

export function readMac(text: string): Mac {
  const mac = parseMac(text);
  if (mac === undefined || !isStationMac(mac))
    throw invalid(text, "a unicast MAC address", "52:54:00:12:34:56");
  return mac;
}

export function readIp(text: string): Ip {
  const ip = parseIp(withoutLength(text));
  if (ip === undefined) throw invalid(text, "an IP address", "10.77.100.7");
  return ip;
}

/** A single address stands for its /32. */
export function readSource(text: string): Prefix {
  const cidr = text.includes("/") ? text : `${text}/32`;
  const prefix = parsePrefix(cidr);
  if (prefix?.family !== 4 || prefix.length < SHORTEST_SOURCE || hasHostBits(cidr))
    throw invalid(
      text,
      `an IPv4 prefix from /${SHORTEST_SOURCE} to /32 without host bits`,
      "192.168.50.0/24",
    );
  return prefix;
}

export function readList<Item>(
  texts: readonly string[],
  what: string,
  read: (text: string) => Item,
): readonly Item[] {
  if (texts.length > MAX_LIST)
    throw new BrokerError("invalid-request", `the request has ${texts.length} ${what}`, {
      hint: `give at most ${MAX_LIST}`,
    });
  return texts.map((text) => read(text));
}

const invalid = (text: string, expected: string, example: string): BrokerError =>
  new BrokerError("invalid-request", `${JSON.stringify(text.slice(0, 100))} is not ${expected}`, {
    hint: `give one such as ${example}`,
  });
