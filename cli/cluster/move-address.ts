// cocoon-net move: takes one address to another node, and says what is waited for.

import type { Command } from "commander";
import { type Ip, meaningsOf, parseIp, withoutLength } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";
import { SECOND } from "#core/time.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { findAddresses } from "#cluster/moves/find-holders.ts";
import { moveAddress } from "#cluster/moves/make-move.ts";
import type { Move } from "#cluster/moves/move-record.ts";
import { openCloudHands } from "#cluster/reclaim/cloud-hands.ts";
import type { Context } from "#cli/context.ts";

const PERIOD = SECOND / 4;

export async function moveByName(
  context: Context,
  command: Command,
  name: string,
  { to }: { readonly to: string },
): Promise<void> {
  const { terminal } = context;
  const central = await context.store(await context.config(command));
  await using _store = central.store;
  using hands = openCloudHands();
  const ips = await terminal.progress(`looking for ${name}`, () => addressesOf(central, name));
  const now = () => performance.now();
  const signal = context.interrupted();
  for (const ip of ips) {
    const began = (step: Move["step"], move: Move) =>
      terminal.err(`${ip}: ${inWords(step, move)}\n`);
    await moveAddress({ central, hands, now, period: PERIOD, began, signal }, { ip, to });
    terminal.err(`done: ${ip} is on ${to}\n`);
  }
}

function inWords(step: Move["step"], { from, to }: Move): string {
  switch (step) {
    case "releasing":
      return `${from.node} releases it`;
    case "moving":
      return `the cloud moves it to ${to.node}, which can take a minute`;
    case "accepting":
      return `${to.node} is asked to serve it`;
    case "arriving":
      return `${to.node} starts to serve it`;
    default:
      return step satisfies never;
  }
}

/** A VM's name or ID stands for the addresses of all its interfaces. */
async function addressesOf(central: CentralStore, name: string): Promise<readonly Ip[]> {
  const given = parseIp(withoutLength(name));
  if (given !== undefined) return [given];
  const [first, second] = meaningsOf(name);
  let found = await findAddresses(central, first);
  if (found.length === 0 && second !== undefined) found = await findAddresses(central, second);
  if (new Set(found.flatMap(({ node }) => node ?? [])).size > 1) {
    const places = found.map(({ ip, node = "its way" }) => `${ip} on ${node}`).join(", ");
    throw new BrokerError("invalid-request", `${name} has addresses on several nodes: ${places}`, {
      hint: "name the address that is to move",
    });
  }
  if (found.length > 0) return found.map(({ ip }) => ip);
  throw new BrokerError("unknown-lease", `the store has no address for ${name}`, {
    hint: "give an IP address, a VM's name, ID or MAC, or NAMESPACE/POD of a sticky pod; cocoon-net leases --cluster lists them",
  });
}
