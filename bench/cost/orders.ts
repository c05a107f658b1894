// What the driver and the probe in the broker exchange. An order and its answer are each one 8-byte number.

import type { Origin } from "./virtual-clock.ts";

/** The broker's end of a socket to the driver. SIGUSR2 announces an order. */
export const CHANNEL = 3;
export const ORDER_BYTES = 8;

/** A positive order is a time: the probe fires the next timers until then, and answers 0 if there were none. */
export const ORDERS = {
  /** Ends a phase. */
  mark: -1,
  /** Blocks the broker until the next order. */
  hold: -2,
  resume: -3,
};

/** The variable COST_PROBE holds these as JSON. */
export interface ProbeSettings {
  readonly origin: Origin;
  /** Each mark writes the calls since the last mark to this path, with the mark's number appended. */
  readonly coverage?: string;
}
