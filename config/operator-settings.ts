// Settings of the log and of the history.

import * as z from "zod/mini";
import { setting, wholeNumber } from "./value-kinds.ts";

export const operatorSettings = {
  logFormat: setting(
    "text",
    "log-format",
    z.optional(z.enum(["text", "json"], "is not one of text, json")),
    {
      placeholder: "format",
      fallback: "text on a terminal, else json",
      meaning: "Format of log lines.",
      usedBy: ["daemon", "serve"],
    },
  ),
  historyDays: setting("number", "history-days", z._default(wholeNumber(1, 3_650), 30), {
    placeholder: "number",
    meaning: "Days for which ended leases and events are kept.",
    usedBy: ["daemon"],
  }),
  historyMib: setting("number", "history-mib", z._default(wholeNumber(0, 1_024), 64), {
    placeholder: "number",
    meaning: "Size limit of the history in MiB; 0 deletes the history and records none.",
    usedBy: ["daemon"],
  }),
} as const;
