// cocoon-net vm import: reserves the static hosts of a libvirt network, of dnsmasq or of /etc/ethers.

import { Command } from "commander";
import { MAX_IMPORTED_HOSTS } from "#api/vms.ts";
import type { Context } from "#cli/context.ts";
import { outputOption, showAnswer } from "#cli/output.ts";
import { readFileOrInput } from "#cli/pools/read-manifests.ts";
import { addSettings } from "#cli/setting-options.ts";
import { formatTable } from "#cli/text-table.ts";
import { BrokerError, asError } from "#core/errors.ts";
import { type HostFile, numberedLines, readHostLines } from "./dnsmasq-hosts.ts";

const NOTES = `
Examples:
  virsh net-dumpxml default | cocoon-net vm import - --dry-run
  cocoon-net vm import /etc/dnsmasq.conf
  cocoon-net vm import /etc/ethers

Each host becomes a reservation, and a VM record if it has a name. If one line cannot be used, nothing is imported.
The command is safe to repeat, and removes nothing.`;

export function importCommand(context: Context): Command {
  const command = new Command("import")
    .description("reserve the static hosts of a libvirt network, dnsmasq or /etc/ethers")
    .argument("<file>", "the file, or - for standard input")
    .option("--dry-run", "show the result, and change nothing")
    .option("--skip-refused", "import the other lines when some cannot be used")
    .addOption(outputOption());
  addSettings(command, "vm").addHelpText("after", NOTES);
  return command.action(async (path: string) => {
    const { dryRun = false, skipRefused = false } = command.opts<{
      dryRun?: true;
      skipRefused?: true;
    }>();
    const file = path === "-" ? "standard input" : path;
    const { hosts, includes } = await readHosts(path);
    for (const line of includes)
      context.terminal.err(
        `note: line ${line} names further files; import each one that has hosts\n`,
      );
    const count = hosts.length === 0 ? "no" : `more than ${MAX_IMPORTED_HOSTS}`;
    if (hosts.length === 0 || hosts.length > MAX_IMPORTED_HOSTS)
      throw new BrokerError("invalid-request", `${file} has ${count} static hosts`, {
        hint: `give a file with 1 to ${MAX_IMPORTED_HOSTS} <host> elements, dhcp-host lines or lines of /etc/ethers`,
      });
    const usable = hosts.filter(({ fault }) => fault === undefined);
    const client = context.client(await context.config(command));
    const answer =
      usable.length === 0
        ? { imported: false, hosts: [] }
        : await client.importHosts({
            hosts: usable.map(({ mac, ip, name }) => ({ mac, ip, name })),
            dryRun: dryRun || (usable.length < hosts.length && !skipRefused),
            skipRefused,
          });
    const results = new Map(usable.map((host, index) => [host, answer.hosts[index]]));
    const rows = hosts.map((host) => {
      const { line, mac, ip, name, fault, ignored } = host;
      const { result = "refused", detail = fault } = results.get(host) ?? {};
      const notes = [
        ip === undefined && "no fixed address",
        mac === undefined && "no MAC: give one with cocoon-net vm set",
        ignored.length > 0 && `ignored: ${ignored.join(", ")}`,
      ];
      const details = [detail, ...(result === "refused" ? [] : notes)].filter(Boolean);
      return { line, name, mac, ip, result, detail: details.join("; ") || undefined };
    });
    const shown = (result: string): string =>
      result === "added" && !answer.imported ? "would add" : result;
    await showAnswer(context, command, { imported: answer.imported, hosts: rows }, () =>
      formatTable(
        ["LINE", "NAME", "MAC", "IP", "RESULT", "DETAIL"],
        rows.map(({ line, name, mac, ip, result, detail }) =>
          [String(line), name, mac, ip, shown(result), detail].map((cell) => cell ?? "-"),
        ),
      ),
    );
    const refused = rows.filter(({ result }) => result === "refused").length;
    if (refused > 0 && (!skipRefused || refused === rows.length))
      throw new BrokerError(
        "invalid-request",
        `nothing was imported: ${refused} of the ${rows.length} hosts in ${file} cannot be used`,
        { hint: "correct the refused lines, or add --skip-refused to import the others" },
      );
  });
}

async function readHosts(path: string): Promise<HostFile> {
  const text = await readFileOrInput(path).catch((cause: unknown) => {
    const hint = "give a regular file, or - for standard input";
    throw new BrokerError("invalid-request", asError(cause).message, { hint, cause });
  });
  if (/(?<![^\n])[^\S\n]*</.test(text))
    return (await import("./libvirt-hosts.ts")).readLibvirtHosts(text);
  return readHostLines(numberedLines(text));
}
