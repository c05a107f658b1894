// cocoon-net events: what happened recently, and what happens.

import { Command, Option } from "commander";
import type { RecordedEvent } from "#api/contract.ts";
import { type Context, lenientConfig } from "#cli/context.ts";
import { describeEvent } from "#cli/event-text.ts";
import { rfc3339 } from "#cli/time-text.ts";
import { isForPrograms, outputOption } from "#cli/output.ts";
import { TIME_FORMS, parseTime } from "#cli/parse-time.ts";
import { readNode } from "#cli/read-node.ts";
import { addSettings } from "#cli/setting-options.ts";

export function eventsCommand(context: Context): Command {
  const command = new Command("events")
    .description("show events since the broker started, from the history, or as they happen")
    .addOption(new Option("-f, --follow", "keep showing new events until interrupted"))
    .addOption(
      new Option("--since <time>", `read the history from this time: ${TIME_FORMS}`).conflicts(
        "cluster",
      ),
    )
    .addOption(
      new Option(
        "--cluster",
        "follow the changes of all nodes in the central store until interrupted",
      ),
    )
    .addOption(outputOption());
  addSettings(command, "events").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net events\n  cocoon-net events --since 12h\n  cocoon-net events --follow\n  cocoon-net events --follow --output json\n  cocoon-net events --cluster --store etcd://10.0.0.2:2379",
  );
  return command.action(async () => {
    const { cluster }: { cluster?: true } = command.opts();
    const controller = new AbortController();
    const stop = () => controller.abort();
    process.once("SIGINT", stop);
    const forPrograms = isForPrograms(command);
    try {
      if (cluster === true) {
        const { followCluster } = await import("#cli/cluster/follow-events.ts");
        return await followCluster(context, command, controller.signal);
      }
      for await (const event of nodeEvents(context, command, controller.signal))
        context.terminal.out(lineOf(event, forPrograms));
    } catch (thrown) {
      // Our own abort ends the stream with an error; that is how it is meant to end.
      if (!controller.signal.aborted) throw thrown;
    } finally {
      process.off("SIGINT", stop);
    }
  });
}

async function* nodeEvents(
  context: Context,
  command: Command,
  signal: AbortSignal,
): AsyncGenerator<RecordedEvent> {
  const flags: { follow?: true; since?: string } = command.opts();
  const config = await lenientConfig(context, command);
  const live = context
    .client(config)
    .events({ replay: true, recentOnly: flags.follow !== true, signal });
  if (flags.since === undefined) return yield* live;
  const asked = context.now();
  const since = parseTime(flags.since, asked);
  const { events, truncated } = await readNode(context, config, (node) =>
    node.history({ since, only: "events" }),
  );
  if (truncated)
    context.terminal.err(
      `warning: only the newest ${events.length} events are shown; older ones are in ${config.historyPath}\n`,
    );
  if (flags.follow !== true) return yield* events;
  // The stream replays recent events, so the two parts meet without a gap.
  yield* events.filter(({ at }) => at < asked);
  let hasMet = false;
  for await (const event of live) if ((hasMet ||= event.at >= asked)) yield event;
}

/** JSON in one line is also YAML. */
const lineOf = (event: RecordedEvent, forPrograms: boolean): string =>
  forPrograms
    ? `${JSON.stringify({ ...event, at: rfc3339(event.at) })}\n`
    : `${rfc3339(event.at)} ${describeEvent(event)}\n`;
