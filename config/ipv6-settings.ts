// Settings of IPv6, which is off unless the node has a prefix.

import * as z from "zod/mini";
import { parseIpv6Prefix } from "#core/address/twin.ts";
import { setting } from "./value-kinds.ts";

/** As the value of `ipv6-prefix`, it removes the prefix from pool.json. */
const NO_PREFIX = "none";

const prefix = z.string().check(
  z.superRefine((text, context) => {
    const parsed = parseIpv6Prefix(text);
    if (text !== NO_PREFIX && typeof parsed === "string")
      context.addIssue({ code: "custom", message: parsed });
  }),
);

export const ipv6Settings = {
  ipv6Prefix: setting("text", "ipv6-prefix", z.optional(prefix), {
    placeholder: "cidr|none",
    fallback: "from pool.json, else none",
    meaning:
      "Gives each pod and VM an IPv6 address too: this prefix plus its IPv4 address. The broker uses the setting if pool.json has no prefix.",
    usedBy: ["init", "adopt", "takeover", "daemon"],
  }),
  ipv6Masquerade: setting("switch", "ipv6-masquerade", z.optional(z.boolean()), {
    fallback: "true for a private prefix (fc00::/7), else false",
    meaning: "IPv6 traffic that leaves the prefix gets the node's address as its source.",
    usedBy: ["daemon"],
  }),
} as const;
