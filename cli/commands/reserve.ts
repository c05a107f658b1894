// cocoon-net reserve: adds, lists and removes reservations.

import { Command, Option } from "commander";
import type { ApiClient } from "#api/client.ts";
import type { ReservationAnswer, ReservationRequest } from "#api/reservations.ts";
import type { Context } from "#cli/context.ts";
import { outputOption, showAnswer } from "#cli/output.ts";
import { addSettings } from "#cli/setting-options.ts";
import { formatTable } from "#cli/text-table.ts";
import { parseMac, withoutLength } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";

const NOTES = `
Examples:
  cocoon-net reserve --vm db-1
  cocoon-net reserve 10.77.100.50 --mac 52:54:00:12:34:56
  cocoon-net reserve --vm db-2 --mac 52:54:00:12:34:57
  cocoon-net reserve 10.77.100.200 --floating --vm db-1,db-2
  cocoon-net reserve --list
  cocoon-net reserve --remove --vm db-1

The command prints only the address, and is safe to repeat. A reservation by name applies to the VM's
first interface, whatever its MAC. Names come from cocoon daemon, cocoon-net vm set, cocoon-net leases
--label, or --vm with --mac. A VM may also use its reserved address without DHCP.
The address may lie outside the pool, in the node's subnet.
Removing a reservation does not end the VM's lease.`;

interface Options {
  readonly mac?: string;
  readonly vm?: string[];
  readonly floating?: true;
  readonly cluster?: true;
  readonly list?: true;
  readonly remove?: true;
}

export function reserveCommand(context: Context): Command {
  const command = new Command("reserve")
    .description("reserve an address for a VM, or list or remove reservations")
    .argument("[ip]", "default: the VM's present address, else a free one")
    .addOption(new Option("--mac <mac>", "the VM's MAC address").conflicts("floating"))
    .option(
      "--vm <name>",
      "the VM's name or MAC; with --floating, several, repeated or joined by commas",
      (name, before: string[] | undefined) => [...(before ?? []), name],
    )
    .option("--floating", "let the named VMs share the address, as with keepalived")
    .addOption(
      new Option("--cluster", "let the VM take this address to any node (needs --vm)").conflicts([
        "mac",
        "floating",
      ]),
    )
    .addOption(new Option("--list", "list reservations").conflicts("remove"))
    .option("--remove", "remove the reservation of this address, MAC or VM")
    .addOption(outputOption());
  addSettings(command, "reserve").addHelpText("after", NOTES);
  return command.action(async (word: string | undefined) => {
    const { vm: names, floating, cluster, list, remove, ...options } = command.opts<Options>();
    // The argument may be a MAC instead of an address.
    const isMac = options.mac === undefined && parseMac(word ?? "") !== undefined;
    const [ip, mac] = isMac ? [undefined, word] : [word && withoutLength(word), options.mac];
    if (floating === undefined && new Set(names).size > 1)
      throw new BrokerError("invalid-request", "--vm is given more than once", {
        hint: "name one VM, or add --floating to let these VMs share the address",
      });
    if (list !== true && (mac ?? names ?? (remove && ip)) === undefined)
      throw new BrokerError("invalid-request", "no VM was named", {
        hint: "give --mac MAC or --vm NAME; cocoon-net reserve --list shows the reservations",
      });
    const client = context.client(await context.config(command));
    const request: ReservationRequest = floating
      ? { ip: word && withoutLength(word), floating: await membersOf(client, names ?? []) }
      : { ip, mac, vm: names?.[0], cluster };
    if (list === true) {
      const found = await matching(client, request);
      await showAnswer(context, command, found, () => reservationTable(found));
    } else if (remove === true) {
      const removed = await removeMatching(client, request);
      await showAnswer(
        context,
        command,
        removed,
        () => `${removed.ip} is no longer reserved for ${holderOf(removed)}\n`,
      );
    } else {
      const added = await client.reserve(request);
      await showAnswer(context, command, added, () => `${added.ip}\n`);
      if (added.state !== "leased" && added.detail !== undefined)
        context.terminal.err(`note: ${added.detail}\n`);
      if (added.vm?.includes(",") === true && added.mac === undefined && added.state === "waiting")
        context.terminal.err(
          `note: ${JSON.stringify(added.vm)} is one VM's name. For several VMs, run cocoon-net reserve --remove ${added.ip}, then repeat with --floating or once for each VM\n`,
        );
    }
  });
}

/** Commas separate the VMs, except in the name of a VM that the broker knows. */
async function membersOf(client: ApiClient, texts: readonly string[]): Promise<string[]> {
  const known = texts.some((text) => text.includes(",")) ? await client.vms() : [];
  return texts.flatMap((text) =>
    !text.includes(",") || known.some(({ name }) => name === text)
      ? text
      : text.split(",").flatMap((part) => part.trim() || []),
  );
}

/** The names that a `--vm` may stand for: the text itself, and the name of the VM with that MAC. */
async function namesOf(client: ApiClient, text: string): Promise<readonly (string | undefined)[]> {
  const mac = parseMac(text);
  if (mac === undefined) return [text];
  const recorded = (await client.vms()).find(({ macs }) => macs.includes(mac))?.name;
  return [text, recorded ?? (await client.leases()).find((one) => one.mac === mac)?.vmID ?? text];
}

async function matching(
  client: ApiClient,
  { ip, mac, vm, floating, cluster }: ReservationRequest,
): Promise<readonly ReservationAnswer[]> {
  const wantedMac = parseMac(mac ?? "") ?? mac;
  const argumentMac = parseMac(ip ?? "");
  const names = vm === undefined ? [] : await namesOf(client, vm);
  const members = await Promise.all((floating ?? []).map((text) => namesOf(client, text)));
  return (await client.reservations()).filter(
    (one) =>
      (argumentMac === undefined ? (ip ?? one.ip) === one.ip : argumentMac === one.mac) &&
      (wantedMac ?? one.mac) === one.mac &&
      (vm === undefined ||
        names.includes(one.vm) ||
        (one.mac !== undefined && one.mac === parseMac(vm))) &&
      (cluster ?? one.cluster) === one.cluster &&
      (floating === undefined ||
        (one.floating !== undefined &&
          members.every((some) => one.floating?.some((name) => some.includes(name))))),
  );
}

async function removeMatching(
  client: ApiClient,
  request: ReservationRequest,
): Promise<ReservationAnswer> {
  const [found, ...others] = await matching(client, request);
  if (others.length > 0)
    throw new BrokerError("invalid-request", `${others.length + 1} reservations match`, {
      hint: "give the address; cocoon-net vm remove removes all of a VM's reservations",
    });
  if (found !== undefined) return client.unreserve(found.ip);
  const given = Object.values(request)
    .filter((text) => text !== undefined)
    .map((text) => JSON.stringify(text));
  throw new BrokerError("unknown-lease", `no reservation matches ${given.join(" and ")}`, {
    hint: "see cocoon-net reserve --list",
  });
}

function holderOf({ mac, vm, floating }: ReservationAnswer): string {
  if (floating !== undefined) return `VMs ${floating.join(", ")} (floating)`;
  if (vm === undefined) return `MAC ${mac}`;
  return mac === undefined ? `VM ${vm}` : `VM ${vm}, MAC ${mac}`;
}

const reservationTable = (reservations: readonly ReservationAnswer[]): string =>
  reservations.length === 0
    ? "No reservations.\n"
    : formatTable(
        ["IP", "FOR", "STATE", "DETAIL"],
        reservations.map((one) => [
          one.ip,
          holderOf(one) + (one.cluster === true ? " (cluster)" : ""),
          one.state,
          one.detail ?? "-",
        ]),
      );
