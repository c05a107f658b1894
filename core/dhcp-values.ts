// Reads the operator's DHCP settings: resolvers, routes and options by code.

import { type Ip, ipFamily, ipv4ToUint, parseIp } from "#core/address/address.ts";
import { type Prefix, hasHostBits, parsePrefix } from "#core/address/prefix.ts";

/** In a list of DNS servers, this word stands for the host's upstream resolvers. */
export const HOST_RESOLVERS = "host";
/** With this many routes, a reply still fits the 576 bytes that every client accepts. */
export const MAX_ROUTES = 24;
const MAX_VALUE_BYTES = 255;

export interface RouteSetting {
  readonly destination: Prefix;
  /** Undefined: the VM's gateway. */
  readonly router: Ip | undefined;
}

export interface OptionSetting {
  readonly code: number;
  readonly value: Uint8Array;
}

/** Codes that have a setting of their own. */
const SETTING_OF: Readonly<Record<number, string>> = {
  3: "dhcp.routes",
  6: "dns",
  15: "dhcp.domain",
  42: "dhcp.ntp",
  51: "dhcp.leaseSeconds",
  66: "dhcp.bootServer",
  67: "dhcp.bootFile",
  119: "dhcp.search",
  121: "dhcp.routes",
  249: "dhcp.routes",
};
/** Netmask, host name, MTU, broadcast address, and the protocol's own options. */
const COMPUTED = [1, 12, 26, 28, 50, 52, 53, 54, 55, 56, 57, 58, 59, 61, 80, 81, 82];

export const isBootUrl = (file: string): boolean => /^https?:\/\//i.test(file);

export function parseIpv4(text: string): Ip | undefined {
  const ip = parseIp(text);
  return ip !== undefined && ipFamily(ip) === 4 ? ip : undefined;
}

/** Reads `10.0.0.0/8` or `10.0.0.0/8=10.77.100.5`. A string says what is wrong. */
export function parseRoute(text: string): RouteSetting | string {
  const [target = "", via, ...rest] = text.split("=");
  const destination = parsePrefix(target);
  const router = via === undefined ? undefined : parseIpv4(via);
  if (destination?.family !== 4 || rest.length > 0 || (via !== undefined && router === undefined))
    return "is not an IPv4 route such as 10.0.0.0/8 or 10.0.0.0/8=10.77.100.5";
  return hasHostBits(target) ? "has host bits set" : { destination, router };
}

/** Reads `CODE=TYPE:VALUE`, for example `252=text:http://wpad/wpad.dat`. A string says what is wrong. */
export function parseOption(text: string): OptionSetting | string {
  const [, digits, type = "", written = ""] = /^(\d{1,3})=(\w+):(.+)$/s.exec(text) ?? [];
  const code = Number(digits);
  const encode = ENCODERS.get(type);
  if (encode === undefined)
    return "is not CODE=TYPE:VALUE with the type text, ip, u8, u16, u32 or hex (text with blanks or commas needs a quoted item of a YAML list)";
  if (code < 1 || code > 254) return "has a code outside 1 to 254";
  if (code in SETTING_OF) return `sets option ${code}; use ${SETTING_OF[code]} for it`;
  if (COMPUTED.includes(code)) return `sets option ${code}, which the broker owns`;
  const bytes = encode(written);
  if (bytes === undefined) return `has no valid value of the type ${type}`;
  if (bytes.length > MAX_VALUE_BYTES) return `has a value of more than ${MAX_VALUE_BYTES} bytes`;
  return { code, value: Uint8Array.from(bytes) };
}

type Encoder = (written: string) => readonly number[] | undefined;

const bigEndian = (value: number, size: number): number[] =>
  Array.from({ length: size }, (_, index) => (value >>> (8 * (size - 1 - index))) & 255);

const unsigned =
  (size: number): Encoder =>
  (written) =>
    /^\d+$/.test(written) && Number(written) < 256 ** size
      ? bigEndian(Number(written), size)
      : undefined;

const ENCODERS = new Map<string, Encoder>([
  ["text", (written) => [...new TextEncoder().encode(written)]],
  [
    "ip",
    (written) => {
      const ips = written.split("+").map(parseIpv4);
      return ips.every((ip) => ip !== undefined)
        ? ips.flatMap((ip) => bigEndian(ipv4ToUint(ip), 4))
        : undefined;
    },
  ],
  ["u8", unsigned(1)],
  ["u16", unsigned(2)],
  ["u32", unsigned(4)],
  [
    "hex",
    (written) =>
      /^[0-9a-f]{2}(:?[0-9a-f]{2})*$/i.test(written)
        ? written.match(/[0-9a-f]{2}/gi)?.map((pair) => Number.parseInt(pair, 16))
        : undefined,
  ],
]);
