// IP and MAC addresses as canonical text: parse once at an edge, compare and index as strings inside.

declare const brand: unique symbol;

/** Canonical text of an IPv4 (RFC 791 dotted quad) or IPv6 (RFC 5952) address. */
export type Ip = string & { readonly [brand]: "Ip" };
/** Lower-case colon form of a 48-bit MAC address, for example `02:00:0a:4d:00:05`. */
export type Mac = string & { readonly [brand]: "Mac" };
export type Family = 4 | 6;

/** Number of address bits of a family. */
export const familyBits = (family: Family): number => (family === 4 ? 32 : 128);

/** Four octets without leading zeros, so each address has one spelling. */
const IPV4 = /^(?:(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)\.){3}(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)$/;

/** Reads an IPv4 or IPv6 address; `undefined` for anything else (leading zeros, zones and prefixes are refused). */
export function parseIp(text: string): Ip | undefined {
  if (IPV4.test(text)) return text as Ip;
  return /^[0-9a-f:.]{2,45}$/i.test(text) ? canonicalIpv6(text) : undefined;
}

/** `10.0.0.5/24`, as `ip address` and CNI results print it, becomes `10.0.0.5`. Any other text stays as it is. */
export function withoutLength(text: string): string {
  const [, address = "", length] = /^(.+)\/(\d{1,3})$/.exec(text) ?? [];
  return (Number(length) <= (address.includes(":") ? 128 : 32) && parseIp(address)) || text;
}

/** Whether the text is an address in the form that {@link parseIp} answers with. */
export const isIp = (text: string): text is Ip => parseIp(text) === text;

/** Like {@link parseIp} for text that is known to be an address; throws a RangeError that names it otherwise. */
export function ip(text: string): Ip {
  const parsed = parseIp(text);
  if (parsed === undefined) throw new RangeError(`not an IP address: ${JSON.stringify(text)}`);
  return parsed;
}

export const ipFamily = (address: Ip): Family => (address.includes(":") ? 6 : 4);

/** The address as an unsigned integer of 32 or 128 bits. */
export function ipToNumber(address: Ip): bigint {
  return address.includes(":") ? ipv6ToNumber(address) : BigInt(ipv4ToUint(address));
}

/** Inverse of {@link ipToNumber}; `value` is taken modulo the family's width. */
export function ipFromNumber(family: Family, value: bigint): Ip {
  if (family === 4) return ipv4FromUint(Number(BigInt.asUintN(32, value)));
  const digits = BigInt.asUintN(128, value).toString(16).padStart(32, "0");
  return ip(digits.replace(/.{4}(?!$)/g, "$&:"));
}

/** The IPv4 address as a number from 0 to 2^32 - 1. */
export function ipv4ToUint(address: Ip): number {
  let value = 0;
  let octet = 0;
  for (let index = 0; index < address.length; index++) {
    const code = address.charCodeAt(index);
    if (code === 46) {
      value = value * 256 + octet;
      octet = 0;
    } else octet = octet * 10 + code - 48;
  }
  return value * 256 + octet;
}

export function ipv4FromUint(value: number): Ip {
  const text = `${value >>> 24}.${(value >>> 16) & 255}.${(value >>> 8) & 255}.${value & 255}`;
  return text as Ip;
}

/** Reads `02:ab:00:00:00:03`, `2:ab:0:0:0:3`, `02-AB-00-00-00-03`, `02ab.0000.0003` or `02ab00000003`; `undefined` for anything else. */
export function parseMac(text: string): Mac | undefined {
  if (/^[0-9a-f]{2}([:-][0-9a-f]{2}){5}$/i.test(text))
    return text.toLowerCase().replaceAll("-", ":") as Mac;
  // Only with colons: a name such as a-b-c-d-e-f stays a name.
  if (/^[0-9a-f]{1,2}(:[0-9a-f]{1,2}){5}$/i.test(text))
    return text.toLowerCase().replaceAll(/\b\w\b/g, "0$&") as Mac;
  if (!/^[0-9a-f]{4}(\.?)[0-9a-f]{4}\1[0-9a-f]{4}$/i.test(text)) return undefined;
  return text
    .toLowerCase()
    .match(/[0-9a-f]{2}/g)
    ?.join(":") as Mac;
}

/** What a search word may stand for, in the order in which to try. Twelve bare digits are a name or container ID first, then a MAC. */
export function meaningsOf(word: string): readonly [string, ...string[]] {
  const mac = parseMac(word);
  if (mac === undefined) return [withoutLength(word)];
  return /[:.-]/.test(word) ? [mac] : [word, mac];
}

/** Whether one interface can have it: all zeros are nobody's, and an odd first octet names a group (broadcast is one). */
export const isStationMac = (mac: Mac): boolean =>
  mac !== "00:00:00:00:00:00" && (Number.parseInt(mac.slice(0, 2), 16) & 1) === 0;

/** Six octets as a MAC address. */
export function macFromBytes(bytes: Uint8Array, at = 0): Mac {
  let text = hexadecimal[bytes[at] ?? 0] ?? "";
  for (let index = 1; index < 6; index++) text += `:${hexadecimal[bytes[at + index] ?? 0]}`;
  return text as Mac;
}

/** Two digits for each octet: every DHCP packet names a MAC. */
const hexadecimal: readonly string[] = Array.from({ length: 256 }, (_, octet) =>
  octet.toString(16).padStart(2, "0"),
);

export function macToBytes(mac: Mac): Uint8Array {
  const bytes = new Uint8Array(6);
  writeMac(bytes, 0, mac);
  return bytes;
}

/** Digit by digit: every set element and every neighbour entry has a MAC. */
export function writeMac(bytes: Uint8Array, at: number, mac: Mac): void {
  for (let index = 0; index < 6; index++) {
    const high = mac.charCodeAt(index * 3);
    const low = mac.charCodeAt(index * 3 + 1);
    bytes[at + index] = (high - (high < 58 ? 48 : 87)) * 16 + low - (low < 58 ? 48 : 87);
  }
}

/** A URL's host is read as RFC 4291 says, and written as RFC 5952 says. */
const canonicalIpv6 = (text: string): Ip | undefined =>
  URL.parse(`http://[${text}]`)?.hostname.slice(1, -1) as Ip | undefined;

function ipv6ToNumber(address: Ip): bigint {
  const [head = "", tail = ""] = address.split("::").map(digitsOf);
  return BigInt(`0x${head.padEnd(32 - tail.length, "0")}${tail}`);
}

const digitsOf = (groups: string): string =>
  groups
    .split(":")
    .map((group) => group.padStart(4, "0"))
    .join("");
