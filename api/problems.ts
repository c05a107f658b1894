// The wire format of the node's problems and of its pool's forecast.

import * as z from "zod/mini";

export const problemAnswer = z.object({
  /** A fixed word for the kind of problem; never a name. */
  code: z.string(),
  /** problem or warning. */
  severity: z.string(),
  what: z.string(),
  why: z.string(),
  /** The command or step that helps. */
  next: z.string(),
  /** The commands in `next`, each with its arguments. Empty if `next` is advice. */
  commands: z.optional(z.array(z.array(z.string()))),
  ip: z.optional(z.string()),
  mac: z.optional(z.string()),
  port: z.optional(z.string()),
  name: z.optional(z.string()),
});
export type Problem = z.infer<typeof problemAnswer>;

export const forecastAnswer = z.object({
  /** growing, steady, full, or unknown while the history is too short. */
  trend: z.string(),
  /** While growing: when the last address will be taken, in milliseconds since the Unix epoch. */
  fullAt: z.optional(z.number()),
  perDay: z.optional(z.number()),
  /** The forecast as a sentence. */
  text: z.string(),
});
export type Forecast = z.infer<typeof forecastAnswer>;
