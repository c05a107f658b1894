// cocoon-net reserve: adds, lists and removes reservations.

import { Command, Option } from "commander";
import type { ApiClient } from "#api/client.ts";
import type { ReservationAnswer, ReservationRequest } from "#api/reservations.ts";
import type { Context } from "#cli/context.ts";
import { outputOption, showAnswer } from "#cli/output.ts";
import { addSettings } from "#cli/setting-options.ts";
import { formatTable } from "#cli/text-table.ts";
import { parseMac } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";

const NOTES = `
Examples:
  cocoon-net reserve --vm db-1
  cocoon-net reserve 10.88.100.50 --mac 52:54:00:12:34:56
  cocoon-net reserve --list
  cocoon-net reserve --remove --vm db-1

The command prints only the address, and is safe to repeat. A reservation by name applies to the VM's
first interface, whatever its MAC. Names come from cocoon daemon or from cocoon-net leases --label.
Removing a reservation does not end the VM's lease.`;

export function reserveCommand(context: Context): Command {
  const command = new Command("reserve")
    .description("reserve an address for a VM, or list or remove reservations")
    .argument("[ip]", "default: the VM's present address, else a free one")
    .addOption(new Option("--mac <mac>", "the VM's MAC address").conflicts("vm"))
    .option("--vm <name>", "the VM's name")
    .addOption(new Option("--list", "list reservations").conflicts("remove"))
    .option("--remove", "remove the reservation of this address, MAC or VM")
    .addOption(outputOption());
  addSettings(command, "reserve").addHelpText("after", NOTES);
  return command.action(async (ip: string | undefined) => {
    const { mac, vm, list, remove } = command.opts<
      ReservationRequest & { list?: true; remove?: true }
    >();
    const request = { ip, mac, vm };
    if (list !== true && (mac ?? vm ?? (remove && ip)) === undefined)
      throw new BrokerError("invalid-request", "no VM was named", {
        hint: "give --mac MAC or --vm NAME; cocoon-net reserve --list shows the reservations",
      });
    const client = context.client(await context.config(command));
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
    }
  });
}

async function matching(
  client: ApiClient,
  { ip, mac, vm }: ReservationRequest,
): Promise<readonly ReservationAnswer[]> {
  const wantedMac = parseMac(mac ?? "") ?? mac;
  return (await client.reservations()).filter(
    (one) =>
      (ip ?? one.ip) === one.ip && (wantedMac ?? one.mac) === one.mac && (vm ?? one.vm) === one.vm,
  );
}

async function removeMatching(
  client: ApiClient,
  request: ReservationRequest,
): Promise<ReservationAnswer> {
  const [found] = await matching(client, request);
  if (found !== undefined) return client.unreserve(found.ip);
  const given = Object.values(request)
    .filter((text) => text !== undefined)
    .map((text) => JSON.stringify(text));
  throw new BrokerError("unknown-lease", `no reservation matches ${given.join(" and ")}`, {
    hint: "see cocoon-net reserve --list",
  });
}

const holderOf = ({ mac, vm }: ReservationAnswer): string =>
  vm === undefined ? `MAC ${mac}` : `VM ${vm}`;

const reservationTable = (reservations: readonly ReservationAnswer[]): string =>
  reservations.length === 0
    ? "No reservations.\n"
    : formatTable(
        ["IP", "FOR", "STATE", "DETAIL"],
        reservations.map((one) => [one.ip, holderOf(one), one.state, one.detail ?? "-"]),
      );
