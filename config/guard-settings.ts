// The settings that guard VM ports.

import * as z from "zod/mini";
import { ipAddress, listOf, offByDefault, setting } from "./value-kinds.ts";

function isPortRange(text: string): boolean {
  const [, first, last] =
    /^(?:(?:tcp|udp)\/)?([1-9][0-9]{0,4})(?:-([1-9][0-9]{0,4}))?$/.exec(text) ?? [];
  return Number(last ?? first) <= 65_535 && (last === undefined || Number(first) < Number(last));
}

/** YAML reads a bare port as a number. */
const nodePort = z.coerce
  .string()
  .check(
    z.overwrite((text) =>
      text
        .toLowerCase()
        .replace(/^([0-9-]+)[/:](tcp|udp)$/, "$2/$1")
        .replace(/^(tcp|udp):/, "$1/"),
    ),
  )
  .check(z.refine(isPortRange, "is not a port such as 22, udp/53 or tcp/8000-8100"));
const isolation = z.union([z.boolean(), z.literal("strict")], "is not one of true, false, strict");

export const guardSettings = {
  guestIsolation: setting("switch", "guest-isolation", z.optional(isolation), {
    fallback: "as at the last start; true on a new node, strict after an isolating Go version",
    meaning:
      "With true, VMs of this node reach each other only through the node's routing and firewall. With strict, they cannot reach each other at all.",
    usedBy: ["daemon", "conflist"],
  }),
  guestMacCheck: setting("switch", "guest-mac-check", z.optional(z.boolean()), {
    fallback: "as at the last start; true on a new node",
    meaning: "A VM may send only with its own MACs and leased addresses. Needs nft.",
    usedBy: ["daemon", "conflist"],
  }),
  allowMetadata: setting("switch", "allow-metadata", z.optional(z.boolean()), {
    fallback: "as at the last start; false on a new node, true with a warning on an upgraded one",
    meaning:
      "VMs may reach the cloud's metadata server, which hands out the node's credentials. Pods, DNS and NTP always reach it. Needs nft.",
    usedBy: ["daemon"],
  }),
  metadataAddress: setting("list", "metadata-address", z.optional(listOf(ipAddress)), {
    placeholder: "address",
    fallback: "as at the last start; at first the platform's metadata server, and none on local",
    meaning: "An address that --allow-metadata=false blocks. May be repeated.",
    usedBy: ["daemon"],
  }),
  dropNodeAccess: setting("switch", "drop-node-access", offByDefault, {
    meaning:
      "VMs reach only DHCP, ping and the ports of --allow-node-port on the node. Connections that the node opens still work. Needs nft.",
    usedBy: ["daemon"],
  }),
  allowNodePort: setting("list", "allow-node-port", z._default(listOf(nodePort), []), {
    placeholder: "port",
    meaning:
      "A port of the node that stays open with --drop-node-access: 22 (TCP), udp/53 or tcp/8000-8100. May be repeated.",
    usedBy: ["daemon"],
  }),
};
