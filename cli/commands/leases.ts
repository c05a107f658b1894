// cocoon-net leases: every address that is not free, and releasing one by hand.

import { Command, Option } from "commander";
import type { ApiClient } from "#api/client.ts";
import type { LeaseAnswer } from "#api/contract.ts";
import { ipFamily, parseIp, parseMac, withoutLength } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";
import type { ClusterOptions } from "#cli/cluster/list-leases.ts";
import type { Context } from "#cli/context.ts";
import { type Selection, sortKeys } from "#cli/leases/lease-table.ts";
import { listLeases, watchLeases } from "#cli/leases/list-leases.ts";
import { outputOption, showAnswer } from "#cli/output.ts";
import { DRY_RUN } from "#cli/plan-text.ts";
import { addSettings } from "#cli/setting-options.ts";

const states = ["offered", "leased", "cooling", "quarantined"] as const;
const notListing = ["forget", "label", "cluster", "node"];

export function leasesCommand(context: Context): Command {
  const command = new Command("leases")
    .description("list the addresses in use, release one with --forget, or name a VM with --label")
    .argument("[search]", "only leases whose name, address, MAC, port or owner contains this")
    .addOption(
      new Option("--sort <column>", "sort by this column (default: ip)")
        .choices(Object.keys(sortKeys))
        .conflicts(notListing),
    )
    .addOption(new Option("-w, --watch", "show changes until interrupted").conflicts(notListing))
    .addOption(outputOption())
    .addOption(new Option("--state <state>", "only addresses in this state").choices(states))
    .addOption(new Option("--forget <ip>", "release this address, or that of this MAC, by hand"))
    .addOption(
      new Option(
        "--sequence <number>",
        "with --forget: only if the lease still has this sequence number",
      ).argParser(wholeNumber),
    )
    .addOption(
      new Option(
        "--force",
        "with --forget: even if it is in use; quarantines the address for an hour",
      ),
    )
    .addOption(new Option("--dry-run", "with --forget: say what would be released, change nothing"))
    .addOption(
      new Option(
        "--label <ip=vm>",
        "name the VM with this address or MAC; an empty name removes the label",
      ).conflicts(["forget", "dryRun", "cluster"]),
    )
    .addOption(
      new Option("--cluster", "list all nodes' leases from the central store").conflicts("forget"),
    )
    .addOption(
      new Option("--node <name>", "list that node's leases from the central store").implies({
        cluster: true,
      }),
    )
    .addOption(
      new Option("--after <ip>", "with --cluster: the page after this address")
        .conflicts("node")
        .argParser(withoutLength),
    );
  addSettings(command, "leases").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net leases\n  cocoon-net leases db-\n  cocoon-net leases --sort name --watch\n  cocoon-net leases --output wide --state cooling\n  cocoon-net leases --forget 10.77.100.7\n  cocoon-net leases --label 10.77.100.8=vm-7\n  cocoon-net leases --output json | jq '.[].ip'\n  cocoon-net leases --cluster db-0\n  cocoon-net leases --cluster --node node-7\n\nA terminal gets a short table with names first; a pipe gets the full one.\nWhile the broker is down, the list comes from its files and the exit code is 3.\n--forget refuses an address that a namespace has, that answers ARP, or whose MAC is on a port.",
  );
  return command.action(async (search: string | undefined) => {
    const options: ForgetOptions &
      ClusterOptions &
      Selection & { watch?: true; forget?: string; label?: string } = command.opts();
    if (search !== undefined && (options.forget ?? options.label) !== undefined)
      throw new BrokerError("invalid-request", "--forget and --label take no search word", {
        hint: "leave it out",
      });
    if (options.cluster === true) {
      const { listOfCluster } = await import("#cli/cluster/list-leases.ts");
      await listOfCluster(context, command, { ...options, search });
    } else if (options.label !== undefined) await label(context, command, options.label);
    else if (options.forget === undefined)
      await (options.watch === true ? watchLeases : listLeases)(context, command, {
        ...options,
        search,
      });
    else await forget(context, command, options.forget, options);
  });
}

interface ForgetOptions {
  readonly sequence?: number;
  readonly force?: true;
  readonly dryRun?: true;
}

async function forget(
  context: Context,
  command: Command,
  text: string,
  options: ForgetOptions,
): Promise<void> {
  const client = context.client(await context.config(command));
  const ip = await addressOf(client, text);
  if (options.dryRun === true) {
    const { lease, usage } = await context.terminal.progress(
      `checking whether ${ip} is in use`,
      () => client.address(ip, "look"),
    );
    const data = { dryRun: true, ip, released: false, owner: lease?.owner ?? "nobody", usage };
    const outcome = lease === undefined ? "it has no lease" : outcomeOf(lease, usage, options);
    await say(context, command, data, `${DRY_RUN}${ip}: ${outcome}`);
    return;
  }
  const answer = await context.terminal.progress(`checking whether ${ip} is in use`, () =>
    client.forgetLease(ip, options),
  );
  await say(
    context,
    command,
    answer,
    answer.released
      ? `${ip} released; it was held by ${answer.owner.replace(/^guest /, "VM ")}${answer.quarantined === true ? "; it is quarantined for an hour" : ""}`
      : `${ip} was not released: its lease has another sequence number`,
  );
}

async function label(context: Context, command: Command, text: string): Promise<void> {
  const sign = text.indexOf("=");
  if (sign < 1)
    throw new BrokerError("invalid-request", `--label ${text} is not of the form IP=VM`, {
      hint: "write for example --label 10.77.100.8=vm-7",
    });
  const client = context.client(await context.config(command));
  const answer = await client.labelGuest(
    await addressOf(client, text.slice(0, sign)),
    text.slice(sign + 1),
  );
  const { ip, owner, vmID } = answer;
  await say(context, command, answer, `${ip}, held by ${owner}, is ${vmID || "now unnamed"}`);
}

/** A MAC stands for the address that is leased to it, and a twin for its IPv4 address. */
async function addressOf(client: ApiClient, text: string): Promise<string> {
  const address = parseIp(withoutLength(text));
  if (address !== undefined && ipFamily(address) === 6) return (await client.address(address)).ip;
  const mac = parseMac(text);
  if (mac === undefined) return withoutLength(text);
  const held = (await client.leases()).filter((one) => one.mac === mac && one.state === "leased");
  if (held.length === 1 && held[0] !== undefined) return held[0].ip;
  // A MAC has always been an invalid request here, so the exit code stays 2.
  throw new BrokerError(
    "invalid-request",
    `nothing was changed: ${mac} holds ${held.map(({ ip }) => ip).join(" and ") || "no address on this node"}`,
    { hint: "give the address; cocoon-net leases lists them" },
  );
}

/** What releasing would do, by the same rules as the broker's. */
function outcomeOf(
  { state, owner, sequence }: LeaseAnswer,
  usage: string | undefined,
  { sequence: meant = sequence, force }: ForgetOptions,
): string {
  const now = `${state}, held by ${owner}, sequence ${sequence}`;
  if (meant !== sequence) return `stays as it is (${now}): its sequence number is not ${meant}`;
  if (force === true) return `${now} → quarantined for an hour`;
  if (usage === undefined) return `${now} → released if unused; this broker is too old to check`;
  if (usage !== "") return `stays as it is (${now}): ${usage}`;
  return `${now} → ${state === "leased" ? "cooling" : "free"}`;
}

const say = (context: Context, command: Command, data: unknown, text: string): Promise<void> =>
  showAnswer(context, command, data, () => `${text}\n`);

function wholeNumber(text: string): number {
  if (/^[0-9]{1,15}$/.test(text)) return Number(text);
  throw new BrokerError("invalid-request", `--sequence ${text} is not a whole number`, {
    hint: "take it from `cocoon-net leases --output wide`",
  });
}
