// The parts of the answer of `why` as text.

import type { AddressAnswer, LeaseAnswer, RecordedEvent } from "#api/contract.ts";
import type { HistoryAnswer, Holding } from "#api/history.ts";
import { isStatic } from "#core/ledger/static-lease.ts";
import type { Millis } from "#core/time.ts";
import type { PortFacts } from "#cli/doctor/traffic/why-facts.ts";
import { describeEvent } from "#cli/event-text.ts";
import type { Terminal } from "#cli/terminal.ts";
import { formatPairs, formatTable, oneLine } from "#cli/text-table.ts";
import { localTime, relative, rfc3339 } from "#cli/time-text.ts";
import { wrapAroundCommands } from "#cli/wrap-text.ts";

export function addressText(answer: AddressAnswer, now: number, port?: PortFacts): string {
  const { lease, route, neighbour } = answer;
  const pairs: (readonly [string, string])[] = [
    ["address", answer.ip],
    ...(answer.ipv6 === undefined ? [] : [["ipv6", answer.ipv6] as const]),
    ["pool", answer.pool ?? "none"],
    [
      "state",
      answer.excluded === undefined
        ? (lease?.state ?? (answer.usedOn === undefined ? "free" : "in use without a lease"))
        : `not allocated here: ${answer.excluded}`,
    ],
  ];
  if (answer.usedOn !== undefined) pairs.push(["used on", answer.usedOn.join(", ")]);
  if (answer.reservedFor !== undefined) pairs.push(["reserved", `for ${answer.reservedFor}`]);
  if (lease !== undefined) {
    pairs.push(
      ["owner", lease.owner],
      ["since", `${relative(lease.since, now)} (${rfc3339(lease.since)})`],
    );
    if (lease.until !== undefined && isStatic({ state: "leased", until: lease.until }))
      pairs.push(["until", "no end (static)"]);
    else if (lease.until !== undefined)
      pairs.push(["until", `${relative(lease.until, now)} (${rfc3339(lease.until)})`]);
    if (lease.ipv6Until !== undefined)
      pairs.push([
        "dhcpv6",
        `ends ${relative(lease.ipv6Until, now)} (${rfc3339(lease.ipv6Until)})`,
      ]);
    if (lease.provisional)
      pairs.push(["delivery", "not confirmed: kept until its container is known to be gone"]);
    if (lease.attachment?.podName !== undefined)
      pairs.push([
        "pod",
        `${lease.attachment.podNamespace ?? "default"}/${lease.attachment.podName}`,
      ]);
    if (lease.vmID !== undefined) pairs.push(["vm", lease.vmID]);
    if (lease.hostname !== undefined) pairs.push(["host name", lease.hostname]);
    const portName = lease.port ?? port?.name;
    if (portName !== undefined) pairs.push(["port", portName]);
    if (lease.vmState !== undefined) pairs.push(["vm state", lease.vmState]);
    if (lease.policyInForce !== undefined) pairs.push(["policy", policyInWords(lease)]);
    if (lease.sticky !== undefined) pairs.push(["sticky", lease.sticky]);
    pairs.push(["sequence", String(lease.sequence)]);
  }
  pairs.push(
    ["route", routeInWords(route)],
    [
      "neighbour",
      answer.lease?.state === "leased" && answer.lease.owner.endsWith("(floating)")
        ? `learned by ARP; ip neighbour show ${answer.ip} names the holder`
        : neighbour === undefined
          ? "none"
          : `${neighbour.mac}${neighbour.state === undefined ? "" : ` (${neighbour.state})`}`,
    ],
  );
  return formatPairs(port === undefined ? pairs : [...pairs, ...portPairs(port)]);
}

function portPairs({ state, counters, filters, rules }: PortFacts): (readonly [string, string])[] {
  const listed = (name: string, items: readonly string[]) =>
    (items.length === 0 ? ["none"] : items).map(
      (item, index) => [index === 0 ? name : "", item] as const,
    );
  return [
    ["port state", state],
    ["counters", counters],
    ...listed("filters", filters),
    ...listed("rules", rules),
  ];
}

function routeInWords(route: AddressAnswer["route"]): string {
  if (route === undefined) return "unknown";
  if (route.present) return route.expected ? "present" : "present, but no lease needs it";
  return route.expected ? "MISSING" : "none";
}

const holderOf = ({ name, owner }: Holding): string => name ?? owner.replace(/^guest /, "VM ");

/** The answer in one line for each address. */
export function summaryText(
  subject: string,
  { holdings, begins }: HistoryAnswer,
  at: Millis | undefined,
): string {
  const when = at === undefined ? "" : ` at ${localTime(at)}`;
  const lines = holdings
    .filter(({ ended }) => at !== undefined || ended === undefined)
    .map((one) => {
      const where = [
        one.name && one.mac,
        one.port && `port ${one.port}`,
        at === undefined && one.vmState,
      ]
        .filter(Boolean)
        .join(", ");
      return `${holderOf(one)} ${at === undefined ? "has" : "had"} ${one.ip}${when}${where && ` (${where})`}`;
    });
  if (lines.length > 0) return lines.map((line) => `${oneLine(line)}\n`).join("");
  if (at === undefined) return `${subject} has no address on this node\n`;
  if (begins === undefined) return "Unknown: this node has no history\n";
  return at < begins
    ? `Unknown: the history begins at ${localTime(begins)}\n`
    : `No lease is recorded for ${subject}${when}\n`;
}

export const holdingsText = (holdings: readonly Holding[]): string =>
  holdings.length === 0
    ? ""
    : formatTable(
        ["HOLDER", "IP", "FROM", "TO"],
        holdings.map((one) => [
          holderOf(one),
          one.ip,
          localTime(one.since),
          one.ended === undefined ? "now" : localTime(one.ended),
        ]),
      );

/** The short form leaves the owner out where a name or MAC identifies it. */
export function eventsText(
  events: readonly RecordedEvent[],
  now: Millis,
  wide: boolean,
  terminal: Terminal,
): string {
  const short = terminal.screen !== undefined && !wide;
  const shown = (event: RecordedEvent): RecordedEvent =>
    short && (event["name"] ?? event["mac"]) !== undefined
      ? { ...event, ownerText: undefined }
      : event;
  return events
    .map((event) => {
      const lead = `${relative(event.at, now)}: `;
      const text = describeEvent(shown(event));
      return `${lead}${terminal.screen === undefined ? text : wrapAroundCommands(text, lead.length, terminal)}\n`;
    })
    .join("");
}

function policyInWords({ policy, policyInForce = "" }: LeaseAnswer): string {
  if (policy === undefined) return `${policyInForce} (the VM has none of its own)`;
  return policy === policyInForce ? policy : `${policyInForce} (${policy} is not defined)`;
}
