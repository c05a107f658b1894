// cocoon-net why with the central store: the pools, the claim and the node that have an address, and whether that is right.

import type { Command } from "commander";
import { type Ip, parseIp } from "#core/address/address.ts";
import { containsIp, formatPrefix } from "#core/address/prefix.ts";
import { leaseAddress } from "#core/address/twin.ts";
import { isStatic } from "#core/ledger/static-lease.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { claimedByOthers } from "#cluster/claimed-blocks.ts";
import { type FoundAddress, findAddress } from "#cluster/find-address.ts";
import { type PlanEntry, planAround } from "#cluster/find-in-plan.ts";
import { nameReservedAt } from "#cluster/moves/reserved-names.ts";
import { reservedHolder } from "#cluster/moves/stored-reservations.ts";
import { readClusterConfig, valueIn } from "#cluster/records.ts";
import type { Context } from "#cli/context.ts";
import { tellNonsense } from "#cli/nonsense-text.ts";
import { showAnswer } from "#cli/output.ts";
import { formatPairs } from "#cli/text-table.ts";
import { relative } from "#cli/time-text.ts";
import { readClusterTwins, twinIn } from "./cluster-twins.ts";
import { findName } from "./explain-name.ts";
import { type WaitingAddress, readWaiting } from "./waiting-vms.ts";

export async function explainInCluster(
  context: Context,
  command: Command,
  text: string,
): Promise<void> {
  // `why` has reported unknown keys already.
  const central = await context.store(await context.config(command, () => undefined));
  await using _store = central.store;
  const { terminal } = context;
  const ip = parseIp(text);
  if (ip !== undefined) {
    const found = await terminal.progress("asking the store", () => explain(central, ip));
    await showAnswer(context, command, forPrograms(found), () => forPeople(found, context.now()));
    return tellNonsense(terminal, found.nonsense);
  }
  const { ips, objects, truncated } = await terminal.progress("searching the store", () =>
    findName(central, text),
  );
  const found = await Promise.all(ips.map((one) => explain(central, one)));
  const data = { subject: text, addresses: found.map(forPrograms), objects, truncated };
  await showAnswer(context, command, data, () =>
    [
      ...found.map((one) => forPeople(one, context.now())),
      ...(objects.length === 0 ? [] : [formatPairs(objects.map(planPair))]),
      ...(truncated ? ["More addresses match: cocoon-net leases --cluster <search>\n"] : []),
    ].join("\n"),
  );
}

interface Explained extends FoundAddress {
  readonly ipv6: Ip | undefined;
  readonly plan: readonly PlanEntry[];
  /** The cluster's range that contains the address. */
  readonly range: string | undefined;
  /** The VM name of a reservation of the cluster. */
  readonly reservedFor: string | undefined;
  /** The holder of any reservation, such as `MAC 52:54:00:00:00:01`. */
  readonly reservation: string | undefined;
  /** A machine that has the address, although the store records no block for it. */
  readonly claimedBy: string | undefined;
  /** Its VM ran on a node that was forgotten. */
  readonly waiting: WaitingAddress | undefined;
}

async function explain(central: CentralStore, asked: Ip): Promise<Explained> {
  const twins = await readClusterTwins(central);
  const ip = twins ? leaseAddress(twins, asked) : asked;
  const [found, plan, [entry], reservedFor] = await Promise.all([
    findAddress(central, ip),
    planAround(central, ip),
    central.store.get([central.keys.config]),
    nameReservedAt(central, ip),
  ]);
  const range = valueIn(entry, readClusterConfig)?.parents.find((one) => containsIp(one, ip));
  const claims =
    found.blocks.length > 0 ? [] : await claimedByOthers(central.store, central.keys, "");
  return {
    ...found,
    claimedBy: claims.find(({ prefix }) => containsIp(prefix, ip))?.node,
    waiting: (await readWaiting(central)).find((one) => one.ip === ip),
    ipv6: twinIn(twins, ip),
    plan,
    range: range && formatPrefix(range),
    reservedFor,
    reservation:
      reservedFor === undefined
        ? await reservedHolder(central, ip, found.blocks[0])
        : `VM ${reservedFor}`,
  };
}

function forPrograms(explained: Explained): object {
  const { nonsense: _, blocks, ...found } = explained;
  const shown = blocks.map(({ prefix, ...block }) => ({ ...block, subnet: formatPrefix(prefix) }));
  return { ...found, blocks: shown };
}

const KIND_NAMES: Readonly<Record<string, string>> = {
  IPPool: "pool",
  IPClaim: "claim",
  ProxyVIP: "vip",
  IPAllocation: "allocation",
  Node: "node",
};

function planPair({
  kind,
  project,
  namespace,
  name,
  blocks,
}: PlanEntry): readonly [string, string] {
  const shown = namespace === undefined || namespace === "default" ? name : `${namespace}/${name}`;
  const owner = project === undefined ? "" : ` (project ${project})`;
  return [KIND_NAMES[kind] ?? kind, `${shown}${owner} has ${blocks.join(", ") || "no block yet"}`];
}

/** Of an address that no node has leased. */
function stateInPlan({ plan, range, blocks, reservation, claimedBy, waiting }: Explained): string {
  if (reservation !== undefined) return "reserved";
  if (waiting !== undefined) return "waiting for its VM";
  if (claimedBy !== undefined) return `may be in use on ${claimedBy}`;
  if (range !== undefined || blocks.length > 0) return "free, according to the store";
  const holder = plan.find(({ kind }) => kind !== "IPPool");
  if (holder?.coolDownUntil !== undefined) return `cooling down until ${holder.coolDownUntil}`;
  if (holder?.kind === "IPAllocation") return "retained after its claim was deleted";
  if (holder !== undefined) return "claimed";
  const pool = plan.at(-1);
  if (pool === undefined) return "outside every pool and every range of the cluster";
  return pool.reserves === undefined
    ? `not allocated by pool ${pool.name}`
    : `reserved in pool ${pool.name}, as part of ${pool.reserves}`;
}

function forPeople(found: Explained, now: number): string {
  const { ip, lease, move, blocks, nodes, conflict, waiting } = found;
  const time = (text = ""): string | undefined => {
    const at = Date.parse(text);
    return Number.isNaN(at) ? undefined : `${relative(at, now)} (${text})`;
  };
  const isEndless = isStatic({ state: "leased", until: Date.parse(lease?.expiry ?? "") });
  const pairs: readonly (readonly [string, string | undefined])[] = [
    ["address", ip],
    ["ipv6", found.ipv6],
    ["conflict", conflict],
    ...found.plan.map(planPair),
    ["cluster", found.plan.length === 0 ? undefined : found.range],
    [
      "block",
      blocks.map(({ prefix, node }) => `${formatPrefix(prefix)} of ${node}`).join(", ") ||
        "in no node's",
    ],
    ["moving", move && `from ${move.from.node} to ${move.to.node}, begun ${time(move.since)}`],
    ["state", lease?.state ?? stateInPlan(found)],
    ["reserved", found.reservation && `for ${found.reservation}`],
    ["node", lease?.node],
    ["ran on", waiting && `${waiting.node}, which was forgotten`],
    ["name", lease?.name ?? waiting?.name],
    ["owner", lease?.holder],
    ["since", time(lease?.since)],
    ["until", isEndless ? "no end (static)" : time(lease?.expiry ?? waiting?.until)],
    ["mac", lease?.mac ?? waiting?.mac],
    ["vm", lease?.vmID],
    ["next", waiting && `cocoon-net move ${ip} --to NODE, before the VM starts there`],
    ...nodes.map(({ node, isAlive, record }) => {
      const seen = time(record?.lastSeen);
      const heard = seen === undefined ? "" : `, last write ${seen}`;
      return [`of ${node}`, isAlive ? "alive" : `silent${heard}`] as const;
    }),
  ];
  return formatPairs(
    pairs.flatMap(([name, value]) =>
      value === undefined || value === "" ? [] : [[name, value] as const],
    ),
  );
}
