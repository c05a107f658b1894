// Why an ADD gets no address: host-local's words where it has some, and the next step.

import type { Ip } from "#core/address/address.ts";
import { type Pool, type RangeSet, describeSet, rangeFor } from "#core/address/range.ts";
import { BrokerError } from "#core/errors.ts";
import { countQuarantined } from "#core/ledger/handed-over.ts";
import { type ContainerOwner, type Lease, ownerInWords } from "#core/ledger/lease.ts";
import { lesseeInWords } from "#core/ledger/static-lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { idleReservations } from "./capacity.ts";

/** host-local's beginning of the message, then what the pool looks like and what to do. */
export function exhausted(ledger: Ledger, pool: Pool, ranges: RangeSet): BrokerError {
  const states = (["leased", "offered", "cooling"] as const).map(
    (state) => `${state} ${ledger.count(pool.name, state)}`,
  );
  states.push(`quarantined ${countQuarantined(ledger, pool)}`);
  const reserved = idleReservations(ledger, pool);
  if (reserved > 0) states.push(`reserved ${reserved}`);
  return new BrokerError(
    "pool-exhausted",
    `no IP addresses available in range set: ${describeSet(ranges)}`,
    {
      details: `pool ${pool.name}: ${states.join(", ")}`,
      hint: "cocoon-net leases shows the holders; delete unused pods or widen the pool",
    },
  );
}

/** Not `pool-exhausted`, which makes the node grow or end a lease early. */
export const noneFreeForProbe = (): BrokerError =>
  new BrokerError("address-unavailable", "no address is free for a probe", {
    hint: "try again when cocoon-net status shows free addresses",
  });

/** A requested address that the range set never gives. */
export function excluded(ranges: RangeSet, ip: Ip): BrokerError {
  const message =
    rangeFor(ranges, ip)?.gateway === ip
      ? `requested ip ${ip} is subnet's gateway`
      : `requested IP address ${ip} is not available in range set ${describeSet(ranges)}`;
  return new BrokerError("address-unavailable", message, {
    hint: "ask for an address that is not excluded from the range",
  });
}

/** The refusal of a request that names its address. The caller can try again if that address is a gone VM's. */
export class AddressRefused extends BrokerError {
  readonly ip: Ip;

  constructor(ip: Ip, message: string, options: { hint: string; details?: string }) {
    super("address-unavailable", message, options);
    this.ip = ip;
  }
}

/** A requested address that somebody has. */
export const inUse = (ranges: RangeSet, ip: Ip, lease: Lease | undefined) =>
  new AddressRefused(
    ip,
    `requested IP address ${ip} is not available in range set ${describeSet(ranges)}`,
    {
      details: `${ip} is ${lease?.state ?? "offered"}: ${lesseeInWords({ ip, owner: lease?.owner })}`,
      hint: `cocoon-net why ${ip} shows its holder`,
    },
  );

export const heldOnPort = (ip: Ip, ports: readonly string[]): BrokerError =>
  new BrokerError("address-unavailable", `${ip} is in use on port ${ports.join(", ")}`, {
    hint: "stop the pod or VM on that port, or request another address",
  });

export const notAllRequested = (wanted: readonly Ip[]) =>
  new BrokerError(
    "address-unavailable",
    `failed to allocate all requested IPs: ${wanted.join(", ")}`,
    {
      hint: "every requested address must lie in a range set of its own",
    },
  );

export const duplicate = (owner: ContainerOwner, held: readonly Lease[]) =>
  new BrokerError(
    "duplicate-attachment",
    `${ownerInWords(owner)} has been allocated to ${held.map((lease) => lease.ip).join(", ")}, duplicate allocation is not allowed`,
    {
      hint: "send DEL before ADD, or leave out strict to get the same answer again",
    },
  );

export const staleCall = (owner: ContainerOwner) =>
  new BrokerError(
    "stale-call",
    `ADD of ${ownerInWords(owner)} began before the DEL that has already been answered`,
    {
      hint: "send a new ADD if the container should run",
    },
  );

export const withheld = (ip: Ip): BrokerError =>
  new BrokerError("address-unavailable", `${ip} may belong to another node`, {
    hint: "cocoon-net status names a node that holds the same block; otherwise let this node reach the store",
  });
