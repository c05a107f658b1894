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
import { addressText, fileOnly, listOf } from "./value-kinds.ts";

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

/** The header's field has 128 bytes and ends with a zero. */
const bootFile = z
  .string()
  .check(z.regex(/^[ -~]{1,127}$/, "is not 1 to 127 printable ASCII characters"));

const bootFileOf = (client: string, meaning: string, fallback: string, schema = bootFile) =>
  fileOnly("text", `dhcp.bootFiles.${client}`, z.optional(schema), meaning, fallback);

export const dhcpSettings = {
  dhcpRoutes: fileOnly(
    "list",
    "dhcp.routes",
    z._default(
      keyedList(parseRoute, "destination").check(
        z.maxLength(MAX_ROUTES, `has more than ${MAX_ROUTES} routes`),
      ),
      [],
    ),
    "Routes for DHCP clients (options 121 and 249), each as `CIDR` or `CIDR=ROUTER`.",
  ),
  dhcpOptions: fileOnly(
    "list",
    "dhcp.options",
    z._default(keyedList(parseOption, "code"), []),
    "Further options for DHCP clients that request them, each as `CODE=TYPE:VALUE`.",
  ),
  dhcpBootServer: fileOnly(
    "text",
    "dhcp.bootServer",
    z.optional(
      addressText.check(
        z.refine((text) => parseIpv4(text) !== undefined, "is not an IPv4 address"),
      ),
    ),
    "TFTP server for network boot (next server, option 66).",
    "the gateway",
  ),
  dhcpBootFile: fileOnly(
    "text",
    "dhcp.bootFile",
    z.optional(bootFile),
    "File or URL for network boot (boot file name, option 67).",
    "none",
  ),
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
