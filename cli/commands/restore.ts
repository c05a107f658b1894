// cocoon-net restore: takes a copy of the ledger in, while the broker is stopped.

import { Argument, Command, Option } from "commander";
import type { CopiedLease } from "#core/decide/take-copy.ts";
import { describeOwner } from "#core/ledger/lease.ts";
import type { Restoration } from "#broker/offline/ledger-copies.ts";
import { SHOWN, requireConsent, shown } from "#cli/consent.ts";
import type { Context } from "#cli/context.ts";
import { outputOption, showAnswer } from "#cli/output.ts";
import { DRY_RUN } from "#cli/plan-text.ts";
import { addSettings } from "#cli/setting-options.ts";
import { formatTable } from "#cli/text-table.ts";
import { relative } from "#cli/time-text.ts";

interface Options {
  readonly dryRun?: boolean;
  readonly yes?: true;
  readonly quarantine?: true;
}

export function restoreCommand(context: Context): Command {
  const command = new Command("restore")
    .description("take in a copy of the ledger that backup made; the broker must be stopped")
    .addArgument(new Argument("<path>", "the file"))
    .addOption(new Option("--dry-run", "print what would come back, change nothing"))
    .addOption(
      new Option("--yes", "do not ask; an address that was given away since stays where it is"),
    )
    .addOption(
      new Option(
        "--quarantine",
        "do not ask; an address that was given away since is nobody's for an hour",
      ),
    )
    .addOption(outputOption());
  addSettings(command, "restore").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net restore /var/backups/cocoon-net.ledger --dry-run\n  systemctl stop cocoon-net && cocoon-net restore /var/backups/cocoon-net.ledger; systemctl start cocoon-net\n\nThe copy fills what the ledger lost, and takes no address from anybody. Where an address was given to another since, it\nasks; without a terminal it needs --yes or --quarantine, else it ends with 5. Take --quarantine when those of the copy are\nback as well, as after a return to old snapshots of virtual machines. The ledger before is kept beside the new one.",
  );
  return command.action(async (path: string) => {
    const config = await context.config(command);
    const { dryRun = false, yes, quarantine }: Options = command.opts();
    const { planRestoration, restoreLedger } = (await import("#broker/offline/ledger-work.ts"))
      .ledgerWork;
    const { lockBroker } = (await import("#broker/offline/work.ts")).offlineWork;
    using _stopped = dryRun ? undefined : lockBroker(config);
    const at = quarantine === true ? context.now() : undefined;
    const plan = await context.terminal.progress("reading copy and ledger", () =>
      planRestoration(config, path, at),
    );
    const answer = answerOf(plan, { dryRun, quarantine: quarantine === true });
    await showAnswer(context, command, answer, (wide) =>
      inWords(answer, wide ? Infinity : SHOWN, context.now()),
    );
    if (dryRun) return;
    await requireConsent(context, {
      yes: yes === true || quarantine === true,
      because: shown(
        answer.givenAway.map(({ ip, copied, present }) => `${ip} of ${copied} is ${present}'s now`),
      ),
      question: "They stay with who has them now. Go on?",
    });
    const tell = (text: string): void => context.terminal.err(`${text}\n`);
    const aside = await restoreLedger(config, plan, tell);
    if (aside !== undefined) tell(`the ledger before is kept as ${aside}`);
    tell("done; next: systemctl start cocoon-net (or cocoon-net daemon)");
  });
}

/** One address of the copy, and who has it when: in words. */
interface Row {
  readonly ip: string;
  readonly copied: string;
  readonly present: string;
  readonly afterwards: string;
}

function answerOf(
  { copy, damage, back, givenAway, reservations }: Restoration,
  { dryRun, quarantine }: { readonly dryRun: boolean; readonly quarantine: boolean },
) {
  const rowOf = ({ copied, present }: CopiedLease): Row => {
    const [before, now] = [describeOwner(copied.owner), describeOwner(present?.owner)];
    return { ip: copied.ip, copied: before, present: now, afterwards: before };
  };
  return {
    dryRun,
    copy,
    ...(damage === undefined ? {} : { damage }),
    ...(reservations === 0 ? {} : { reservations }),
    back: back.map(rowOf),
    givenAway: givenAway.map((lease): Row => {
      const row = rowOf(lease);
      return { ...row, afterwards: quarantine ? "nobody, for an hour" : row.present };
    }),
  };
}

function inWords(
  { dryRun, copy, damage, back, givenAway, reservations }: ReturnType<typeof answerOf>,
  limit: number,
  now: number,
): string {
  const rows = [...givenAway, ...back];
  const table = formatTable(
    ["ADDRESS", "IN THE COPY", "NOW", "AFTERWARDS"],
    rows
      .slice(0, limit)
      .map(({ ip, copied, present, afterwards }) => [ip, copied, present, afterwards]),
  );
  return [
    dryRun ? DRY_RUN : "",
    `copy of ${copy.node} (${copy.subnet}), made ${relative(Date.parse(copy.time), now)} (${copy.time})\n`,
    damage === undefined
      ? ""
      : `warning: the ledger is damaged (${damage}) and may not know what was given away since the copy; the broker looks at the addresses in use\n`,
    rows.length === 0 ? "" : table,
    rows.length > limit ? `and ${rows.length - limit} more: --output wide\n` : "",
    `${back.length} come back, ${givenAway.length} were given to others since\n`,
    reservations === undefined ? "" : `reservations that come back: ${reservations}\n`,
  ].join("");
}
