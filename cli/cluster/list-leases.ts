// cocoon-net leases --cluster: the addresses of all nodes, a page at a time, or those of one node.

import type { Command } from "commander";
import type { CentralStore } from "#cluster/central-store.ts";
import { MAX_PAGE } from "#cluster/store.ts";
import {
  type AddressPage,
  type SeenAddress,
  readAddressPage,
  readAddressesOf,
} from "#cluster/read-addresses.ts";
import { meaningsOf } from "#core/address/address.ts";
import { isStatic } from "#core/ledger/static-lease.ts";
import { type Context, lenientConfig } from "#cli/context.ts";
import { tellNonsense } from "#cli/nonsense-text.ts";
import { isForPrograms, showAnswer } from "#cli/output.ts";
import { formatTable } from "#cli/text-table.ts";
import { relative } from "#cli/time-text.ts";
import { readClusterTwins, twinIn } from "./cluster-twins.ts";
import { noteWaiting, readWaiting } from "./waiting-vms.ts";

export interface ClusterOptions {
  readonly cluster?: true;
  readonly node?: string;
  readonly after?: string;
  readonly state?: string;
  readonly search?: string | undefined;
}

export async function listOfCluster(
  context: Context,
  command: Command,
  { node, after, state, search }: ClusterOptions,
): Promise<void> {
  const central = await context.store(await lenientConfig(context, command));
  await using _store = central.store;
  const twins = await readClusterTwins(central);
  const words = meaningsOf(search?.toLowerCase() ?? "");
  const isSought = (texts: readonly (string | undefined)[]): boolean =>
    texts.some((text) => words.some((word) => text?.toLowerCase().includes(word)));
  const matches = (lease: SeenAddress): boolean =>
    (state === undefined || lease.state === state) &&
    isSought([
      lease.ip,
      search && twinIn(twins, lease.ip),
      lease.name,
      lease.holder,
      lease.mac,
      lease.vmID,
    ]);
  const page: AddressPage = await context.terminal.progress("reading the addresses", () => {
    if (node !== undefined) return readAddressesOf(central, node);
    return search === undefined
      ? readAddressPage(central, after)
      : searchPages(central, matches, after);
  });
  const leases = page.addresses
    .filter(matches)
    .map((lease) => ({ ...lease, ipv6: twinIn(twins, lease.ip) }));
  const { next } = page;
  const isFirstPage = after === undefined && node === undefined && state === undefined;
  const waiting = (isFirstPage ? await readWaiting(central) : []).filter(({ ip, name, mac }) =>
    isSought([ip, name, mac]),
  );
  const data = {
    leases,
    ...(waiting.length > 0 && { waiting }),
    ...(next === undefined ? {} : { next }),
  };
  await showAnswer(context, command, data, (wide) => clusterTable(leases, wide, context.now()));
  if (!isForPrograms(command)) noteWaiting(context, waiting);
  if (leases.length + waiting.length === 0 && search !== undefined && !isForPrograms(command))
    context.terminal.err(`note: no lease matches ${JSON.stringify(search)}\n`);
  tellNonsense(context.terminal, page.nonsense);
  for (const { ip, conflict } of leases)
    if (conflict !== undefined)
      context.terminal.err(`${context.terminal.colour("red", "conflict")}: ${ip}: ${conflict}\n`);
  if (next !== undefined)
    context.terminal.err(
      `there are more: cocoon-net leases --cluster --after ${next}${search ? " <search>" : ""}\n`,
    );
}

/** Reads on until the store ends or the matches fill a page. */
async function searchPages(
  central: CentralStore,
  matches: (lease: SeenAddress) => boolean,
  after: string | undefined,
): Promise<AddressPage> {
  let found: AddressPage = { addresses: [], nonsense: [] };
  do {
    const page = await readAddressPage(central, found.next ?? after);
    found = {
      ...page,
      addresses: found.addresses.concat(page.addresses.filter(matches)),
      nonsense: found.nonsense.concat(page.nonsense),
    };
  } while (found.next !== undefined && found.addresses.length < MAX_PAGE);
  return found;
}

function clusterTable(
  leases: readonly (SeenAddress & { readonly ipv6: string | undefined })[],
  wide: boolean,
  now: number,
): string {
  const hasIpv6 = leases.some(({ ipv6 }) => ipv6 !== undefined);
  const time = (text: string): string => {
    const at = Date.parse(text);
    return Number.isNaN(at) ? "-" : relative(at, now);
  };
  return formatTable(
    [
      "IP",
      "NODE",
      "STATE",
      "OWNER",
      "SINCE",
      "UNTIL",
      ...(wide ? ["EPOCH", "MAC", "VM"] : []),
      "NAME",
      ...(hasIpv6 ? ["IPV6"] : []),
    ],
    leases.map((lease) => [
      lease.ip,
      lease.node,
      lease.state,
      lease.holder || "-",
      time(lease.since),
      isStatic({ state: "leased", until: Date.parse(lease.expiry) })
        ? "static"
        : time(lease.expiry),
      ...(wide ? [String(lease.epoch), lease.mac || "-", lease.vmID || "-"] : []),
      lease.name ?? "-",
      ...(hasIpv6 ? [lease.ipv6 ?? "-"] : []),
    ]),
  );
}
