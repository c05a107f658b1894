// The wire format of GET /v1/settings.

import * as z from "zod/mini";

export const settingsAnswer = z.object({
  settings: z.array(
    z.object({
      key: z.string(),
      value: z.string(),
      /** flag, variable, file, pool.json, guards.json or default. */
      source: z.string(),
    }),
  ),
});
export type SettingsAnswer = z.infer<typeof settingsAnswer>;
