// What keeps one link from carrying packets: its state, its tc filters and its queues.

import type { Report } from "#core/problems/row.ts";
import { problemOf } from "#core/problems/table.ts";
import { type LinkFacts, readFilters, readQueues } from "./link-facts.ts";

/** A link that is down, or without a carrier. */
export function linkState(facts: LinkFacts | undefined): Report | undefined {
  if (facts === undefined) return undefined;
  const { ifname: link, flags } = facts;
  if (!flags.includes("UP")) return problemOf("path/link-down", { link });
  if (flags.includes("LOWER_UP")) return undefined;
  return problemOf(facts.master === undefined ? "uplink/no-carrier" : "path/no-carrier", { link });
}

/** A filter that only classifies or mirrors lets the packet go on. A BPF program may do anything. */
export const DROPS = /\b(drop|shot|stolen)\b/;
const MAY_DROP = /\b(drop|shot|stolen|bpf)\b/;

export async function filters(
  link: LinkFacts | undefined,
  direction: "ingress" | "egress",
  actions: RegExp = MAY_DROP,
): Promise<Report | undefined> {
  if (link === undefined) return undefined;
  const found = [
    ...(await readFilters(link.ifname, direction)),
    ...(direction === "egress" ? await readFilters(link.ifname, "root") : []),
  ];
  const filter = found.find((one) => actions.test(one));
  if (filter !== undefined)
    return problemOf("path/filter", { link: link.ifname, direction, filter });
  return direction === "ingress" && link.xdp !== undefined
    ? problemOf("path/xdp", { link: link.ifname })
    : undefined;
}

/** A queue that holds packets, or else one that has dropped some. */
export async function queues(link: LinkFacts | undefined): Promise<Report | undefined> {
  if (link === undefined) return undefined;
  const all = await readQueues(link.ifname);
  const queue =
    all.findLast(({ waiting }) => waiting > 0) ?? all.findLast(({ dropped }) => dropped > 0);
  return queue && problemOf("path/queue", { link: link.ifname, ...queue });
}

/** What stops the link's ARP requests too. A BPF program, or earlier drops of a queue that sends, prove too little. */
export async function stalled(link: LinkFacts | undefined): Promise<Report | undefined> {
  if (link === undefined) return undefined;
  const queue = (await readQueues(link.ifname)).findLast(
    ({ sent, dropped, waiting }) => waiting > 0 || (sent === 0 && dropped > 0),
  );
  if (queue !== undefined) return problemOf("path/queue", { link: link.ifname, ...queue });
  return filters(link, "egress", DROPS);
}
