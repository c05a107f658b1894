// Settings for the routes, options and network boot that VMs get by DHCP.

import * as z from "zod/mini";
import { parseIp } from "#core/address/address.ts";
import {
  HOST_RESOLVERS,
  MAX_ROUTES,
  isBootUrl,
  parseIpv4,
  parseOption,
  parseRoute,
} from "#core/dhcp-values.ts";
import { addressText, listOf } from "./value-kinds.ts";

export const dnsServer = addressText.check(
  z.refine(
    (text) => text === HOST_RESOLVERS || parseIp(text) !== undefined,
    `is not an IP address or the word ${HOST_RESOLVERS}`,
  ),
);

/** `parse` returns a string that says what is wrong. */
const parsedBy = (parse: (text: string) => object | string) =>
  z.string().check(
    z.refine((text) => typeof parse(text) !== "string", {
      error: ({ input }) => [parse(String(input))].find((result) => typeof result === "string"),
    }),
  );

/** Items of the form `KEY=…`, each key at most once. */
const keyedList = (parse: (text: string) => object | string, key: string) =>
  listOf(parsedBy(parse)).check(
    z.refine(
      (items) =>
        new Set(items.map((item) => item.split("=")[0]?.replace(/^0+/, ""))).size === items.length,
      `names one ${key} twice`,
    ),
  );

const usedBy = ["daemon"] as const;

/** The header's field has 128 bytes and ends with a zero. */
const bootFile = z
  .string()
  .check(z.regex(/^[ -~]{1,127}$/, "is not 1 to 127 printable ASCII characters"));

const bootFileOf = (client: string, meaning: string, fallback: string, schema = bootFile) =>
  ({
    key: `dhcp.bootFiles.${client}`,
    kind: "text",
    schema: z.optional(schema),
    meaning,
    fallback,
    usedBy,
  }) as const;

export const dhcpSettings = {
  dhcpRoutes: {
    key: "dhcp.routes",
    kind: "list",
    schema: z._default(
      keyedList(parseRoute, "destination").check(
        z.maxLength(MAX_ROUTES, `has more than ${MAX_ROUTES} routes`),
      ),
      [],
    ),
    meaning: "Routes for DHCP clients (options 121 and 249), each as `CIDR` or `CIDR=ROUTER`.",
    usedBy,
  },
  dhcpOptions: {
    key: "dhcp.options",
    kind: "list",
    schema: z._default(keyedList(parseOption, "code"), []),
    meaning: "Further options for DHCP clients that request them, each as `CODE=TYPE:VALUE`.",
    usedBy,
  },
  dhcpBootServer: {
    key: "dhcp.bootServer",
    kind: "text",
    schema: z.optional(
      addressText.check(
        z.refine((text) => parseIpv4(text) !== undefined, "is not an IPv4 address"),
      ),
    ),
    meaning: "TFTP server for network boot (next server, option 66).",
    fallback: "the gateway",
    usedBy,
  },
  dhcpBootFile: {
    key: "dhcp.bootFile",
    kind: "text",
    schema: z.optional(bootFile),
    meaning: "File or URL for network boot (boot file name, option 67).",
    fallback: "none",
    usedBy,
  },
  dhcpBootBios: bootFileOf("bios", "Boot file for a PC BIOS.", "dhcp.bootFile"),
  dhcpBootUefi: bootFileOf("uefi", "Boot file for UEFI firmware.", "dhcp.bootFile"),
  dhcpBootUefiHttp: bootFileOf(
    "uefiHttp",
    "URL for UEFI HTTP boot.",
    "the file for UEFI",
    bootFile.check(z.refine(isBootUrl, "is not an http:// or https:// URL")),
  ),
  dhcpBootIpxe: bootFileOf(
    "ipxe",
    "Script or URL for a running iPXE.",
    "the file for its firmware",
  ),
} as const;
