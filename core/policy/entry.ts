// One entry of a policy's list, such as `203.0.113.0/24 tcp/443`: its parser and its canonical text.

import { type Family, ipFamily, ipFromNumber, ipToNumber, parseIp } from "#core/address/address.ts";
import { formatPrefix, hasHostBits, isSingle, parsePrefix } from "#core/address/prefix.ts";
import { type Span, blocksOf, spanOf } from "#core/address/span.ts";

export interface AddressRange extends Span {
  readonly family: Family;
}

export type Target =
  | ({ readonly kind: "addresses" } & AddressRange)
  /** The domain and its subdomains. */
  | { readonly kind: "domain"; readonly name: string }
  /** The DNS servers that the node gives to its VMs. */
  | { readonly kind: "dns" }
  /** Only the built-in policy `public` has it. */
  | { readonly kind: "internet" };

export interface Service {
  readonly protocol: "tcp" | "udp" | "icmp";
  /** The responder's first and last port. Undefined: all. */
  readonly ports?: readonly [number, number] | undefined;
}

export interface Entry {
  readonly target: Target;
  /** Undefined: every protocol. */
  readonly service?: Service | undefined;
}

const PROTOCOLS = ["tcp", "udp", "icmp"] as const;
const HIGHEST_PORT = 65_535;
/** RFC 1035 2.3.4. Names of services begin with an underscore. */
const LONGEST_DOMAIN = 253;
const LABEL = /^[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9])?$/;
const FORM = "write an address, a range, a domain or dns, then optionally tcp/443, udp or icmp";

/** A text says why the input is no entry. */
export function parseEntry(text: string): Entry | string {
  const [first = "", ...rest] = text
    .trim()
    .toLowerCase()
    .replaceAll(/\s+-\s+/g, "-")
    .split(/\s+/);
  const target = parseTarget(first);
  if (typeof target === "string") return target;
  if (rest.length === 0) return { target };
  const service = parseService(rest.join(" "));
  return typeof service === "string" ? service : { target, service };
}

export const formatEntry = ({ target, service }: Entry): string =>
  service === undefined
    ? formatTarget(target)
    : `${formatTarget(target)} ${formatService(service)}`;

/** An address, a CIDR or `first-last`. nft reads all three. */
export function formatRange(range: AddressRange): string {
  const { family, first, last } = range;
  const [block, more] = blocksOf(family, range);
  if (block === undefined || more !== undefined)
    return `${ipFromNumber(family, first)}-${ipFromNumber(family, last)}`;
  return isSingle(block) ? ipFromNumber(family, first) : formatPrefix(block);
}

export const formatPorts = ([first, last]: readonly [number, number]): string =>
  first === last ? `${first}` : `${first}-${last}`;

const formatService = ({ protocol, ports }: Service): string =>
  ports === undefined ? protocol : `${protocol}/${formatPorts(ports)}`;

function formatTarget(target: Target): string {
  if (target.kind === "addresses") return formatRange(target);
  return target.kind === "domain" ? target.name : target.kind;
}

function parseTarget(word: string): Target | string {
  if (word === "dns") return { kind: "dns" };
  const prefix = parsePrefix(word);
  if (prefix !== undefined)
    return hasHostBits(word)
      ? `has host bits set; write ${formatPrefix(prefix)}, or the address without a length`
      : { kind: "addresses", family: prefix.family, ...spanOf(prefix) };
  const ends = word.split("-").map((end) => parseIp(end));
  const [from, to] = [ends[0], ends.at(-1)];
  if (from === undefined || to === undefined || ends.length > 2) return parseDomain(word);
  const [family, first, last] = [ipFamily(from), ipToNumber(from), ipToNumber(to)];
  return family === ipFamily(to) && first <= last
    ? { kind: "addresses", family, first, last }
    : "is not a range from a lower to a higher address of one family";
}

function parseDomain(word: string): Target | string {
  if (/^\*?\./.test(word))
    return "has a wildcard; write the domain alone, which includes its subdomains";
  if (/^[^:]+:[0-9]+$/.test(word))
    return `has its port behind a colon; write ${word.replace(":", " tcp/")}`;
  const name = word.replace(/\.$/, "");
  const labels = name.split(".");
  // A single word, such as `any` or `tcp`, is more often a mistake than a top-level domain. That needs its final dot.
  const isDomain =
    word.includes(".") &&
    name.length <= LONGEST_DOMAIN &&
    labels.every((label) => LABEL.test(label)) &&
    /^[a-z]/.test(labels.at(-1) ?? "");
  if (!isDomain) return `is not an entry; ${FORM}`;
  return { kind: "domain", name: labels.length === 1 ? `${name}.` : name };
}

/** A port without a protocol is a TCP port, as in `--allow-node-port`. */
function parseService(text: string): Service | string {
  const [, word = "tcp", first, last = first] =
    /^([a-z]+)?(?:(?:^|[/: ])([0-9]+)(?:-([0-9]+))?)?$/.exec(
      text.replace(/^([0-9-]+)[/: ]([a-z]+)$/, "$2/$1"),
    ) ?? ["", ""];
  const protocol = PROTOCOLS.find((one) => one === word);
  if (protocol === undefined)
    return "does not end in one protocol or port, such as tcp/443, udp/5000-5010 or icmp";
  if (first === undefined) return { protocol };
  if (protocol === "icmp") return "has a port, but ICMP has none";
  const ports = [Number(first), Number(last)] as const;
  return ports[0] >= 1 && ports[0] <= ports[1] && ports[1] <= HIGHEST_PORT
    ? { protocol, ports }
    : `does not have ports from 1 to ${HIGHEST_PORT}, the lower one first`;
}
