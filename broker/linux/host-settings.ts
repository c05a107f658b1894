// Host settings that cut guests off. Each check returns the fault, or undefined. `doctor` runs them all, and a trace those of one step.

import { type Path, describeDrop } from "#broker/firewall/paths.ts";
import { type Ip, parseIp } from "#core/address/address.ts";
import { containsIp, parsePrefix } from "#core/address/prefix.ts";
import { asError } from "#core/errors.ts";
import type { Report } from "#core/problems/row.ts";
import { problemOf } from "#core/problems/table.ts";
import { runCommand } from "./command.ts";
import { type LinkFacts, linesFrom, readQueues } from "./link-facts.ts";
import { blockedForAll } from "./packet-filters.ts";
import { sysctls } from "./sysctl.ts";

/** The kernel evicts some entries from a full table, so the count stays just below the limit. */
const FULL = 0.99;
/** `arp_ignore`: answer no request. */
const IGNORE_ALL = 8;
const MAX_CULPRITS = 3;

const confKey = (link: string, name: string): string => `net/ipv4/conf/${link}/${name}`;
const numberAt = (key: string): number => Number(sysctls.read(key));

const wrongSysctl = (effect: string, key: string, value: number): Report =>
  problemOf("host settings/sysctl", { effect, key, value, found: numberAt(key) });

export function forwardingOff(link: string): Report | undefined {
  const key = confKey(link, "forwarding");
  const effect = `the node does not forward packets from ${link}`;
  return numberAt(key) === 0 ? wrongSysctl(effect, key, 1) : undefined;
}

export function arpOff({ ifname, flags }: LinkFacts): Report | undefined {
  if (flags.includes("NOARP")) return problemOf("host settings/no-arp", { link: ifname });
  const key = ["all", ifname]
    .map((link) => confKey(link, "arp_ignore"))
    .find((one) => numberAt(one) === IGNORE_ALL);
  return key === undefined ? undefined : wrongSysctl(`${ifname} answers no ARP request`, key, 1);
}

export function pingIgnored(): Report | undefined {
  const key = "net/ipv4/icmp_echo_ignore_all";
  if (numberAt(key) !== 1) return undefined;
  return { ...wrongSysctl("the node answers no ping", key, 0), severity: "warning" };
}

export const spanningTree = ({ ifname, linkinfo }: LinkFacts): Report | undefined =>
  (linkinfo?.info_data?.stp_state ?? 0) === 0
    ? undefined
    : problemOf("host settings/spanning-tree", { bridge: ifname });

export function conntrackFull(): Report | undefined {
  const count = numberAt("net/netfilter/nf_conntrack_count");
  const limit = numberAt("net/netfilter/nf_conntrack_max");
  return limit > 0 && count >= limit * FULL
    ? problemOf("host settings/conntrack-full", { count, limit })
    : undefined;
}

/** A shaper drops packets too, but it also sends some. */
export async function closedQueue(link: string): Promise<Report | undefined> {
  const queue = (await readQueues(link)).find(
    ({ text, sent, dropped }) => / root\b/.test(text) && sent === 0 && dropped > 0,
  );
  return queue && problemOf("host settings/queue", { link, ...queue });
}

/** Each list holds the same paths for another guest. */
export async function untracked(...guests: (readonly Path[])[]): Promise<Report | undefined> {
  const [found] = await blockedForAll(guests, "notrack").catch(() => []);
  return found && problemOf("host settings/untracked", { rule: describeDrop(found.drop) });
}

export interface RouteQuestion {
  readonly from: Ip;
  readonly to: Ip;
  /** The link by which the packet enters. Empty if the node sends it. */
  readonly entry: string;
  /** Further words of `ip route get`, such as a mark. */
  readonly selectors?: readonly string[];
}

export interface Route extends RouteQuestion {
  /** The link by which the packet leaves. Empty if it is for the node, and undefined if there is no route. */
  readonly exit: string | undefined;
  /** The kernel's answer. */
  readonly text: string;
}

export async function lookUpRoute(question: RouteQuestion): Promise<Route> {
  const { from, to, entry, selectors = [] } = question;
  const words = ["route", "get", to, "from", from, ...(entry === "" ? [] : ["iif", entry])];
  try {
    const [text = ""] = (await runCommand("ip", [...words, ...selectors])).split("\n");
    const exit = text.startsWith("local ") ? "" : / dev (\S+)/.exec(text)?.[1];
    return { ...question, exit, text: text.replace(/ uid \d+/, "").trim() };
  } catch (thrown) {
    return { ...question, exit: undefined, text: asError(thrown).message.replace(/.*: /, "") };
  }
}

/** Names the routes and routing rules behind a route that is missing or wrong. */
export async function routeFault({ from, to, entry, exit, text }: Route): Promise<Report> {
  const unforwarded = entry === "" || exit !== undefined ? undefined : forwardingOff(entry);
  if (unforwarded !== undefined) return unforwarded;
  const rules = (await linesFrom("ip", "-4", "rule")).filter(
    (rule) => selects(rule, "from", from) && selects(rule, "to", to),
  );
  const routesTo = (ip: Ip) => linesFrom("ip", "-4", "route", "show", "table", "all", "match", ip);
  const table = / table (\S+)/.exec(text)?.[1];
  // With rp_filter, the kernel also looks up the way back.
  const culprits =
    exit === undefined
      ? [...rules, ...(await routesTo(to)), ...(await routesTo(from))].filter((line) =>
          /\b(?:blackhole|unreachable|prohibit)\b/.test(line),
        )
      : rules.filter((rule) => rule.includes(` lookup ${table}`));
  const isReversePath = /cross-device/.test(text);
  const answer =
    exit === undefined
      ? `no route from ${from} to ${to} (${isReversePath ? `rp_filter refuses this source on ${entry}` : text})`
      : `the route ${text}`;
  const by = [...new Set(culprits)].slice(0, MAX_CULPRITS).join("; ");
  return problemOf("host settings/route", { answer: by === "" ? answer : `${answer}, by ${by}` });
}

/** False if the routing rule names other addresses. */
function selects(rule: string, word: "from" | "to", ip: Ip): boolean {
  const range = new RegExp(` ${word} (\\d\\S+)`).exec(rule)?.[1] ?? "";
  const prefix = parsePrefix(parseIp(range) === undefined ? range : `${range}/32`);
  return prefix === undefined || rule.includes(" not ") || containsIp(prefix, ip);
}
