// The page of `serve`: the cluster's nodes, their addresses and the tree of pools.

import { parseIp, withoutLength } from "#core/address/address.ts";
import {
  containsIp,
  formatPrefix,
  guestAddresses,
  parsePrefix,
  prefixLast,
} from "#core/address/prefix.ts";
import { toBrokerError } from "#core/errors.ts";
import { problemOf } from "#core/problems/table.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { type SeenAddress, readAddressPage, readAddressesOf } from "#cluster/read-addresses.ts";
import { type SeenNode, readNodes } from "#cluster/read-nodes.ts";
import type { Objects } from "#serve/objects.ts";
import { mapAddresses } from "#web/address-maps.ts";
import { sharedResults } from "#web/shared-results.ts";
import type { Addresses, Holder, PageProblem, Query, Usage, View } from "#web/view.ts";
import { NEARLY_FULL_PERCENT, problemsOf, reportedByNodes } from "./cluster-problems.ts";
import { claimRows, poolRows } from "./pool-rows.ts";

const HEALTHY: readonly string[] = ["Ready", "Draining", "Standby", "Expected"];
/** A search reads every address in the store, so its source is kept for a while. */
const SEARCH_LIFETIME_MS = 10_000;
const MAX_SEARCHED = 262_144;

export function clusterView(
  central: CentralStore,
  objects: Objects,
  now: () => number,
): (query: Query) => Promise<View> {
  const everyAddress = sharedResults<readonly Holder[]>(SEARCH_LIFETIME_MS);

  async function addressesOf(
    query: Query,
    nodes: readonly SeenNode[],
    notes: string[],
  ): Promise<Addresses | undefined> {
    const blocks = nodes.flatMap((one) => (one.node === query.node ? one.blocks : []));
    if (blocks.length > 0) {
      const ranges = blocks.map((subnet) => ({
        family: subnet.family,
        subnet,
        first: subnet.base + 2n,
        last: prefixLast(subnet) - 1n,
        exclude: [],
      }));
      return mapAddresses(
        ranges,
        (await readAddressesOf(central, query.node)).addresses.map(holderOf),
        query,
      );
    }
    if (query.find === "" || nodes.length === 0) return undefined;
    const holders = await everyAddress("", () => readHolders(central));
    if (holders.length >= MAX_SEARCHED)
      notes.push(
        `The search covers the first ${MAX_SEARCHED} addresses. Select a node to search all of its addresses.`,
      );
    return mapAddresses([], holders, query);
  }

  return async (query) => {
    const problems: PageProblem[] = [];
    const seen = await readNodes(central).then(
      ({ nodes }) => nodes,
      (thrown: unknown) => {
        problems.push(problemOf("page/store", { why: toBrokerError(thrown).message }));
        return [];
      },
    );
    const nodes = seen.map(usageOf);
    const pools = poolRows(objects);
    const found = pools.filter(matcherOf(query.find));
    const notes: string[] = [];
    return {
      title: "Cluster",
      now: now(),
      summary: `Nodes: ${nodes.length}. Pools: ${pools.length}.`,
      problems: [...problems, ...problemsOf(nodes, pools), ...reportedByNodes(seen)],
      addresses: await addressesOf(query, seen, notes),
      notes,
      cluster: {
        nodes: nodes.filter((row) => row.name === query.node || matcherOf(query.find)(row)),
        pools: { rows: found.slice(0, query.rows), total: found.length },
        claims: query.pool ? claimRows(objects, query.pool, query.rows) : undefined,
      },
    };
  };
}

function usageOf({ node, status, blocks, record, isAlive }: SeenNode): Usage {
  const size = record?.size || blocks.reduce((sum, block) => sum + guestAddresses(block), 0);
  const used = record?.available === undefined ? (record?.used ?? 0) : size - record.available;
  const percent = size === 0 ? 0 : (100 * used) / size;
  const closed = status === "Ready" ? (record?.closed ?? "") : "";
  const isFull = percent >= NEARLY_FULL_PERCENT && record?.growing !== true;
  return {
    name: node,
    kind: "node",
    status: closed === "" ? status : `Closed: ${closed}`,
    blocks: blocks.map(formatPrefix),
    percent,
    used: `${used} of ${size}`,
    depth: 0,
    severity:
      !HEALTHY.includes(status) || closed !== "" ? "problem" : isFull ? "warning" : undefined,
    silentSince: isAlive === true ? undefined : Date.parse(record?.lastSeen ?? "") || undefined,
  };
}

function matcherOf(find: string): (row: Usage) => boolean {
  const ip = parseIp(withoutLength(find));
  if (ip !== undefined)
    return ({ blocks }) =>
      blocks.flatMap((block) => parsePrefix(block) ?? []).some((block) => containsIp(block, ip));
  return ({ name, status, blocks }) =>
    [name, status, ...blocks].some((text) => text.toLowerCase().includes(find.toLowerCase()));
}

async function readHolders(central: CentralStore): Promise<readonly Holder[]> {
  const holders: Holder[] = [];
  let after: string | undefined;
  do {
    const page = await readAddressPage(central, after);
    for (const address of page.addresses) holders.push(holderOf(address));
    after = page.next;
  } while (after !== undefined && holders.length < MAX_SEARCHED);
  return holders;
}

/** Only a guest's lease has an expiry. */
const holderOf = ({
  ip,
  state,
  expiry,
  name,
  vmID,
  holder,
  mac,
  node,
  since,
}: SeenAddress): Holder => ({
  ip,
  kind: state === "cooling" || state === "quarantined" ? state : expiry === "" ? "pod" : "vm",
  name: name ?? (vmID || holder),
  mac,
  place: node,
  since: Date.parse(since) || undefined,
});
