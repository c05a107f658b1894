// The ledger of a replacement: the dead node's leases and reservations, as the store knows them.

import * as z from "zod/mini";
import { parseIp, parseMac } from "#core/address/address.ts";
import { formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import type { Lease } from "#core/ledger/lease.ts";
import type { LedgerRecord } from "#core/ledger/record.ts";
import { STATIC_POOL } from "#core/ledger/static-hosts.ts";
import { policyPart } from "#core/policy/policy.ts";
import { NODE_POOL } from "#core/space/pool.ts";
import type { Millis } from "#core/time.ts";
import type { KnownAddress, Place } from "./place.ts";

const reservationSchema = z.object({
  ip: z.string(),
  holder: z.object({ kind: z.enum(["mac", "vm", "floating"]), name: z.string() }),
  lastUser: z.optional(z.string()),
  members: z.optional(z.array(z.string())),
  cluster: z.optional(z.literal(true)),
  outsidePool: z.optional(z.literal(true)),
});
const vmSchema = z.object({
  name: z.string(),
  macs: z.array(z.string()),
  sources: z.array(z.string()),
  policy: z.optional(z.string()),
  transient: z.optional(z.boolean()),
});

/** As after a reboot, VMs keep their leases and names. The addresses of containers cool down until `rested`. */
export function inheritedRecords(
  { known, setup }: Pick<Place, "known" | "setup">,
  now: Millis,
  rested: Millis,
): readonly LedgerRecord[] {
  const records = (setup?.records ?? []).flatMap((one) => [...reservationIn(one), ...vmIn(one)]);
  const staticHosts = new Set(
    records.flatMap((one) =>
      one.kind === "reservation" && one.reservation.outsidePool ? one.reservation.ip : [],
    ),
  );
  return [
    ...known.map((address, index): LedgerRecord => {
      const pool = staticHosts.has(address.ip) ? STATIC_POOL : NODE_POOL;
      const common = { ip: address.ip, pool, sequence: index + 1, since: now };
      return { kind: "lease", lease: leaseOf(address, common, rested) };
    }),
    ...records,
    { kind: "meta", meta: { name: "sequence", value: String(known.length + 1) } },
  ];
}

function leaseOf(
  { state, mac: text, expiry, vmID, sticky, cocoon, attached, policy }: KnownAddress,
  common: Pick<Lease, "ip" | "pool" | "sequence" | "since">,
  rested: Millis,
): Lease {
  const [mac, until] = [parseMac(text), Date.parse(expiry)];
  const named = { ...common, ...(sticky !== undefined && { sticky }) };
  const held = {
    ...named,
    ...(cocoon && { cocoon }),
    ...policyPart(policy),
    state: "leased",
    routed: true,
  } as const;
  if (state === "leased" && attached !== undefined) {
    const { netns, ...owner } = attached;
    const attachment = { netns, stamp: { bootId: "of the replaced machine", boottime: "0" } };
    return { ...held, owner: { kind: "container", ...owner }, attachment, set: 0 };
  }
  // A container's lease has no end.
  if (state === "leased" && mac !== undefined && !Number.isNaN(until))
    return { ...held, owner: { kind: "guest", mac }, mac, until, ...(vmID && { guest: { vmID } }) };
  return state === "quarantined" && until > rested
    ? { ...common, state, until, routed: false }
    : { ...named, state: "cooling", until: rested, routed: false };
}

function vmIn(stored: unknown): readonly LedgerRecord[] {
  const { data } = z.safeParse(vmSchema, stored);
  if (data === undefined) return [];
  const macs = data.macs.flatMap((text) => parseMac(text) ?? []);
  const sources = data.sources.flatMap((text) => parsePrefix(text) ?? []).map(formatPrefix);
  const vm = { name: data.name, macs, sources, ...policyPart(data.policy) };
  return [{ kind: "vm", vm: data.transient === true ? { ...vm, transient: true } : vm }];
}

function reservationIn(stored: unknown): readonly LedgerRecord[] {
  const { data } = z.safeParse(reservationSchema, stored);
  const ip = parseIp(data?.ip ?? "");
  if (data === undefined || ip === undefined) return [];
  const { holder, lastUser, members = [], cluster, outsidePool } = data;
  const mac = parseMac(holder.name);
  const common = {
    ip,
    ...(lastUser !== undefined && { lastUser }),
    ...(cluster && { cluster }),
    ...(outsidePool && { outsidePool }),
  };
  if (holder.kind === "floating")
    return [
      { kind: "reservation", reservation: { ip, holder: { kind: "floating", name: ip }, members } },
    ];
  if (holder.kind === "vm")
    return [{ kind: "reservation", reservation: { ...common, holder: { ...holder, kind: "vm" } } }];
  return mac === undefined
    ? []
    : [{ kind: "reservation", reservation: { ...common, holder: { kind: "mac", name: mac } } }];
}
