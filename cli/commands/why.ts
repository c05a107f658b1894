// cocoon-net why: the present and the past of an address, MAC, pod, VM or port.

import { Command, Option } from "commander";
import type { AddressAnswer, RecordedEvent } from "#api/contract.ts";
import { type HistoryAnswer, type HistoryQuery, isAbout } from "#api/history.ts";
import type { Problem } from "#api/problems.ts";
import type { NodeReader } from "#broker/offline/stored-node.ts";
import {
  ip as toIp,
  ipFamily,
  meaningsOf,
  parseIp,
  parseMac,
  withoutLength,
} from "#core/address/address.ts";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import { shellWord } from "#core/shell-word.ts";
import type { Config } from "#config/load.ts";
import { readPoolFile } from "#state/pool-file.ts";
import { type Context, lenientConfig } from "#cli/context.ts";
import type { PortFacts } from "#cli/doctor/traffic/why-facts.ts";
import { forPrograms } from "#cli/leases/lease-table.ts";
import { isForPrograms, isWide, outputOption, showAnswer } from "#cli/output.ts";
import { TIME_FORMS, parseTime } from "#cli/parse-time.ts";
import { problemsText } from "#cli/problem-text.ts";
import { readNode, statusOrReason } from "#cli/read-node.ts";
import { addSettings } from "#cli/setting-options.ts";
import { rfc3339 } from "#cli/time-text.ts";
import { explainAbsence } from "#cli/why/absence.ts";
import { oneLine } from "#cli/text-table.ts";
import { addressText, eventsText, holdingsText, summaryText } from "#cli/why/why-text.ts";

/** Holders, and events, in a table and in the other formats. */
const [SHOWN, SHOWN_WIDE] = [10, 1_000];
/** Addresses of one name whose facts are shown. */
const DETAILED = 4;
/** Problems that keep every new client from getting an address. */
const BLOCKING = ["not-serving", "pool-full", "node-closed", "lost-dhcp-requests", "dhcp-socket"];

type Question = HistoryQuery & { readonly subject: string };
interface Explanation extends HistoryAnswer {
  readonly address?: AddressAnswer;
  /** The addresses that the subject is or holds now. */
  readonly current?: readonly AddressAnswer[];
  /** What else the node has on a subject that holds no address. */
  readonly notes?: readonly string[];
}

export function whyCommand(context: Context): Command {
  const command = new Command("why")
    .description("explain an address, MAC, pod, VM or port: holder, problems and history")
    .argument("<subject>", "an address, MAC, [namespace/]pod, VM name, container ID or port")
    .addOption(new Option("--at <time>", "show the holder at this time").conflicts("cluster"))
    .addOption(
      new Option("--cluster", "look in the central store: all nodes, pools, claims and VIPs"),
    )
    .addOption(outputOption());
  addSettings(command, "why").addHelpText(
    "after",
    `\nExamples:\n  cocoon-net why db-0\n  cocoon-net why 52:54:00:12:34:56\n  cocoon-net why 10.77.100.7 --at 03:00\n  cocoon-net why 10.77.100.7 --cluster\n  cocoon-net why db-0 --cluster\n\nTimes are local: ${TIME_FORMS}.\nWhile the broker is down, the answer comes from its files and the exit code is 3.\nWith --store, an address is then looked up there instead.\nExits with 4 if the name is unknown.`,
  );
  return command.action(
    async (text: string, flags: { readonly cluster?: true; readonly at?: string }) => {
      const config = await lenientConfig(context, command);
      const subject = subjectOf(text);
      const at = flags.at === undefined ? undefined : parseTime(flags.at, context.now());
      const problems =
        flags.cluster === true || at !== undefined ? [] : await problemsNow(context, config);
      const down = problems instanceof BrokerError ? problems : undefined;
      const asksStore =
        down !== undefined && config.store !== undefined && parseIp(subject) !== undefined;
      if (flags.cluster === true || asksStore) {
        const { explainInCluster } = await import("#cli/cluster/explain-address.ts");
        try {
          return await explainInCluster(context, command, subject);
        } catch (thrown) {
          const { code, message } = toBrokerError(thrown);
          if (!asksStore || code !== "store-unavailable") throw thrown;
          context.terminal.err(`warning: ${message}\n`);
        }
      }
      const question = {
        subject,
        at,
        limit: isWide(command) || isForPrograms(command) ? SHOWN_WIDE : SHOWN,
      };
      const found = await readNode(
        context,
        config,
        (node) => explain(node, question, config.bridge),
        down,
      );
      await show(
        context,
        command,
        { ...question, hasStore: config.store !== undefined },
        (await hasLeft(config, found.address?.ip ?? subject)) && at === undefined
          ? {
              ...found,
              notes: [`Moved to another node. Next: cocoon-net why --cluster ${subject}`],
            }
          : found,
        problems instanceof BrokerError ? [] : problems,
        await portsOf(found, config.bridge),
      );
    },
  );
}

/** Whether the subject is an address of this node's subnet that another node serves now. */
async function hasLeft({ poolFile }: Config, subject: string): Promise<boolean> {
  const pool = await readPoolFile(poolFile).catch(() => undefined);
  return pool?.away.some((ip) => ip === subject) === true;
}

export function subjectOf(text: string): string {
  const ip = parseIp(withoutLength(text));
  if (ip !== undefined) return ip;
  if (parseMac(text) !== undefined) return meaningsOf(text)[0];
  if (!/^$|^\d+\.\d+\.[\d./]*$|^[\da-f]*:[\da-f]*:[\da-f:]*$/i.test(text)) return text;
  throw new BrokerError(
    "invalid-request",
    `${JSON.stringify(text)} is not an IP address or a MAC`,
    { hint: "to search for a part of one, use cocoon-net leases <search>" },
  );
}

/** The problems, or the reason why the broker does not answer. */
async function problemsNow(
  context: Context,
  config: Config,
): Promise<readonly Problem[] | BrokerError> {
  const status = await statusOrReason(context, config, "asking the broker");
  return status instanceof BrokerError ? status : (status.problems ?? []);
}

/** The history knows a twin by its IPv4 address. */
export async function withoutTwin(
  node: Pick<NodeReader, "address">,
  subject: string,
): Promise<string> {
  const ip = parseIp(subject);
  return ip !== undefined && ipFamily(ip) === 6 ? (await node.address(ip)).ip : subject;
}

async function explain(node: NodeReader, asked: Question, bridge: string): Promise<Explanation> {
  const question = { ...asked, subject: await withoutTwin(node, asked.subject) };
  const ip = parseIp(question.subject);
  if (question.at !== undefined) return node.history(question);
  if (ip === undefined) {
    const found = await node.history(question);
    if (found.holdings.some(({ ended }) => ended === undefined)) {
      const held = found.holdings.filter(({ ended }) => ended === undefined).slice(0, DETAILED);
      return {
        ...found,
        current: await Promise.all(held.map((one) => node.address(toIp(one.ip)))),
      };
    }
    return { ...found, notes: await explainAbsence(node, question.subject, bridge) };
  }
  const address = await node.address(ip);
  const past = await node.history(question).catch((thrown: unknown): HistoryAnswer => {
    // A broker of an earlier release has no such route.
    if (toBrokerError(thrown).code !== "invalid-request") throw thrown;
    return { holdings: [], events: [], truncated: false };
  });
  // Only the broker's memory has renewals.
  const older = past.events.filter(({ at }) => at < (address.history[0]?.at ?? Infinity));
  return {
    ...past,
    address,
    current: [address],
    events: [...older, ...address.history].slice(-(question.limit ?? 0)),
  };
}

/** The kernel's facts on each holder's port. A host without `ip` has none. */
async function portsOf(
  { current = [] }: Explanation,
  bridge: string,
): Promise<(PortFacts | undefined)[]> {
  if (current.every(({ lease }) => lease?.state !== "leased")) return [];
  const { portFacts } = await import("#cli/doctor/traffic/why-facts.ts");
  return Promise.all(
    current.map(async ({ lease }) => lease && portFacts(lease, bridge).catch(() => undefined)),
  );
}

async function show(
  context: Context,
  command: Command,
  { subject, at, hasStore }: Question & { readonly hasStore: boolean },
  found: Explanation,
  all: readonly Problem[],
  ports: readonly (PortFacts | undefined)[],
): Promise<void> {
  const { address, holdings, events, truncated, begins, notes = [], current = [] } = found;
  const present = holdings.filter(({ ended }) => ended === undefined);
  // A problem may name only the MAC or the port of a VM that was asked for by its name.
  const aliases = [
    ...meaningsOf(subject),
    ...current.flatMap(({ ip, ipv6 }) => [ip, ipv6]),
    ...(address === undefined ? [holdings.at(-1)?.mac] : []),
    ...present.flatMap(({ mac, port }) => [mac, port]),
  ];
  const own = all.filter((problem) =>
    aliases.some((alias) => alias !== undefined && isAbout(problem, alias)),
  );
  const blocking =
    address === undefined && present.length === 0
      ? all.filter(({ code }) => BLOCKING.includes(code))
      : [];
  if (
    address === undefined &&
    at === undefined &&
    holdings.length + events.length + own.length === 0
  )
    throw new BrokerError(
      "unknown-lease",
      `${subject} has no lease on this node, and has not asked for an address`,
      {
        details: [...notes, ...blocking.map(({ what, why }) => `${what}: ${why}`)]
          .map(oneLine)
          .join("\n  "),
        hint: `for a VM, try its MAC or port, check its DHCP client, and run cocoon-net doctor${hasStore ? ". To search other nodes: cocoon-net why --cluster <name>" : ""}`,
      },
    );
  const problems = [...new Set([...own, ...blocking])];
  const data = {
    subject,
    at: timeText(at),
    ...current[0],
    lease: current[0]?.lease && forPrograms(current[0].lease),
    ports: ports.filter((port) => port !== undefined),
    problems,
    notes,
    holdings: holdings.map((one) => ({
      ...one,
      since: rfc3339(one.since),
      ended: timeText(one.ended),
    })),
    history: events.map((event: RecordedEvent) => ({ ...event, at: rfc3339(event.at) })),
    truncated,
    begins: timeText(begins),
  };
  await showAnswer(context, command, data, (wide) =>
    [
      address === undefined ? summaryText(subject, found, at) : "",
      ...current.map((one, index) => addressText(one, context.now(), ports[index])),
      notes.map((note) => `${oneLine(note)}\n`).join(""),
      problemsText(problems, context.terminal, wide),
      holdingsText(holdings),
      at === undefined || wide ? eventsText(events, context.now(), wide, context.terminal) : "",
      truncated && at === undefined && !wide ? "Older entries: --output wide\n" : "",
      ports.some((port) => port !== undefined)
        ? `To follow its packets: cocoon-net doctor --traffic ${oneLine(shellWord(subject))}\n`
        : "",
      address?.excluded === undefined || notes.length > 0 || !hasStore
        ? ""
        : `In a cluster, try: cocoon-net why --cluster ${subject}\n`,
    ]
      .filter((part) => part !== "")
      .join("\n"),
  );
}

const timeText = (time: number | undefined): string | undefined =>
  time === undefined ? undefined : rfc3339(time);
