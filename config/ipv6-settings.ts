// Settings of IPv6, which is off unless the node has a prefix.

import * as z from "zod/mini";
import { parseIpv6Prefix } from "#core/address/twin.ts";
import { listOf, setting } from "./value-kinds.ts";

/** As the value of `ipv6-prefix`, it removes the prefix from pool.json. */
const NO_PREFIX = "none";

const prefix = z.string().check(
  z.superRefine((text, context) => {
    const parsed = parseIpv6Prefix(text);
    if (text !== NO_PREFIX && typeof parsed === "string")
      context.addIssue({ code: "custom", message: parsed });
  }),
);

/** What an IPv6 prefix can open that is closed in IPv4. `none` empties the recorded list. */
const GAPS = ["inbound", "drop-cidr", "metadata", "rules", "nat", "none"] as const;
const gap = z.enum(GAPS, `is not one of ${GAPS.join(", ")}`);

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
  ipv6DropInbound: setting("switch", "ipv6-drop-inbound", z.optional(z.boolean()), {
    fallback: "from pool.json, else false",
    meaning:
      "Over IPv6, VMs and pods receive only replies, forwarded ports and the cluster's traffic from outside the node. Your own ACCEPT rules in FORWARD open more.",
    usedBy: ["init", "adopt", "takeover", "daemon"],
  }),
  ipv6AllowGap: setting("list", "ipv6-allow-gap", z.optional(listOf(gap)), {
    placeholder: "gap",
    fallback: "from pool.json, else none",
    meaning:
      "Ends the warning that IPv6 passes a limit of IPv4: inbound, drop-cidr, metadata, rules or nat. May be repeated; none empties the list.",
    usedBy: ["init", "adopt", "takeover", "daemon"],
  }),
} as const;
