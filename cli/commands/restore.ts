// cocoon-net restore: takes a copy of the ledger in, while the broker is stopped.

import { Argument, Command, Option } from "commander";
import type { CopiedLease } from "#core/decide/take-copy.ts";
import { lesseeInWords } from "#core/ledger/static-lease.ts";
import type { Restoration } from "#broker/offline/ledger-copies.ts";
import { SHOWN, requireConsent, shown } from "#cli/consent.ts";
import type { Context } from "#cli/context.ts";
import { outputOption, showAnswer } from "#cli/output.ts";
import { DRY_RUN } from "#cli/plan-text.ts";
import { addSettings } from "#cli/setting-options.ts";
import { makeStateFolder } from "#cli/state-folder.ts";
import { formatTable } from "#cli/text-table.ts";
import { relative } from "#cli/time-text.ts";

interface Options {
  readonly dryRun?: boolean;
  readonly yes?: true;
  readonly quarantine?: true;
}

export function restoreCommand(context: Context): Command {
  const command = new Command("restore")
    .description("restore the node from a backup; the broker must be stopped")
    .addArgument(new Argument("<path>", "the backup file"))
    .addOption(new Option("--dry-run", "print what would be restored, change nothing"))
    .addOption(
      new Option("--yes", "do not ask; a reassigned address stays with its present holder"),
    )
    .addOption(
      new Option("--quarantine", "do not ask; quarantine reassigned addresses for an hour"),
    )
    .addOption(outputOption());
  addSettings(command, "restore").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net restore /var/backups/cocoon-net.ledger --dry-run\n  systemctl stop cocoon-net && cocoon-net restore /var/backups/cocoon-net.ledger; systemctl start cocoon-net\n\nOn an empty disk it restores the whole node. Otherwise it adds the leases that the ledger lacks; present leases win. If an address was reassigned since the backup, restore asks.\nWithout a terminal it then needs --yes or --quarantine, or exits with 5. Use --quarantine if the old holders are\nrunning again, for example from VM snapshots. The previous ledger is kept beside the new one.",
  );
  return command.action(async (path: string) => {
    const config = await context.config(command);
    const { dryRun = false, yes, quarantine }: Options = command.opts();
    const { planRestoration, restoreLedger } = await import("#broker/offline/ledger-copies.ts");
    const { lockBroker } = await import("#broker/offline/lock-broker.ts");
    if (!dryRun) await makeStateFolder(config.stateDir);
    using _stopped = dryRun ? undefined : lockBroker(config);
    const at = quarantine === true ? context.now() : undefined;
    const plan = await context.terminal.progress("reading the backup and the ledger", () =>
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
        answer.givenAway.map(
          ({ ip, copied, present }) => `${ip} of ${copied} now belongs to ${present}`,
        ),
      ),
      question: "The present holders keep these addresses. Continue?",
    });
    const tell = (text: string): void => context.terminal.err(`${text}\n`);
    const aside = await restoreLedger(config, plan, tell);
    if (aside !== undefined) tell(`the previous ledger is kept as ${aside}`);
    tell("done; next: systemctl enable --now cocoon-net (or cocoon-net daemon)");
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
  { copy, node, damage, back, givenAway, reservations }: Restoration,
  { dryRun, quarantine }: { readonly dryRun: boolean; readonly quarantine: boolean },
) {
  const rowOf = ({ copied, present }: CopiedLease): Row => {
    const [before, now] = [lesseeInWords(copied), lesseeInWords(present ?? { ip: copied.ip })];
    return { ip: copied.ip, copied: before, present: now, afterwards: before };
  };
  return {
    dryRun,
    copy,
    ...(damage === undefined ? {} : { damage }),
    ...(reservations === 0 ? {} : { reservations }),
    ...(node?.pool && { restoresPool: true }),
    ...(node !== undefined && node.warnings.length > 0 && { warnings: node.warnings }),
    back: back.map(rowOf),
    givenAway: givenAway.map((lease): Row => {
      const row = rowOf(lease);
      return { ...row, afterwards: quarantine ? "quarantined for an hour" : row.present };
    }),
  };
}

function inWords(
  {
    dryRun,
    copy,
    damage,
    back,
    givenAway,
    reservations,
    restoresPool,
    warnings = [],
  }: ReturnType<typeof answerOf>,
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
      : `warning: the ledger is damaged (${damage}) and may lack leases made since the backup; the broker will scan for addresses in use\n`,
    ...warnings.map((text) => `warning: ${text}\n`),
    restoresPool === true ? "pool.json gets the backup's blocks and settings\n" : "",
    rows.length === 0 ? "" : table,
    rows.length > limit ? `and ${rows.length - limit} more: --output wide\n` : "",
    `${back.length} to restore, ${givenAway.length} reassigned since the backup\n`,
    reservations === undefined ? "" : `reservations that come back: ${reservations}\n`,
  ].join("");
}
