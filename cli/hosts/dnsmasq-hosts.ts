// Reads static hosts from lines: dnsmasq's dhcp-host options, its hosts files, and /etc/ethers.

import { parseMac } from "#core/address/address.ts";
import type { HostLine } from "./host-line.ts";

const HOST_OPTION = /^(?:--)?dhcp[-_]hosts?(?:\s*=|\s|$)/i;
/** These options name further files with hosts. */
const INCLUDE = /^(?:--)?(?:dhcp-hosts(?:file|dir)|conf-(?:file|dir)|read-ethers)\b/i;
const OTHER_OPTION = /^(?:--)?[a-z][a-z0-9-]*\s*(?:=|$)/i;

export interface HostFile {
  readonly hosts: readonly HostLine[];
  /** Lines that name further files, which are not read. */
  readonly includes: readonly number[];
}

/** `lines` are pairs of a line's number and its text. */
export function readHostLines(lines: readonly (readonly [number, string])[]): HostFile {
  const hosts: HostLine[] = [];
  const includes: number[] = [];
  for (const [line, written] of lines) {
    const text = written
      .replace(/(^|\s)#.*/s, "")
      .replaceAll(/["']/g, "")
      .trim();
    const isOtherOption = OTHER_OPTION.test(text) && macOf(text) === undefined;
    if (INCLUDE.test(text)) includes.push(line);
    else if (HOST_OPTION.test(text) || (text !== "" && !isOtherOption))
      hosts.push(hostOf(line, text.replace(HOST_OPTION, "")));
  }
  return { hosts, includes };
}

/** dnsmasq takes the fields in any order, and knows each by its form. */
function hostOf(line: number, text: string): HostLine {
  const words = text.split(/[\s,]+/).filter((word) => word !== "");
  const {
    mac = [],
    ip = [],
    name = [],
    id = [],
    ignored = [],
    ...other
  } = Object.groupBy(words, kindOf);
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

function kindOf(word: string) {
  if (macOf(word) !== undefined) return "mac";
  if (/^\d+(\.\d+){3}(\/\d+)?$/.test(word)) return "ip";
  // Tags, IPv6 addresses and lease times.
  if (/^((set|tag|net):.*|id:\*|\[.*\]|infinite|\d{1,10}[smhdw]?)$/i.test(word)) return "ignored";
  if (/^id:/i.test(word)) return "id";
  if (word === "ignore") return "ignore";
  // A mistyped address or MAC must not become a name.
  const isMistyped = /^(\d+\.\d+\.|([0-9a-f]{1,2}-){3})/i.test(word);
  return /^\w[\w.-]*$/.test(word) && !isMistyped ? "name" : "unknown";
}

/** dnsmasq may put the hardware type first. */
const macOf = (word: string): string | undefined => parseMac(word.replace(/^0?1-(?=.*:)/, ""));
