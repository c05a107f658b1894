// A packet that is to pass, and whether the conditions of a rule hold for it.

import { ipToNumber, parseIp } from "#core/address/address.ts";
import { type Prefix, containsIp, parsePrefix } from "#core/address/prefix.ts";

export type Field =
  | "in"
  | "out"
  | "family"
  | "protocol"
  | "source"
  | "destination"
  | "sourcePort"
  /** In ICMPv6, the number of the type. */
  | "destinationPort"
  /** What connection tracking says: `new`, since no answer must pass before the question. */
  | "state"
  | "status"
  | "mark"
  | "cast";

/** The first packet of its connection. `family` is `ip` or `ip6`. */
export type Packet = Readonly<Record<Field, string>>;

/** `undefined`: a condition that we do not know. */
export type Condition =
  | {
      readonly field: Field;
      /** One of them: a word, a number, an address with or without length, `a-b`, a name that ends in `*`. */
      readonly values: readonly string[];
      readonly negated: boolean;
    }
  | undefined;

/** Whether all hold; undefined where that cannot be told. */
export function holds(conditions: readonly Condition[], packet: Packet): boolean | undefined {
  let known = true;
  for (const condition of conditions) {
    if (condition === undefined) known = false;
    else {
      const { field, values, negated } = condition;
      if (values.some((value) => fits(field, value, packet[field])) === negated) return false;
    }
  }
  return known ? true : undefined;
}

function fits(field: Field, value: string, actual: string): boolean {
  switch (field) {
    case "in":
    case "out":
      return value.endsWith("*") ? actual.startsWith(value.slice(0, -1)) : value === actual;
    case "source":
    case "destination":
      return isWithin(value, actual);
    case "sourcePort":
    case "destinationPort": {
      const [first = "", last = first] = value.split("-");
      return Number(first) <= Number(actual) && Number(actual) <= Number(last);
    }
    default:
      return value === actual;
  }
}

/** An address, with or without a length. */
export const rangeOf = (value: string): Prefix | undefined =>
  parsePrefix(value.includes("/") ? value : `${value}/${value.includes(":") ? 128 : 32}`);

function isWithin(range: string, address: string): boolean {
  const ip = parseIp(address);
  const prefix = rangeOf(range);
  if (ip === undefined) return false;
  if (prefix !== undefined) return containsIp(prefix, ip);
  const [first, last] = range.split("-").map((end) => parseIp(end));
  if (first === undefined || last === undefined) return false;
  return ipToNumber(first) <= ipToNumber(ip) && ipToNumber(ip) <= ipToNumber(last);
}
