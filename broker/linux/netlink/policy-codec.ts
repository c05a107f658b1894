// Routing rules, and routes to prefixes in any table, as rtnetlink messages (fib_rules.h, rtnetlink.h).

import { type Family, type Ip, ipFromNumber } from "#core/address/address.ts";
import { type Prefix, prefixAddress, prefixOf } from "#core/address/prefix.ts";
import { AF_INET, AF_INET6 } from "#broker/linux/libc.ts";
import type { ObservedRule, PolicyRule } from "#broker/node/policy-rules.ts";
import {
  type Message,
  type NetlinkRequest,
  attribute,
  flag,
  messageType,
  readAttributes,
  readText,
  text,
  uint32,
} from "./netlink-codec.ts";
import {
  FIXED_BYTES,
  MAIN_TABLE,
  ROUTE_PROTOCOL,
  familyOnly,
  ipBytes,
  isLinkScoped,
  readIp,
  routeType,
  rta,
  scope,
} from "./route-codec.ts";

/** FRA_* of fib_rules.h. */
const fra = {
  destination: 1,
  source: 2,
  inputLink: 3,
  priority: 6,
  mark: 10,
  suppress: 14,
  table: 15,
  protocol: 21,
} as const;
const NO_SELECTORS: readonly number[] = [fra.priority, fra.suppress, fra.table, fra.protocol];
const LOOK_UP_TABLE = 1;
const INVERTED = 2;
const NOT_SUPPRESSED = 0xffff_ffff;

interface WithSource {
  readonly source?: Prefix | undefined;
}

export interface PrefixRoute {
  readonly destination: Prefix;
  readonly table: number;
  /** Ours, unicast and universe where they are absent. */
  readonly protocol?: number;
  readonly type?: number;
  readonly scope?: number;
  readonly flags?: number;
  /** 0 is none. */
  readonly link?: number;
  readonly gateway?: Ip | undefined;
  readonly metric?: number | undefined;
}

const optional = <Value>(
  type: number,
  value: Value | undefined,
  bytes: (value: Value) => Buffer,
): Buffer[] => (value === undefined ? [] : [attribute(type, bytes(value))]);
const prefixBytes = (prefix: Prefix): Buffer => ipBytes(prefixAddress(prefix));

const addressFamilyOf = (family: Family): number => (family === 4 ? AF_INET : AF_INET6);
/** Body of a request for all rules or routes of the family. */
export const everyEntry = (family: Family): Buffer => familyOnly(addressFamilyOf(family));

export function ruleRequest(
  op: "add" | "delete",
  rule: PolicyRule & WithSource,
  name: string,
): NetlinkRequest {
  const header = everyEntry(rule.family ?? 4);
  header.set([rule.destination?.length ?? 0, rule.source?.length ?? 0], 1);
  header[7] = LOOK_UP_TABLE;
  return {
    type: op === "add" ? messageType.newRule : messageType.deleteRule,
    flags: op === "add" ? flag.create | flag.exclusive : 0,
    body: Buffer.concat([
      header,
      ...optional(fra.destination, rule.destination, prefixBytes),
      ...optional(fra.source, rule.source, prefixBytes),
      ...optional(fra.inputLink, rule.inputLink, text),
      attribute(fra.priority, uint32(rule.priority)),
      attribute(fra.table, uint32(rule.table)),
      attribute(fra.protocol, Buffer.of(ROUTE_PROTOCOL)),
    ]),
    what: `${op} ${name}`,
  };
}

export function readRule(
  { type, body }: Message,
  family: Family = 4,
): (ObservedRule & WithSource) | undefined {
  // A kernel without rules of the family answers with those of other families.
  if (
    type !== messageType.newRule ||
    body.length < FIXED_BYTES ||
    body[0] !== addressFamilyOf(family)
  )
    return undefined;
  const attributes = readAttributes(body, FIXED_BYTES);
  const number = (name: number): number | undefined => attributes.get(name)?.readUInt32LE(0);
  const prefix = (name: number, lengthAt: number): Prefix | undefined => {
    const address = readIp(attributes.get(name));
    return address === undefined ? undefined : prefixOf(address, body.readUInt8(lengthAt));
  };
  const inputLink = attributes.get(fra.inputLink);
  const inverted = (body.readUInt32LE(8) & INVERTED) !== 0;
  return {
    ...(family === 6 && { family }),
    priority: number(fra.priority) ?? 0,
    table: body[7] === LOOK_UP_TABLE ? (number(fra.table) ?? body.readUInt8(4)) : 0,
    destination: prefix(fra.destination, 1),
    source: prefix(fra.source, 2),
    inputLink: inputLink === undefined ? undefined : readText(inputLink),
    ours: attributes.get(fra.protocol)?.readUInt8(0) === ROUTE_PROTOCOL,
    inverted,
    matchesMark: attributes.has(fra.mark),
    matchesAll:
      !inverted &&
      (number(fra.suppress) ?? NOT_SUPPRESSED) === NOT_SUPPRESSED &&
      attributes.keys().every((name) => NO_SELECTORS.includes(name)),
  };
}

export function routeRequest(
  op: "add" | "delete",
  route: PrefixRoute,
  what: string,
): NetlinkRequest {
  const { destination, table, protocol = ROUTE_PROTOCOL, type = routeType.unicast } = route;
  const header = [
    addressFamilyOf(destination.family),
    destination.length,
    0,
    0,
    table < 256 ? table : 0,
    protocol,
    route.scope ?? scope.universe,
    type,
  ];
  return {
    type: op === "add" ? messageType.newRoute : messageType.deleteRoute,
    flags: op === "add" ? flag.create | flag.replace : 0,
    body: Buffer.concat([
      Buffer.from(header),
      uint32(route.flags ?? 0),
      attribute(rta.destination, prefixBytes(destination)),
      attribute(rta.table, uint32(table)),
      ...optional(rta.link, route.link || undefined, uint32),
      ...optional(rta.gateway, route.gateway, ipBytes),
      ...optional(rta.metric, route.metric, uint32),
    ]),
    what,
  };
}

/** Leaves out the leases' routes, of which there may be tens of thousands. */
export function readPrefixRoute(
  { type, body }: Message,
  family: Family = 4,
): (PrefixRoute & { readonly link: number }) | undefined {
  if (
    type !== messageType.newRoute ||
    body.length < FIXED_BYTES ||
    body[0] !== addressFamilyOf(family)
  )
    return undefined;
  if (body[4] === MAIN_TABLE && body[5] === ROUTE_PROTOCOL && body[6] === scope.link)
    return undefined;
  const attributes = readAttributes(body, FIXED_BYTES);
  // IPv6 routes have no scope. The kernel adds link-local and multicast routes for each tap.
  const isLease =
    body[5] === ROUTE_PROTOCOL && body[4] === MAIN_TABLE && !attributes.has(rta.gateway);
  if (family === 6 && (isLease || isLinkScoped(attributes.get(rta.destination)))) return undefined;
  // The default route carries no destination.
  const address = readIp(attributes.get(rta.destination)) ?? ipFromNumber(family, 0n);
  return {
    destination: prefixOf(address, body.readUInt8(1)),
    table: attributes.get(rta.table)?.readUInt32LE(0) ?? body.readUInt8(4),
    protocol: body.readUInt8(5),
    type: body.readUInt8(7),
    link: attributes.get(rta.link)?.readUInt32LE(0) ?? 0,
    gateway: readIp(attributes.get(rta.gateway)),
  };
}
