// cocoon-net vm: lists and changes the records that say what each VM may use.

import { Command } from "commander";
import type { ApiClient } from "#api/client.ts";
import type { VmAnswer } from "#api/vms.ts";
import type { Context } from "#cli/context.ts";
import { importCommand } from "#cli/hosts/import-command.ts";
import { outputOption, showAnswer } from "#cli/output.ts";
import { addSettings } from "#cli/setting-options.ts";
import { formatTable } from "#cli/text-table.ts";
import { BrokerError } from "#core/errors.ts";
import { attachCommand, detachCommand } from "./vm-ports.ts";

const SET_NOTES = `
Examples:
  cocoon-net vm set db-1 --mac 52:54:00:12:34:56,52:54:00:12:34:57
  cocoon-net vm set router --source 192.168.50.0/24
  cocoon-net vm set router --source ''
  cocoon-net vm set sandbox-1 --policy public

Each flag replaces its part of the record. A part that you leave out stays. cocoon-net reserve adds addresses.`;

/** Collects repeated and comma-separated values. An empty value gives an empty list. */
const collect = (text: string, before: readonly string[] = []): string[] => [
  ...before,
  ...text.split(/[\s,]+/).filter((item) => item !== ""),
];

export function vmCommand(context: Context): Command {
  const group = new Command("vm").description("attach and name VMs, and say what each may use");
  function add<Answer>(
    command: Command,
    call: (client: ApiClient, name: string) => Promise<Answer>,
    inWords: (answer: Answer) => string,
  ): void {
    addSettings(command.addOption(outputOption()), "vm").action(async () => {
      const client = context.client(await context.config(command));
      const answer = await call(client, command.args[0] ?? "");
      await showAnswer(context, command, answer, () => inWords(answer));
    });
    group.addCommand(command);
  }
  const named = (name: string, description: string, notes: string): Command =>
    new Command(name)
      .description(description)
      .argument("<name>", "the VM's name, or one of its MACs")
      .addHelpText("after", notes);

  const list = new Command("list")
    .description("list the VM records")
    .addHelpText("after", "\nExamples:\n  cocoon-net vm list -o json");
  add(list, (client) => client.vms(), vmTable);
  const set = named(
    "set",
    "give a VM its MACs, further source prefixes or a network policy",
    SET_NOTES,
  )
    .option("--mac <macs>", "its MACs, first interface first", collect)
    .option("--rename", "replace a record of another name that holds nothing but these MACs")
    .option("--source <cidrs>", "further prefixes from which it may send; '' for none", collect)
    .option(
      "--policy <name>",
      "its network policy: open, closed, public or one of policies; '' for the node's default",
    );
  add(
    set,
    async (client, name) => {
      const {
        mac: macs,
        source: sources,
        policy,
        rename,
      } = set.opts<{ mac?: string[]; source?: string[]; policy?: string; rename?: true }>();
      if ((macs ?? sources ?? policy) === undefined)
        throw new BrokerError("invalid-request", "nothing to set", {
          hint: "give --mac, --source or --policy",
        });
      const vm = await client.setVm(name, { macs, sources, policy, rename });
      for (const warning of vm.warnings ?? []) context.terminal.err(`warning: ${warning}\n`);
      if (vm.macs.length === 0 && vm.sources.length > 0)
        context.terminal.err(
          `note: the record has no MAC, so its prefixes apply only once a VM has the trusted name ${JSON.stringify(vm.name)}; give its MAC with --mac\n`,
        );
      return vm;
    },
    (vm) => vmTable([vm]),
  );
  add(
    named(
      "release",
      "end the leases of a VM that was shut down; a static one ends with its port",
      "\nExamples:\n  cocoon-net vm release db-1\n\nThe record goes too, unless it holds addresses, prefixes or a policy. The command is safe to repeat.",
    ),
    async (client, name) => {
      const answer = await client.releaseVm(name);
      if (answer.unknown === true)
        context.terminal.err(
          `note: this node knows no VM ${JSON.stringify(name)}; see cocoon-net leases\n`,
        );
      return answer;
    },
    ({ released }) => `released ${released.join(", ") || "nothing"}\n`,
  );
  add(
    named(
      "remove",
      "remove a VM's record and its reservations",
      "\nExamples:\n  cocoon-net vm remove db-1\n\nThe VM's leases go on, and keep its policy.",
    ),
    (client, name) => client.removeVm(name),
    ({ name, addresses }) =>
      `removed the record of ${name}${addresses.map((ip) => `\n${ip} is no longer reserved`).join("")}\n`,
  );
  return group
    .addCommand(attachCommand(context))
    .addCommand(detachCommand(context))
    .addCommand(importCommand(context));
}

/** Only a node with policies has the last column. */
function vmTable(vms: readonly VmAnswer[]): string {
  if (vms.length === 0) return "No VM records.\n";
  const hasPolicies = vms.some(({ policyInForce }) => policyInForce !== undefined);
  return formatTable(
    ["NAME", "MACS", "ADDRESSES", "FLOATING", "SOURCES", ...(hasPolicies ? ["POLICY"] : [])],
    vms.map(({ name, macs, addresses, floating, sources, policyInForce = "-" }) => [
      name,
      ...[macs, addresses, floating, sources].map((items) => items.join(",") || "-"),
      ...(hasPolicies ? [policyInForce] : []),
    ]),
  );
}
