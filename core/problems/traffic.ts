// The table's rows for packets that do not arrive: firewalls, host settings and traced paths.

import type { Rows } from "./row.ts";

export const TRAFFIC_PROBLEMS = {
  "lost DHCP requests": {
    what: "DHCP requests do not reach the broker",
    advice: "look for the rule that drops them",
    run: "nft list ruleset",
  },
} as const satisfies Rows;
