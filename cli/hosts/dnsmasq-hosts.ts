// Reads static hosts from lines: dnsmasq's dhcp-host options, its hosts files, and /etc/ethers.

import { MAX_IMPORTED_HOSTS } from "#api/vms.ts";
import { parseMac } from "#core/address/address.ts";
import type { HostLine } from "./host-line.ts";

const HOST_OPTION = /^(?:--)?dhcp[-_]hosts?(?:\s*=|\s|$)/i;
/** These options name further files with hosts. */
const INCLUDE = /^(?:--)?(?:dhcp-hosts(?:file|dir)|conf-(?:file|dir)|read-ethers)\b/i;
const OTHER_OPTION = /^(?:--)?[a-z][a-z0-9-]*\s*(?:=|$)/i;
/** dnsmasq reads 1,024 characters of a line. */
const LONGEST_LINE = 4_096;
const MAX_INCLUDES = 32;

export interface HostFile {
  readonly hosts: readonly HostLine[];
  /** Lines that name further files, which are not read. */
  readonly includes: readonly number[];
}

/** The lines that are neither empty nor comments, each with its number. */
export function* numberedLines(text: string): Generator<readonly [number, string]> {
  let [line, counted] = [1, 0];
  for (const { index, 0: written } of text.matchAll(/(?<![^\n])[^\S\n]*[^\s#][^\n]*/g)) {
    for (; counted < index; counted++) if (text[counted] === "\n") line++;
    counted += written.length;
    yield [line, written];
  }
}

/** `lines` are pairs of a line's number and its text. The reading stops at the first host beyond the limit. */
export function readHostLines(lines: Iterable<readonly [number, string]>): HostFile {
  const hosts: HostLine[] = [];
  const includes: number[] = [];
  for (const [line, written] of lines) {
    if (hosts.length > MAX_IMPORTED_HOSTS) break;
    const text = written
      .slice(0, LONGEST_LINE + 1)
      .replace(/(^|\s)#.*/s, "")
      .replaceAll(/["']/g, "")
      .trim();
    const isCut = written.length > LONGEST_LINE && !/\s#/.test(written.slice(0, LONGEST_LINE));
    const isOtherOption = OTHER_OPTION.test(text) && macOf(text) === undefined;
    if (INCLUDE.test(text)) {
      if (includes.length < MAX_INCLUDES) includes.push(line);
    } else if (HOST_OPTION.test(text) || (text !== "" && !isOtherOption))
      hosts.push(isCut ? tooLong(line) : hostOf(line, text.replace(HOST_OPTION, "")));
  }
  return { hosts, includes };
}

const tooLong = (line: number): HostLine => ({
  line,
  fault: `the line has more than ${LONGEST_LINE} characters`,
  ignored: [],
});

/** dnsmasq takes the fields in any order, and knows each by its form. */
function hostOf(line: number, text: string): HostLine {
  const words = text.split(/[\s,]+/).filter((word) => word !== "");
  const has = {
    mac: words.some((word) => word.includes(":") && macOf(word) !== undefined),
    ip: words.some(isIp),
  };
  const {
    mac = [],
    ip = [],
    name = [],
    id = [],
    ignored = [],
    ...other
  } = Object.groupBy(words, (word) => kindOf(word, has));
  const host = { line, mac: macOf(mac[0] ?? ""), ip: ip[0]?.replace(/\/\d+$/, ""), name: name[0] };
  const repeated = [mac, ip, name].find((some) => some.length > 1);
  let fault: string | undefined;
  if (other.unknown !== undefined)
    fault = `${JSON.stringify(other.unknown[0])} is not a single MAC, an IPv4 address or a host name`;
  else if (other.ignore !== undefined) fault = "the broker cannot ignore a host";
  else if (repeated !== undefined) fault = `only one of ${repeated.join(", ")} can be used`;
  else if (id.length > 0 && mac.length === 0) fault = BY_CLIENT_ID;
  return { ...host, fault, ignored: [...id, ...ignored] };
}

export const BY_CLIENT_ID = "the broker identifies a VM by its MAC, not by a client identifier";

type WordKind = "mac" | "ip" | "ignored" | "id" | "ignore" | "name" | "unknown";

const isIp = (word: string): boolean => /^\d+(\.\d+){3}(\/\d+)?$/.test(word);

/** To dnsmasq, `deadbeefcafe` is a name. It counts as a MAC only if the line has none with colons. */
function kindOf(word: string, has: { readonly mac: boolean; readonly ip: boolean }): WordKind {
  if (macOf(word) !== undefined && (word.includes(":") || !has.mac)) return "mac";
  if (isIp(word)) return "ip";
  // Tags, IPv6 addresses and lease times.
  if (/^((set|tag|net):.*|id:\*|\[.*\]|infinite|\d{1,10}[smhdw]?)$/i.test(word)) return "ignored";
  if (/^id:/i.test(word)) return "id";
  if (word === "ignore") return "ignore";
  // A mistyped address or MAC must not become the name of a host that then lacks it.
  if (!has.ip && /^\d+\.\d+\.[\d.]*[a-z]?[\d.]*$/i.test(word)) return "unknown";
  if (!has.mac && /^(\w{2}-){4,}\w{0,3}$/.test(word)) return "unknown";
  // dnsmasq checks only the first label.
  return /^[\p{L}\p{N}_][\p{L}\p{M}\p{N}_-]*(\.[^:]*)?$/u.test(word) ? "name" : "unknown";
}

/** dnsmasq may put the hardware type first. */
const macOf = (word: string): string | undefined => parseMac(word.replace(/^0?1-(?=.*:)/, ""));
