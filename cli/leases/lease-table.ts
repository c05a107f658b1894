// Leases as a table: searched, sorted, and laid out for a terminal or for a pipe.

import type { LeaseAnswer } from "#api/contract.ts";
import { ipToNumber, meaningsOf, parseIp } from "#core/address/address.ts";
import { isStatic } from "#core/ledger/static-lease.ts";
import type { Millis } from "#core/time.ts";
import { columnWidths, formatTable } from "#cli/text-table.ts";
import { relative, rfc3339 } from "#cli/time-text.ts";

type SortKey = string | number | bigint;
/** Larger than every IPv4 address. */
const IPV6 = 1n << 32n;
const LAST = "\uffff";
const NARROWEST_NAME = 16;

export const sortKeys = {
  ip({ ip }) {
    const parsed = parseIp(ip);
    return parsed === undefined ? 0n : ipToNumber(parsed) + (ip.includes(":") ? IPV6 : 0n);
  },
  // Padded, so that db-2 comes before db-10.
  name: (lease) =>
    nameOf(lease)
      ?.toLowerCase()
      .replaceAll(/\d+/g, (digits) => digits.padStart(12, "0")) ?? LAST,
  state: ({ state }) => state,
  since: ({ since }) => since,
  until: ({ until }) => until ?? Infinity,
  port: ({ port }) => port ?? LAST,
} satisfies Record<string, (lease: LeaseAnswer) => SortKey>;

export interface Selection {
  readonly search?: string | undefined;
  readonly state?: string;
  readonly sort?: keyof typeof sortKeys;
}

export function selectLeases(
  all: readonly LeaseAnswer[],
  { search = "", state, sort = "ip" }: Selection,
): readonly LeaseAnswer[] {
  const words = meaningsOf(parseIp(search) ?? search.toLowerCase());
  const compare = (one: SortKey, other: SortKey): number =>
    Number(one > other) - Number(one < other);
  return all
    .filter((lease) => state === undefined || lease.state === state)
    .filter((lease) =>
      [
        lease.ip,
        lease.ipv6,
        nameOf(lease),
        lease.hostname,
        lease.owner,
        lease.mac,
        lease.port,
        lease.cocoonID,
      ].some((text) => words.some((word) => text?.toLowerCase().includes(word) === true)),
    )
    .map((lease) => ({ lease, key: sortKeys[sort](lease), ip: sortKeys.ip(lease) }))
    .sort((one, other) => compare(one.key, other.key) || compare(one.ip, other.ip))
    .map(({ lease }) => lease);
}

export const forPrograms = (lease: LeaseAnswer): object => ({
  ...lease,
  since: rfc3339(lease.since),
  ...(lease.until === undefined ? {} : { until: rfc3339(lease.until) }),
  ...(lease.ipv6Until === undefined ? {} : { ipv6Until: rfc3339(lease.ipv6Until) }),
});

/** Scripts read these columns by position: new ones go at the end. */
export function fullTable(leases: readonly LeaseAnswer[], wide: boolean, now: Millis): string {
  const hasIpv6 = leases.some(({ ipv6 }) => ipv6 !== undefined);
  return formatTable(
    [
      "IP",
      "STATE",
      "OWNER",
      "SINCE",
      "UNTIL",
      ...(wide ? ["POOL", "SEQUENCE", "MAC", "NAME", "ROUTED", "PORT"] : ["NAME"]),
      "VM",
      ...(hasIpv6 ? ["IPV6"] : []),
    ],
    leases.map((lease) => [
      lease.ip,
      lease.provisional ? `${lease.state} (unconfirmed)` : lease.state,
      lease.owner,
      relative(lease.since, now),
      untilOf(lease, now),
      ...(wide
        ? [
            lease.pool,
            String(lease.sequence),
            lease.mac ?? "-",
            nameOf(lease) ?? "-",
            lease.routed ? "yes" : "no",
            lease.port ?? "-",
          ]
        : [nameOf(lease) ?? "-"]),
      lease.vmState ?? "-",
      ...(hasIpv6 ? [lease.ipv6 ?? "-"] : []),
    ]),
  );
}

/** Names first. To fit the width, long names lose their middle, and then the last columns go. */
export function screenTable(leases: readonly LeaseAnswer[], columns: number, now: Millis): string {
  const hasIpv6 = leases.some(({ ipv6 }) => ipv6 !== undefined);
  const header = ["NAME", "IP", ...(hasIpv6 ? ["IPV6"] : []), "STATE", "KIND", "SINCE", "VM"];
  const rows = leases.map((lease) => [
    nameOf(lease) ?? lease.ownerParts?.containerId?.slice(0, 12) ?? lease.mac ?? "-",
    lease.ip,
    ...(hasIpv6 ? [lease.ipv6 ?? "-"] : []),
    lease.provisional ? "unconfirmed" : lease.state,
    kindOf(lease),
    relative(lease.since, now),
    lease.vmState ?? "-",
  ]);
  const [, ...widths] = columnWidths([header, ...rows]);
  const room = (): number => widths.reduce((left, width) => left - width - 2, columns);
  while (room() < NARROWEST_NAME && widths.length > 1) widths.pop();
  const fit = ([name = "", ...cells]: readonly string[]): readonly string[] => [
    shortened(name, Math.max(room(), NARROWEST_NAME)),
    ...cells.slice(0, widths.length),
  ];
  return formatTable(fit(header), rows.map(fit));
}

function untilOf({ until }: LeaseAnswer, now: Millis): string {
  if (until === undefined) return "-";
  return isStatic({ state: "leased", until }) ? "static" : relative(until, now);
}

function shortened(name: string, width: number): string {
  const tail = Math.floor(width / 2);
  return name.length <= width ? name : `${name.slice(0, width - tail - 1)}…${name.slice(-tail)}`;
}

function kindOf({ ownerParts, attachment, vmID }: LeaseAnswer): string {
  if (ownerParts?.kind === "guest" || vmID !== undefined) return "vm";
  return attachment?.podName === undefined ? (ownerParts?.kind ?? "-") : "pod";
}

/** From the fields that brokers of every release send. */
export function nameOf({ attachment, vmID, hostname, sticky }: LeaseAnswer): string | undefined {
  if (attachment?.podName !== undefined)
    return `${attachment.podNamespace ?? "default"}/${attachment.podName}`;
  return vmID ?? hostname ?? sticky;
}
