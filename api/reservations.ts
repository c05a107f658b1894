// The wire format of /v1/reservations.

import * as z from "zod/mini";
import type { ImportAnswer, VmHandlers } from "./vms.ts";

/** `mac`, `vm` or both, or else `floating`. Without `ip` the broker chooses the address. */
export const reservationRequest = z.object({
  ip: z.optional(z.string()),
  mac: z.optional(z.string()),
  vm: z.optional(z.string()),
  /** The names of the VMs that share the address. */
  floating: z.optional(z.array(z.string())),
  cluster: z.optional(z.boolean()),
});
export type ReservationRequest = z.infer<typeof reservationRequest>;

export const reservationAnswer = z.object({
  ip: z.string(),
  mac: z.optional(z.string()),
  vm: z.optional(z.string()),
  floating: z.optional(z.array(z.string())),
  cluster: z.optional(z.boolean()),
  /** waiting, leased (to its holder), unavailable or removed. */
  state: z.string(),
  /** Who has the lease, or what keeps the reservation from taking effect. */
  detail: z.optional(z.string()),
});
export type ReservationAnswer = z.infer<typeof reservationAnswer>;

export const reservationsAnswer = z.object({ reservations: z.array(reservationAnswer) });

/** The broker's side. `send` resolves when the answer has left. */
export interface ReservationHandlers {
  readonly vms: VmHandlers;
  list(): readonly ReservationAnswer[];
  add(body: unknown, send: (answer: ReservationAnswer) => Promise<void>): Promise<void>;
  importHosts(body: unknown, send: (answer: ImportAnswer) => Promise<void>): Promise<void>;
  remove(ip: string, send: (answer: ReservationAnswer) => Promise<void>): Promise<void>;
}
