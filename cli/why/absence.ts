// What else the node has on a MAC, name or port that holds no address: a link's state, an offer, a reservation, similar names.

import { readFile, readlink } from "node:fs/promises";
import { basename } from "node:path";
import type { LeaseAnswer } from "#api/contract.ts";
import { isAbout } from "#api/history.ts";
import { meaningsOf } from "#core/address/address.ts";
import type { NodeReader } from "#broker/offline/stored-node.ts";
import { nameOf, selectLeases } from "#cli/leases/lease-table.ts";
import { listFirst } from "#core/first-few.ts";

const MAX_SIMILAR = 5;
const IFF_UP = 1;

export async function explainAbsence(
  node: NodeReader,
  subject: string,
  bridge: string,
): Promise<readonly string[]> {
  const matches = selectLeases(await node.leases(), { search: subject });
  const concerns = (entry: Readonly<Record<string, unknown>>): boolean =>
    meaningsOf(subject).some((meaning) => isAbout(entry, meaning));
  const offers = matches.filter((one) => one.state === "offered" && concerns(one));
  const reserved = (await node.reservations()).filter(({ mac, vm }) => concerns({ mac, name: vm }));
  return [
    ...(await linkState(subject, bridge)),
    ...offers.map(({ ip, mac }) => `${ip} was offered to ${mac}, which has not requested it`),
    ...reserved.map(({ ip }) => `${ip} is reserved for ${subject}`),
    ...similarNames(matches, subject),
  ];
}

function similarNames(matches: readonly LeaseAnswer[], subject: string): readonly string[] {
  const names = matches
    .flatMap((lease) => (lease.state === "leased" && nameOf(lease)) || [])
    .filter((name) => name.toLowerCase().includes(subject.toLowerCase()));
  return names.length === 0 ? [] : [`similar holders: ${listFirst(names, MAX_SIMILAR)}`];
}

/** Empty unless the host has a link of this name. */
async function linkState(name: string, bridge: string): Promise<readonly string[]> {
  if (name !== basename(name) || name === bridge) return [];
  const folder = `/sys/class/net/${name}`;
  // The kernel fails each of these reads where the attribute does not apply.
  const [flags, carrier, master] = await Promise.all(
    [
      readFile(`${folder}/flags`, "utf8"),
      readFile(`${folder}/carrier`, "utf8"),
      readlink(`${folder}/master`),
    ].map((read) => read.catch(() => "")),
  );
  if (flags === "") return [];
  if (basename(master ?? "") !== bridge)
    return [`${name} is not a port of ${bridge}, so its requests do not reach the broker`];
  if ((Number(flags) & IFF_UP) === 0) return [`${name} is on ${bridge}, but it is down`];
  return [
    Number(carrier) === 1
      ? `${name} is on ${bridge} and up`
      : `${name} is on ${bridge}, but has no carrier: no running VM is attached to it`,
  ];
}
