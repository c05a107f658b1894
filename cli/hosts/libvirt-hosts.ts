// Reads the static hosts of a libvirt network's XML.

import { XmlElement, XmlError, parseXml } from "@rgrove/parse-xml";
import { BY_CLIENT_ID, type HostFile, readHostLines } from "./dnsmasq-hosts.ts";
import type { HostLine } from "./host-line.ts";

/** A network with the most hosts that can be imported has about 400,000 characters. */
const MAX_CHARACTERS = 4_000_000;

const refusal = (line: number, fault: string): HostFile => ({
  hosts: [{ line, fault, ignored: [] }],
  includes: [],
});

/** Also reads fragments, as `virsh net-update` takes them, and several networks in one file. */
export function readLibvirtHosts(text: string): HostFile {
  if (text.length > MAX_CHARACTERS)
    return refusal(1, `the XML has more than ${MAX_CHARACTERS} characters`);
  const blank = (part: string): string => part.replaceAll(/[^\n]/g, "");
  const xml = `<file>${text.replaceAll(/<\?xml\s[^<>]*>|<!DOCTYPE[^<>[]*>/g, blank)}</file>`;
  const hosts: HostLine[] = [];
  const options: [number, string][] = [];
  let [line, counted] = [1, 0];

  function visit(element: XmlElement): void {
    for (; counted < element.start; counted++) if (xml[counted] === "\n") line++;
    // The hosts below <dns> are DNS records.
    if (element.name === "dns") return;
    if (element.name === "host") hosts.push(hostOf(line, element));
    if (element.name.endsWith(":option")) options.push([line, element.attributes["value"] ?? ""]);
    for (const child of element.children) if (child instanceof XmlElement) visit(child);
  }

  try {
    const { root } = parseXml(xml, { includeOffsets: true });
    if (root !== null) visit(root);
  } catch (thrown) {
    // The parser is recursive.
    if (thrown instanceof RangeError) return refusal(1, "the XML is nested too deeply");
    if (!(thrown instanceof XmlError)) throw thrown;
    return refusal(thrown.line, `not XML: ${thrown.message.replace(/ \(line .*/s, "")}`);
  }
  const passed = readHostLines(options);
  return { ...passed, hosts: [...hosts, ...passed.hosts] };
}

function hostOf(line: number, { attributes, children }: XmlElement): HostLine {
  const { mac, ip, name, id, ...unknown } = attributes;
  const [misspelt] = Object.keys(unknown);
  let fault: string | undefined;
  if (misspelt !== undefined) fault = `<host> has no attribute ${misspelt}`;
  else if (ip?.includes(":") === true) fault = "a VM's IPv6 address follows from its IPv4 address";
  else if (id !== undefined && mac === undefined) fault = BY_CLIENT_ID;
  const ignored = children.flatMap((one) => (one instanceof XmlElement ? `<${one.name}>` : []));
  return {
    line,
    mac: mac?.trim(),
    ip: ip?.trim(),
    name: name?.trim() || undefined,
    fault,
    ignored,
  };
}
