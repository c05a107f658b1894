// What the host knows about the sender of a DHCP request, and whether the request may pass the sender's port.

import type { Ip, Mac } from "#core/address/address.ts";
import { isOwnAddress } from "#core/bridge/port-charges.ts";
import type { PortVerdict } from "#core/bridge/port-table.ts";
import type { CocoonVm, Lease } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";

/** A VM can choose none of these facts but the protocol. A relayed request has none. */
export interface Sender {
  /** The MAC is not its port's first since the carrier rose. */
  readonly additional?: boolean | undefined;
  readonly cocoon?: CocoonVm | undefined;
  /** The request arrived on the port of a probe: see `isProbePort`. */
  readonly probe?: boolean | undefined;
  /** The request came by DHCPv6. It is about the twin of the IPv4 address. */
  readonly ipv6?: boolean | undefined;
}

export type BindMode = "selecting" | "init-reboot" | "renewing" | "rebinding" | "rapid-commit";

/** A DISCOVER has no `ip` and no `mode`. */
interface Asked {
  readonly mac: Mac;
  readonly ip?: Ip;
  readonly mode?: BindMode;
}

export interface PortStanding {
  readonly verdict: PortVerdict;
  readonly macCheck: boolean;
  /** The MAC's committed leases. */
  readonly held: readonly Lease[];
  /** How many further addresses the port may take. */
  readonly remaining: number;
}

export function admit(
  ledger: Ledger,
  request: Asked,
  { verdict, macCheck, held, remaining }: PortStanding,
): "admitted" | "refused" | "limited" {
  if (verdict.kind === "refused" && macCheck) return "refused";
  if (remaining > 0 || held.some(({ attachment }) => attachment !== undefined)) return "admitted";
  return takesAddress(ledger, request, held) ? "limited" : "admitted";
}

/** Whether the request would take one more address from the pool. */
export function takesAddress(
  ledger: Ledger,
  { mac, ip, mode }: Asked,
  held: readonly Lease[],
): boolean {
  // A VM with a lease moves to another address only by selecting it.
  if (ip !== undefined)
    return !isOwnAddress(ledger, mac, ip) && (mode === "selecting" || held.length === 0);
  return (
    ledger.heldByGuest(mac).length === 0 &&
    ledger.offers.of(mac) === undefined &&
    ledger.cooledByGuest(mac).every((cooled) => ledger.offer(cooled.ip) !== undefined)
  );
}
