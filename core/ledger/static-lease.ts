// Static and floating addresses are VM leases with a distant end. Older releases and the Go version therefore keep them too.

import { type Ip, type Mac, ipv4ToUint, isIp, macFromBytes } from "#core/address/address.ts";
import { FAR_EXPIRY } from "#core/limits.ts";
import { DAY, type Millis } from "#core/time.ts";
import { isJsonObject } from "#core/written-values.ts";
import { type Lease, type Owner, describeOwner, ownerInWords } from "./lease.ts";

const YEAR = 365 * DAY;
const FLOATING_PREFIX = "02:cf:";

/** In 2099. It differs from the end that marks containers in leases.json, whose rows an import skips. */
export const STATIC_UNTIL: Millis = FAR_EXPIRY - YEAR;

/** A step of the clock shifts a lease's end, so the comparison leaves room. */
export const isStatic = ({ state, until = 0 }: Pick<Lease, "state" | "until">): boolean =>
  state === "leased" && until > STATIC_UNTIL - 10 * YEAR;

/** The evidence of a found lease that was a floating address until its reservation was removed. */
export const WAS_FLOATING = "its floating reservation";

/** Holds the lease of a floating address. No interface has this MAC. */
export function floatingMac(ip: Ip): Mac {
  const low = ipv4ToUint(ip);
  return macFromBytes(Uint8Array.of(0x02, 0xcf, low >>> 24, low >>> 16, low >>> 8, low));
}

/** Whether the MAC is the placeholder of this address. Only stored data may contain a placeholder. */
export const isPlaceholder = (ip: string, mac: string | undefined): boolean =>
  mac?.startsWith(FLOATING_PREFIX) === true && isIp(ip) && mac === floatingMac(ip);

export const isFloating = ({ ip, mac, state }: Lease): boolean =>
  state === "leased" && isPlaceholder(ip, mac);

/** Output shows this owner in the place of a placeholder. */
export const FLOATING_OWNER = "a group of VMs (floating)";

interface Held {
  readonly ip: string;
  readonly owner?: Owner | undefined;
}

export const isOfGroup = ({ ip, owner }: Held): boolean =>
  owner?.kind === "guest" && isPlaceholder(ip, owner.mac);

/** An event as output shows it. */
export function withoutPlaceholder<Event extends Readonly<Record<string, unknown>>>(
  event: Event,
): Event {
  const { ip, owner, mac = isJsonObject(owner) ? owner["mac"] : undefined } = event;
  if (typeof ip !== "string" || typeof mac !== "string" || !isPlaceholder(ip, mac)) return event;
  const group = owner === undefined ? {} : { owner: { kind: "guest" }, ownerText: FLOATING_OWNER };
  return { ...event, ...group, mac: undefined };
}

/** Like {@link describeOwner}, without a placeholder. */
export const describeLessee = (held: Held): string =>
  isOfGroup(held) ? FLOATING_OWNER : describeOwner(held.owner);

/** Like {@link ownerInWords}, without a placeholder. */
export const lesseeInWords = (held: Held): string =>
  isOfGroup(held) ? FLOATING_OWNER : ownerInWords(held.owner);

/**
 * The MAC of the address's permanent neighbour. An address that was only found in use has none, because it would look alive
 * for ever. A floating address has none, so that the kernel follows a failover by ARP, even while the broker is down.
 */
export const neighbourOf = (lease: Lease): Mac | undefined =>
  lease.owner?.kind === "found" || isFloating(lease) ? undefined : lease.mac;
